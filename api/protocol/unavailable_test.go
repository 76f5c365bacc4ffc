package protocol

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestUnavailable(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ service, path, target, want string }{
		{"ec2", "/", "", "<Response><Errors><Error><Code>Unavailable</Code><Message>why<"},
		{"iam", "/", "", "<Error><Type>Receiver</Type><Code>ServiceUnavailable</Code><Message>why<"},
		{"sts", "/", "", "<Error><Type>Receiver</Type><Code>ServiceUnavailable</Code><Message>why<"},
		{"s3", "/bucket/key", "", "<Error><Code>ServiceUnavailable</Code><Message>why<"},
		{"kms", "/", "TrentService.ListKeys", `{"__type":"ServiceUnavailable","message":"why"}`},
		{"ebs", "/snapshots", "", `{"__type":"ServiceUnavailable","message":"why"}`},
	} {
		r, w := httptest.NewRequest("POST", tt.path, nil), httptest.NewRecorder()
		r.Header.Set("Authorization", "AWS4-HMAC-SHA256 Credential=K/20260101/r/"+tt.service+"/aws4_request, Signature=0")
		r.Header.Set("X-Amz-Target", tt.target)
		Unavailable(w, r, "why")
		if w.Code != http.StatusServiceUnavailable || !strings.Contains(w.Body.String(), tt.want) {
			t.Errorf("%s: got %d %s, want 503 with %s", tt.service, w.Code, w.Body, tt.want)
		}
	}
}
