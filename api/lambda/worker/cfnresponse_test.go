package worker

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestResponseModules(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		with installed
		code string
	}{
		"index.py": {hostPython(), "import cfnresponse as r, json\n" +
			"def handler(e, c): r.send(json.loads(e), c, r.SUCCESS, {'a': 'é'})"},
		"index.js": {hostNode(), `const r = require("cfn-response"); require("./cfn-response");
			exports.handler = (e, c) => r.send(JSON.parse(e), c, r.SUCCESS, {a: "é"});`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var got map[string]any
			server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				if r.Method == http.MethodPut && r.URL.RawQuery == "signed" && r.Header.Get("Content-Type") == "" {
					json.NewDecoder(r.Body).Decode(&got)
				}
			}))
			defer server.Close()
			event := fmt.Sprintf(`{"ResponseURL":"%s/?signed","StackId":"s","RequestId":"r","LogicalResourceId":"l"}`,
				server.URL)
			load(t, tt.with, []string{name, tt.code}).want(event, "null", "Status code: 200")
			server.Close()
			want := map[string]any{"Status": "SUCCESS", "StackId": "s", "RequestId": "r", "LogicalResourceId": "l",
				"PhysicalResourceId": "stream", "NoEcho": false, "Data": map[string]any{"a": "é"},
				"Reason": "See the details in CloudWatch Log Stream: stream"}
			if diff := cmp.Diff(got, want); diff != "" {
				t.Error(diff)
			}
		})
	}
}
