package pxe

import (
	"crypto/ed25519"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"
)

func saved(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestReadKeys(t *testing.T) {
	t.Parallel()
	public := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)).Public()
	modulus := new(big.Int).Lsh(big.NewInt(3), 2046)
	old := &rsa.PublicKey{N: modulus.SetBit(modulus, 0, 1), E: 65537}
	key, _ := ssh.NewPublicKey(public)
	oldKey, _ := ssh.NewPublicKey(old)
	der, _ := x509.MarshalPKIXPublicKey(public)
	inPEM := func(label string, b []byte) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: label, Bytes: b}))
	}
	line, blob := string(ssh.MarshalAuthorizedKey(key)), base64.StdEncoding.EncodeToString(key.Marshal())
	withOptions := `from="10.0.0.0/8" ssh-ed25519 ` + blob + " me@home"
	putty := "---- BEGIN SSH2 PUBLIC KEY ----\r\nComment: \"two \\\r\nlines\"\r\n" + blob[:40] + "\r\n" + blob[40:] +
		"\r\n---- END SSH2 PUBLIC KEY ----\r\n"

	for in, want := range map[string]string{
		"\ufeff# keys\r\n" + withOptions: withOptions + "\n",
		putty + inPEM("PUBLIC KEY", der): line + line,
		"password123\n" + line:           line,

		inPEM("RSA PUBLIC KEY", x509.MarshalPKCS1PublicKey(old)): string(ssh.MarshalAuthorizedKey(oldKey)),
	} {
		path := saved(t, in)
		if got, err := ReadKeys([]string{path, path}); got != want+want || err != nil {
			t.Errorf("%q: got %q, %v", in, got, err)
		}
	}
	for in, want := range map[string]string{
		"":                                       "no SSH public key",
		"\nssh-ed25519 " + blob[:40]:             "line 2: not an SSH public key",
		putty[:80]:                               "the END line is missing",
		inPEM("CERTIFICATE", der):                "not a public key",
		line + inPEM("OPENSSH PRIVATE KEY", der): "line 2: this is a private key",

		"PuTTY-User-Key-File-3: ssh-ed25519\r\nPrivate-Lines: 1\r\nAAAA": "line 1: this is a private key",
	} {
		if got, err := ReadKeys([]string{saved(t, in)}); got != "" || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got %q, %v; want %s", in, got, err, want)
		}
	}
}

func TestReadPreseed(t *testing.T) {
	t.Parallel()
	const want = "d-i preseed/late_command \\\n  string true\n"
	if got, err := ReadPreseed(saved(t, "\ufeff"+strings.ReplaceAll(want, "\n", "\r\n"))); got != want || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
	if _, err := ReadPreseed(saved(t, "#cloud-config\nusers: []\n")); !strings.Contains(fmt.Sprint(err), "line 2: ") {
		t.Errorf("a file of another kind: %v", err)
	}
}
