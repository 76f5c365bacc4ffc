package kms

import (
	"bytes"
	"encoding/hex"
	"testing"
)

const testKeyID = "1234abcd-12ab-44cd-96ef-1234567890ab"

var testMaterial = bytes.Repeat([]byte{7}, materialSize)

// version1 was made from the description in ciphertext.go with Python's cryptography package.
// Users keep ciphertexts, so it must open for ever.
const version1 = "011234abcd12ab44cd96ef1234567890ab00000003000102030405060708090a0b0c0d0e0f1011121314151617" +
	"18191a1b1c1d1e1fce0744f26465666768696a6b6c6d6e6f61b95618839e5e4a1223f367bf4600cac019595597"

func open(b []byte, c Context) ([]byte, error) {
	m, err := ParseCiphertext(b)
	if err != nil {
		return nil, err
	}
	return m.open(testMaterial, c)
}

func TestVersion1Opens(t *testing.T) {
	b, _ := hex.DecodeString(version1)
	if m, err := ParseCiphertext(b); err != nil || m.KeyID != testKeyID || m.rotation != 3 {
		t.Errorf("ParseCiphertext = %s, rotation %d, %v", m.KeyID, m.rotation, err)
	}
	if got, err := open(b, Context{"b": "2", "a": "1"}); string(got) != "hello" {
		t.Errorf("open = %q, %v", got, err)
	}
}

func TestEveryBitAndTheContextAreAuthenticated(t *testing.T) {
	c := Context{"ab": "c"}
	b, err := sealMessage(testMaterial, testKeyID, 0, []byte("hello"), c)
	if got, _ := open(b, c); err != nil || string(got) != "hello" || len(b) != overhead+5 {
		t.Fatalf("open = %q from %d bytes, %v", got, len(b), err)
	}
	for bit := range 8 * len(b) {
		damaged := bytes.Clone(b)
		damaged[bit/8] ^= 1 << (bit % 8)
		if _, err := open(damaged, c); err == nil || Unavailable(err) {
			t.Errorf("with bit %d flipped: %v", bit, err)
		}
		if _, err := ParseCiphertext(damaged); err == nil && bit/8 < headerSize {
			t.Errorf("with bit %d flipped, the header could pass for that of a deleted key", bit)
		}
	}
	for _, other := range []Context{nil, {"a": "bc"}, {"AB": "c"}, {"ab": "c", "": ""}} {
		if _, err := open(b, other); err == nil {
			t.Errorf("it opens with the context %v", other)
		}
	}
}

func FuzzCiphertext(f *testing.F) {
	seed, _ := hex.DecodeString(version1)
	f.Add(seed, "a", "1")
	f.Add([]byte{formatVersion}, "", "")
	f.Fuzz(func(t *testing.T, b []byte, key, value string) {
		c := Context{key: value, "b": "2"}
		if m, err := ParseCiphertext(b); err == nil && !IsKeyID(m.KeyID) {
			t.Errorf("the key ID is %q", m.KeyID)
		}
		if _, err := open(b, c); err == nil && !bytes.Equal(b, seed) {
			t.Errorf("the forgery %x opens", b)
		}
		sealed, err := sealMessage(testMaterial, testKeyID, 0, b, c)
		if got, openErr := open(sealed, c); err != nil || openErr != nil || !bytes.Equal(got, b) {
			t.Errorf("round trip of %x = %x, %v, %v", b, got, err, openErr)
		}
	})
}
