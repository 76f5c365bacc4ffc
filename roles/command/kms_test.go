package command

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"eucad/api/admin"
	"eucad/api/sigv4/sigv4test"
)

func TestResetKeyPolicy(t *testing.T) {
	c := newCloud(t)
	var alice admin.Credentials
	if err := json.Unmarshal([]byte(c.eucad("account", "create", "alice", "--json")), &alice); err != nil {
		t.Fatal(err)
	}
	kms := func(action, body string) string {
		r, _ := http.NewRequest("POST", strings.TrimSuffix(c.cred.Endpoint, "/")+"/", strings.NewReader(body))
		r.Header.Set("X-Amz-Target", "TrentService."+action)
		sigv4test.SignFor("kms", r, fmt.Sprintf("%x", sha256.Sum256([]byte(body))), alice.AccessKeyID, alice.SecretAccessKey)
		resp, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		b, _ := io.ReadAll(resp.Body)
		return string(b)
	}
	const lock = `{"Statement": {"Effect": "Deny", "Principal": "*", "Action": "*", "Resource": "*"}}`
	created := kms("CreateKey", fmt.Sprintf(`{"Policy": %q, "BypassPolicyLockoutSafetyCheck": true}`, lock))
	id := regexp.MustCompile(`[0-9a-f-]{36}`).FindString(created)
	if got := kms("DescribeKey", `{"KeyId": "`+id+`"}`); !strings.Contains(got, "AccessDeniedException") {
		t.Fatalf("before the reset: %s", got)
	}
	c.eucad("account", "reset-key-policy", "alice", id)
	if got := kms("GetKeyPolicy", `{"KeyId": "`+id+`"}`); !strings.Contains(got, "key-default-1") {
		t.Errorf("after the reset: %s", got)
	}
}
