package connect

import (
	"crypto/ed25519"
	"crypto/rsa"
	"encoding/binary"
	"math/big"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"eucad/store/cloud"
)

func numberedKey(n int) ssh.PublicKey {
	key, _ := ssh.NewPublicKey(ed25519.PublicKey(binary.BigEndian.AppendUint32(make([]byte, 28), uint32(n))))
	return key
}

func TestKeysExpireAndAreLimited(t *testing.T) {
	var k keys
	start := time.Unix(1000, 0)
	mine := &Grant{instance: "i-1", call: cloud.Call{AccountID: "a"}}
	for n := range maxKeys {
		if err := k.add(mine, numberedKey(n), start); err != nil {
			t.Fatal(err)
		}
	}
	if err := k.add(mine, numberedKey(maxKeys), start); cloud.FaultCode(err) != Throttled {
		t.Errorf("a key over the limit: %v, want %s", err, Throttled)
	}
	if err := k.add(&Grant{instance: "i-2", call: cloud.Call{AccountID: "b"}}, numberedKey(0), start); err != nil {
		t.Errorf("another account's key: %v", err)
	}
	if err := k.add(mine, numberedKey(2), start.Add(time.Second)); err != nil {
		t.Errorf("renewing a key at the limit: %v", err)
	}
	for _, tt := range []struct {
		name    string
		key     int
		consume bool
		after   time.Duration
		want    *Grant
	}{
		{"in time", 0, true, 59 * time.Second, mine},
		{"consumed", 0, false, 0, nil},
		{"expired", 1, false, time.Minute, nil},
		{"renewed", 2, false, time.Minute, mine},
	} {
		if got := k.find("i-1", numberedKey(tt.key), tt.consume, start.Add(tt.after)); got != tt.want {
			t.Errorf("%s: grant = %v, want %v", tt.name, got, tt.want)
		}
	}
	if err := k.add(mine, numberedKey(0), start.Add(time.Hour)); err != nil || len(k.pushed) != 1 || len(k.counts) != 1 {
		t.Errorf("an hour later: %v, with %d keys of %d accounts; want one", err, len(k.pushed), len(k.counts))
	}
}

func FuzzParseKey(f *testing.F) {
	ofBits := func(bits uint) string {
		key, _ := ssh.NewPublicKey(&rsa.PublicKey{N: new(big.Int).Lsh(big.NewInt(1), bits-1), E: 65537})
		return string(ssh.MarshalAuthorizedKey(key))
	}
	good := string(ssh.MarshalAuthorizedKey(numberedKey(1)))
	for text, want := range map[string]bool{good: true, ofBits(2048): true, ofBits(1024): false, good + good: false,
		`from="10.0.0.1" ` + good: false, "": false} {
		if _, err := parseKey(text); (err == nil) != want {
			f.Errorf("parseKey(%.40q): %v, want accepted = %t", text, err, want)
		}
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if _, err := parseKey(text); err != nil && cloud.FaultCode(err) == "" {
			t.Errorf("parseKey(%q): %v, want a Fault", text, err)
		}
	})
}
