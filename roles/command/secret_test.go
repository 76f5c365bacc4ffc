package command

import (
	"encoding/base64"
	"encoding/json"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"eucad/api/admin"
)

// logTo has a cloud that is started next log to a file, which is returned.
func logTo(t *testing.T) string {
	t.Helper()
	f, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	old := os.Stderr
	os.Stderr = f
	t.Cleanup(func() {
		os.Stderr = old
		f.Close()
	})
	return f.Name()
}

var keyMaterial = regexp.MustCompile(`(?s)<keyMaterial>.*?\n(.*?)\n`)

// Secrets are in no log, be it at debug, in nothing that a doctor says, in no backup,
// not in the clear in the store, and in no core, for there is none.
func TestSecretsStaySecret(t *testing.T) {
	log := logTo(t)
	c := newCloud(t, "--log", "debug")
	disk := filepath.Join(c.dir, "disk.img")
	if err := os.WriteFile(disk, []byte("anything"), 0o600); err != nil {
		t.Fatal(err)
	}
	image := strings.TrimSpace(c.eucad("image", "import", disk, "--name", "any"))
	const data = "the password is open sesame"
	_, pair := c.ec2("Action=CreateKeyPair&KeyType=ed25519&KeyName=k")
	private := keyMaterial.FindStringSubmatch(pair)
	if private == nil {
		t.Fatal(pair)
	}
	var other admin.Key
	if err := json.Unmarshal([]byte(c.eucad("account", "key", "create", "admin", "--json")), &other); err != nil {
		t.Fatal(err)
	}
	packed := base64.StdEncoding.EncodeToString([]byte(data))
	if code, body := c.ec2("Action=RunInstances&InstanceType=t2.nano&MinCount=1&MaxCount=1&ImageId=" + image +
		"&UserData=" + url.QueryEscape(packed)); code != 200 {
		t.Fatal(body)
	}
	if code, _ := c.as(other.ID, "a guess", "Action=DescribeInstances"); code == 200 {
		t.Error("a wrong secret is taken")
	}
	if may, err := unix.PrctlRetInt(unix.PR_GET_DUMPABLE, 0, 0, 0, 0); may != 0 || err != nil {
		t.Errorf("a core may be written, which would tell all: %d, %v", may, err)
	}
	secrets := []string{c.cred.SecretAccessKey, other.Secret, private[1], data, packed}
	doctor, _ := c.try("doctor") // which finds much that is not right where tests run
	backup := strings.TrimSpace(c.eucad("backup"))
	c.stop()
	files, err := filepath.Glob(filepath.Join(c.dir, "eucad.db*"))
	if err != nil || len(files) < 2 {
		t.Fatalf("the store is %v, %v", files, err)
	}
	for _, name := range append(files, log, backup) {
		b, err := os.ReadFile(name)
		if err != nil || len(b) == 0 {
			t.Fatalf("%s has %d bytes, %v", name, len(b), err)
		}
		for _, s := range secrets {
			if strings.Contains(string(b), s) {
				t.Errorf("%s tells %q", name, s)
			}
		}
	}
	for _, s := range secrets {
		if strings.Contains(doctor, s) {
			t.Errorf("eucad doctor tells %q", s)
		}
	}
	b, err := os.ReadFile(log)
	if want := `msg="request rejected: invalid signature" from=127.0.0.1 key=` + other.ID; err != nil ||
		!strings.Contains(string(b), want) {
		t.Errorf("the log does not say %q", want)
	}
}

// A key that was given away is taken back, and others go on.
func TestAccessKeys(t *testing.T) {
	c := newCloud(t)
	var k admin.Key
	if err := json.Unmarshal([]byte(c.eucad("account", "key", "create", "admin", "--json")), &k); err != nil {
		t.Fatal(err)
	}
	good := func(want bool) {
		t.Helper()
		if code, body := c.as(k.ID, k.Secret, "Action=DescribeRegions"); (code == 200) != want {
			t.Errorf("the key is good: %v, want %v: %s", code == 200, want, body)
		}
		if code, body := c.ec2("Action=DescribeRegions"); code != 200 {
			t.Errorf("the other key: %s", body)
		}
	}
	listed := func(want string) {
		t.Helper()
		for line := range strings.Lines(c.eucad("account", "key", "list", "admin")) {
			if strings.HasPrefix(line, k.ID) {
				if !regexp.MustCompile(want).MatchString(line) {
					t.Errorf("listed is %q, want %q", line, want)
				}
				return
			}
		}
		if want != "" {
			t.Errorf("the key is not listed")
		}
	}
	listed(`active .* never`)
	good(true)
	listed(`active .* \d\d:\d\d +127\.0\.0\.1`)
	c.eucad("account", "key", "disable", k.ID)
	good(false)
	listed(`disabled .* 127\.0\.0\.1`)
	c.eucad("account", "key", "enable", k.ID)
	good(true)
	c.eucad("account", "key", "delete", "--yes", k.ID)
	good(false)
	listed("")
	_, err := c.try("account", "key", "delete", "--yes", k.ID)
	if err == nil || !strings.Contains(err.Error(), "There is no access key") {
		t.Errorf("a key that is gone: %v", err)
	}
}
