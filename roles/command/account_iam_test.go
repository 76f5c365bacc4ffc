package command

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"eucad/api/admin"
	"eucad/api/sigv4/sigv4test"
)

func TestAccountPolicy(t *testing.T) {
	c := newCloud(t)
	file := filepath.Join(t.TempDir(), "policy.json")
	set := func(statements string) error {
		if err := os.WriteFile(file, []byte(`{"Version": "2012-10-17", "Statement": [`+statements+`]}`), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := c.try("account", "policy", "set", "admin", file)
		return err
	}
	const allow = `{"Effect": "Allow", "Action": "*", "Resource": "*"}`
	const deny = `{"Effect": "Deny", "Action": "ec2:DescribeVpcs", "Resource": "*"}`
	for statements, want := range map[string]string{
		allow + ",\n" + `{"Effect": "Deny", "Principal": "*", "Action": "*", "Resource": "*"}`: "statement 2, line 2",
		`{"Effect": "Allow", "Action": "*"}`:                                                   "must contain resources",
		deny:                                                                                   "no Allow statement",
		allow + strings.Repeat(" ", 25600):                                                     "larger than",
	} {
		if err := set(statements); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("set %.200s: %v, want %q", statements, err, want)
		}
	}
	if err := set(allow + "," + deny); err != nil {
		t.Fatal(err)
	}
	const call = "Action=DescribeVpcs"
	if code, body := c.ec2(call); code != 403 || !strings.Contains(body, "service control policy") {
		t.Errorf("a call that the policy denies = %d %s", code, body)
	}
	if out := c.eucad("account", "policy", "show", "admin"); !strings.Contains(out, deny) {
		t.Errorf("the policy is %s", out)
	}
	c.eucad("account", "policy", "remove", "admin")
	if code, body := c.ec2(call); code != 200 {
		t.Errorf("the call without the policy = %d %s", code, body)
	}
	out := c.eucad("audit", "--changes")
	if !strings.Contains(out, "PutAccountPolicy") || !strings.Contains(out, "DeleteAccountPolicy") {
		t.Errorf("the audit trail lacks the changes:\n%s", out)
	}
}

func TestRecoverRootKey(t *testing.T) {
	c := newCloud(t)
	iam := func(form string) string {
		t.Helper()
		form = "Version=2010-05-08&Action=" + form
		r, err := http.NewRequest("POST", c.cred.Endpoint, strings.NewReader(form))
		if err != nil {
			t.Fatal(err)
		}
		sigv4test.SignFor("iam", r, fmt.Sprintf("%x", sha256.Sum256([]byte(form))),
			c.cred.AccessKeyID, c.cred.SecretAccessKey)
		resp, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		if err != nil || resp.StatusCode != 200 {
			t.Fatalf("%s = %s %s, %v", form, resp.Status, body, err)
		}
		return string(body)
	}
	credentials := func() (cr admin.Credentials) {
		t.Helper()
		if err := json.Unmarshal([]byte(c.eucad("credentials", "--json")), &cr); err != nil {
			t.Fatal(err)
		}
		return cr
	}
	root := credentials().AccessKeyID
	iam("CreateUser&UserName=bob")
	bob := regexp.MustCompile(`AKIA\w+`).FindString(iam("CreateAccessKey&UserName=bob"))
	if got := credentials().AccessKeyID; got != root {
		t.Errorf("eucad credentials prints %s, want the root key %s", got, root)
	}
	if out := c.eucad("account", "show", "admin"); !limitLine(out, "user", "bob", "1", "never") {
		t.Errorf("the user is not shown:\n%s", out)
	}
	if strings.Contains(c.eucad("account", "key", "list", "admin"), bob) ||
		!strings.Contains(c.eucad("account", "key", "list", "--users", "admin"), bob) {
		t.Error("a user's key must be listed with --users, and only then")
	}
	if body := iam("GetAccessKeyLastUsed&AccessKeyId=" + root); !strings.Contains(body, "<ServiceName>iam<") {
		t.Errorf("the last use is %s", body)
	}

	iam("DeleteAccessKey&AccessKeyId=" + root)
	if out, err := c.try("credentials"); err == nil || !strings.Contains(err.Error(), "key create") {
		t.Errorf("eucad credentials without a root key = %s, %v", out, err)
	}
	c.eucad("account", "key", "create", "admin")
	cr := credentials()
	if code, body := c.as(cr.AccessKeyID, cr.SecretAccessKey, "Action=DescribeVpcs"); code != 200 {
		t.Errorf("a call with the new key = %d %s", code, body)
	}
}
