package command

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/binary"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"golang.org/x/crypto/ssh"

	"eucad/store/base/inert"
)

// savedOnWindows writes a text as PowerShell's > does: UTF-16 with a byte order mark and CRLF.
func savedOnWindows(t *testing.T, name, text string) string {
	b, _ := binary.Append(nil, binary.LittleEndian, utf16.Encode([]rune("\ufeff"+strings.ReplaceAll(text, "\n", "\r\n"))))
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, b, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestBrokenPriceFileLeavesTheLastGoodOne(t *testing.T) {
	const list = `{"Currency": "EUR", "Prices": [{"What": "instance", "Price": 4}]`
	path := savedOnWindows(t, "prices", list+"}")
	c := newTenant(t, "--prices", path)
	c.prints("usage --json", `"currency": "EUR"`)
	if err := os.WriteFile(path, []byte(list+`, "Prices": []}`), 0o600); err != nil {
		t.Fatal(err)
	}
	c.prints("usage --json", `(?s)"currency": "EUR".*last good prices apply.*Prices.. appears twice`)
	c.prints("usage --prices "+path, `^[^{]*"Prices" appears twice`)
}

func TestFilesSavedOnWindows(t *testing.T) {
	c := newTenant(t,
		"--types", savedOnWindows(t, "types", `[{"Name": "x1.tiny", "CPUs": 1, "MemoryMiB": 256}]`),
		"--policy", savedOnWindows(t, "mine.star", "def place(need, nodes):\n    return nodes[0].name\n"),
		"--prices", savedOnWindows(t, "prices", `{"Currency": "€", "Prices": [
			{"What": "instance", "Type": "x1.*", "Zone": "eucad-1a", "Price": 1},
			{"What": "instance", "Type": "tt2.*", "Price": 1}]}`))
	c.prints("account domain add alice https://lab.example.edu", "without a scheme")
	c.prints("node capacity --type x1.*", "x1.tiny")
	c.prints("explain "+c.id, `\(policy .*mine`)
	c.prints("usage --from=-7d --json",
		`(?s)"currency": "€".*running.*"warnings": \[\s*"[^"]*prices: line 3: [^\n]*tt2[^\n]*"\s*\]`)
	c.prints("usage --prices "+savedOnWindows(t, "comma", "{\"Prices\": [\n{\"Price\": 0,5}]}"),
		"comma: line 2, column 13: object member name must be a string")

	path := strings.TrimSpace(c.eucad("backup"))
	key, err := os.ReadFile(filepath.Join(c.dir, "backup.key"))
	if err != nil {
		t.Fatal(err)
	}
	if out := c.eucad("backup", "list", "--key", savedOnWindows(t, "key", string(key))); !strings.Contains(out, path) {
		t.Errorf("the list lacks %s:\n%s", path, out)
	}
}

func TestCertificateSavedOnWindows(t *testing.T) {
	public, private, _ := ed25519.GenerateKey(nil)
	cert, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, public, private)
	if err != nil {
		t.Fatal(err)
	}
	key, _ := x509.MarshalPKCS8PrivateKey(private)
	save := func(label string, der []byte) string {
		return savedOnWindows(t, "pem", string(pem.EncodeToMemory(&pem.Block{Type: label, Bytes: der})))
	}
	c := newCloud(t, "--tls-cert", save("CERTIFICATE", cert), "--tls-key", save("PRIVATE KEY", key))
	if !strings.HasPrefix(c.cred.Endpoint, "https://") {
		t.Errorf("the endpoint is %s", c.cred.Endpoint)
	}
	c.stop()
	c.args[slices.Index(c.args, "--tls-key")+1] = save("ENCRYPTED PRIVATE KEY", key)
	err = Run(t.Context(), c.args, io.Discard, program)
	if !strings.Contains(fmt.Sprint(err), "has a passphrase") {
		t.Errorf("an encrypted key: %v", err)
	}
}

func TestHugeFilesAreRefused(t *testing.T) {
	huge := filepath.Join(t.TempDir(), "huge.star")
	if err := errors.Join(os.WriteFile(huge, nil, 0o600), os.Truncate(huge, 1<<40)); err != nil {
		t.Fatal(err)
	}
	const serve, pxe = "--role all --hypervisor sim --listen 127.0.0.1:0 --log error ", "pxe --interface lo --mirror . "
	for _, args := range []string{serve + "--types", serve + "--policy", serve + "--tls-key /dev/null --tls-cert",
		"usage --prices", "install --hosts", pxe + "--ssh-keys", pxe + "--ssh-keys " + publicKeyFile(t) + " --preseed",
		"image catalog --catalog", "restore " + huge + " --key"} {
		err := Run(t.Context(), strings.Fields("eucad --dir "+t.TempDir()+" "+args+" "+huge), io.Discard, program)
		if !strings.Contains(fmt.Sprint(err), "larger than 4 MiB") {
			t.Errorf("%s: %v", args, err)
		}
	}
	args := "eucad --dir " + t.TempDir() + " " + pxe + "--ssh-keys " + publicKeyFile(t) + " --package " + huge
	if err := Run(t.Context(), strings.Fields(args), io.Discard, program); !strings.HasPrefix(fmt.Sprint(err),
		"package "+huge+": ") {
		t.Errorf("--package: %v", err)
	}
}

func publicKeyFile(t *testing.T) string {
	key, err := ssh.NewPublicKey(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)).Public())
	if err != nil {
		t.Fatal(err)
	}
	return savedOnWindows(t, "key.pub", string(ssh.MarshalAuthorizedKey(key)))
}

// The second line repeats the first, so the file is refused before any host is contacted.
func TestHostsFileSavedOnWindows(t *testing.T) {
	args := []string{"eucad", "--dir", t.TempDir(), "install", "--ssh", "false", "--dry-run",
		"--hosts", savedOnWindows(t, "hosts", "a.invalid\na.invalid\n")}
	if err := Run(t.Context(), args, io.Discard, program); !strings.Contains(fmt.Sprint(err), "hosts: line 2: ") {
		t.Errorf("error = %v", err)
	}
}

func TestTenantsTextIsInert(t *testing.T) {
	c := newTenant(t)
	const hostile = "a;=1+1;b\u202e\u2028"
	c.call("Action=CreateTags&Tag.1.Key=Name&ResourceId.1=" + c.id + "&Tag.1.Value=" + url.QueryEscape(hostile))
	c.until(func() bool { return strings.Contains(c.eucad("usage", "--by", "tag:Name"), "1+1") })
	c.prints("usage --csv --by account,tag:Name", `^alice,"a;'=1\+1;b",instance`)
	if out := c.eucad("usage", "--by", "tag"); !strings.Contains(out, "1+1") || inert.Text(out, "\n") != out {
		t.Errorf("the table is %q", out)
	}
	if out := c.eucad("usage", "--by", "tag", "--json"); !strings.Contains(out, `b\u202e`) {
		t.Errorf("the JSON is %q", out)
	}
}
