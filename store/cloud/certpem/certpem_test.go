package certpem

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
)

func encode(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}

// issue derives each key from its owner's name.
func issue(t testing.TB, subject, issuer string) (body, key string) {
	keyOf := func(name string) ed25519.PrivateKey { return ed25519.NewKeyFromSeed(fmt.Appendf(nil, "%32s", name)) }
	named := func(name string) *x509.Certificate {
		return &x509.Certificate{Subject: pkix.Name{CommonName: name}, NotAfter: time.Now().AddDate(1, 0, 0)}
	}
	der, err := x509.CreateCertificate(rand.Reader, named(subject), named(issuer), keyOf(subject).Public(), keyOf(issuer))
	private, keyErr := x509.MarshalPKCS8PrivateKey(keyOf(subject))
	if err := errors.Join(err, keyErr); err != nil {
		t.Fatal(err)
	}
	return encode("CERTIFICATE", der), encode("PRIVATE KEY", private)
}

func TestLayouts(t *testing.T) {
	leaf, key := issue(t, "leaf", "ca")
	ca, _ := issue(t, "ca", "root")
	root, _ := issue(t, "root", "root")
	inUTF16 := func(s string) string { return "\xff\xfe" + strings.Join(strings.Split(s, ""), "\x00") + "\x00" }
	for name, tt := range map[string]struct {
		body, key, chain string
		decoded          bool
	}{
		"certbot's fullchain.pem": {leaf, key, leaf + ca + root, false},
		"root first, with notes":  {leaf, key, "Root:\r\n" + root + "\r\n" + ca, false},
		"byte order marks":        {"\ufeff" + leaf, "ï»¿" + key, "\ufeff" + ca + "\ufeff" + root, true},
		"UTF-16":                  {inUTF16(leaf), inUTF16(key), inUTF16(ca + root), true},
	} {
		u, err := Check(tt.body, tt.key, tt.chain, time.Now())
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if got := ForTLS(u.Body, u.Chain); got != leaf+ca+root || KeyBlock(u.Key) != key {
			t.Errorf("%s: a server gets another key, or the chain\n%s", name, got)
		}
		if !tt.decoded && u.Chain != strings.TrimSpace(tt.chain) {
			t.Errorf("%s: the chain reads back as\n%s", name, u.Chain)
		}
	}
	if IsSelfSigned(leaf) || !IsSelfSigned(root) {
		t.Error("IsSelfSigned must hold for the root only")
	}
	block, _ := pem.Decode([]byte(leaf))
	for want, in := range map[string][3]string{
		"add the immediate issuer": {leaf, key, leaf + root},
		"line of its own":          {leaf, key, strings.TrimSpace(ca) + root},
		"has lost line breaks":     {leaf, strings.ReplaceAll(key, "\n", " ")},
		"cert.pem":                 {leaf + ca, key},
		"x509 -inform DER":         {string(block.Bytes), key},
		"pkcs7 -print_certs":       {leaf, key, encode("PKCS7", block.Bytes)},
		"PKCS #12":                 {"\x30\x82\x04\x02\x02\x01\x03\x30\x82", key},
		"Base64 once more":         {base64.StdEncoding.EncodeToString([]byte(leaf)), key},
		"not its name":             {"cert.pem", key},
		"passphrase":               {leaf, encode("ENCRYPTED PRIVATE KEY", block.Bytes)},
	} {
		if _, err := Check(in[0], in[1], in[2], time.Now()); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
