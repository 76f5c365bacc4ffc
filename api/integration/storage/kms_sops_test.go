package storage

import (
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"testing"

	"eucad/api/service/servicetest"
	"eucad/scripts/tier"
)

// TestSops checks that sops encrypts a file, directly and through a role, and that KMS decides who can read it.
func TestSops(t *testing.T) {
	tier.Require(t, tier.Clients)
	if _, err := exec.LookPath("sops"); err != nil {
		tier.Missing(t, "sops is not installed")
	}
	s, dir := newKMSSite(t), t.TempDir()
	server := httptest.NewServer(s.API())
	defer server.Close()
	sops := func(c *servicetest.Client, succeeds bool, want string, args ...string) {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), "sops", append(args, "secrets.yaml")...)
		cmd.Dir, cmd.Env = dir, []string{"HOME=" + dir, "AWS_ENDPOINT_URL=" + server.URL, "AWS_EC2_METADATA_DISABLED=true",
			"AWS_ACCESS_KEY_ID=" + c.KeyID, "AWS_SECRET_ACCESS_KEY=" + c.Secret, "SOPS_DISABLE_VERSION_CHECK=1",
			"HTTPS_PROXY=" + server.URL} // an old sops ignores the endpoint, and must not reach AWS
		if out, err := cmd.CombinedOutput(); (err == nil) != succeeds || !strings.Contains(string(out), want) {
			t.Fatalf("sops %v: %v, want %q in:\n%s", args, err, want, out)
		}
	}
	const plain = "password: correct horse\n"
	s.Must(os.WriteFile(dir+"/secrets.yaml", []byte(plain), 0o600))
	key := s.newKey()
	sops(s.Root, true, "", "encrypt", "--in-place", "--kms", key["KeyId"].(string), "--encryption-context", "app:shop")
	if text, err := os.ReadFile(dir + "/secrets.yaml"); err != nil || strings.Contains(string(text), plain) {
		t.Fatalf("the file is not encrypted: %v\n%s", err, text)
	}
	reader := s.Root.AddUser("reader", kmsAllow("kms:Decrypt", `"StringEquals": {"kms:EncryptionContext:app": "shop"}`))
	deployer := s.Root.AddUser("deployer", kmsAllow("sts:AssumeRole"))
	kmsCall(s.Root, "RotateKeyOnDemand", key).OK()
	sops(reader, true, plain, "decrypt")
	sops(deployer, false, kmsDenied, "decrypt")

	role := s.Root.Query("iam:CreateRole", "RoleName", "sops", "AssumeRolePolicyDocument", servicetest.Policy(
		`"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": "`+s.Root.Account+`"}`)).OK().Field("Arn")
	second := s.newKey(with{"Policy": servicetest.Policy(allowTo(s.Root.Account, "kms:*"), allowTo(role, "kms:*crypt"))})
	admin := s.Root.AddUser("admin", kmsAllow("*"))
	sops(admin, true, "", "rotate", "--in-place", "--add-kms", second["KeyId"].(string)+"+"+role)
	kmsCall(s.Root, "DisableKey", key).OK()
	sops(deployer, true, plain, "decrypt")
	sops(reader, false, "DisabledException", "decrypt")
}
