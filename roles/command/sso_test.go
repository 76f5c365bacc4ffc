package command

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"eucad/api/console/sso/ssotest"
)

func TestSSO(t *testing.T) {
	c, provider, other, files := newCloud(t, "--console", "127.0.0.1:0"), ssotest.New(t), ssotest.New(t), t.TempDir()
	for name, content := range map[string]string{"secret": ssotest.Secret + "\n", "ca": provider.CA, "empty": "\n"} {
		if err := os.WriteFile(filepath.Join(files, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	expand := strings.NewReplacer("ISSUER", provider.URL, "OTHER", other.URL, "DIR", files)
	run := func(line, want string) string {
		t.Helper()
		out, err := c.try(strings.Fields(expand.Replace(line))...)
		if err != nil {
			out = "error: " + err.Error()
		}
		found := regexp.MustCompile(want).FindString(out)
		if found == "" || strings.Contains(out, ssotest.Secret) {
			t.Errorf("eucad %s: got %s, want %s", line, out, want)
		}
		return found
	}
	const set = "sso set --client-id eucad --client-secret-file DIR/secret --ca-file DIR/ca --issuer "
	run("sso show", `http://127.0.0.1:[1-9]\d*/login/sso/callback`)
	run("sso allow --operator groups=admins", "error.*eucad sso set")
	run("sso set --issuer ISSUER", "error.*--client-id")
	run("sso set --issuer ISSUER --client-id eucad", "error.*CA with --ca-file")
	run("sso set --issuer ISSUER --client-id eucad --ca-file DIR/secret", "error.*PEM")
	run("sso set --issuer ISSUER --client-id eucad --client-secret-file DIR/empty", "error.*is empty")
	run(set+"ISSUER/", "error.*calls itself")
	run(set+"ISSUER/realm", "error.*404.*well-known")
	run(set+provider.Listener.Addr().String(), "error.*not an https")
	run(set+"ISSUER", `Client secret: +stored`)

	run("sso allow --operator admins", "error.*CLAIM=VALUE")
	run("sso allow --operator email=*@example.com", "error.*wildcards")
	run("sso allow groups=admins", "error.*either")
	run("sso allow --operator --account admin groups=admins", "error.*either")
	run("sso allow --account admin --role nobody groups=admins", "error.*create-role")
	rule := run("sso allow --operator groups=cn=admins", `rule-\w+`)
	run("sso allow --operator groups=cn=admins", rule+` +groups=cn=admins +admin +\(operator\)`)
	run(set+"OTHER", "error.*--keep-rules")
	run(set+"OTHER --keep-rules --json", rule)
	provider.Close()
	run(set+"ISSUER --keep-rules", "error.*is running")
	c.stop()
	c.eucad("check")
	c.start()

	run("sso remove --yes "+rule, "error.*unexpected argument")
	run("sso revoke "+rule, "^removed")
	run("sso revoke "+rule, "error.*no rule")
	run("sso remove --yes", "Issuer: +none")
	run("audit --json", "PutSSOProvider")
}
