package mysql

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"strings"
)

// caching_sha2_password stores a prefix with the thousands of rounds, a salt, and the result of SHA-256 crypt.
// Libraries for that cut the salt to 16 bytes.
const (
	hashPrefix = "$A$005$"
	hashRounds = 5000
	saltBytes  = 20
)

func newSalt() string { return rand.Text()[:saltBytes] }

func passwordMatches(hash, password string) bool {
	rest, ok := strings.CutPrefix(hash, hashPrefix)
	return ok && password != "" && len(rest) > saltBytes && hashPassword(password, rest[:saltBytes]) == hash
}

// hashPassword follows Ulrich Drepper's "Unix crypt using SHA-256 and SHA-512".
func hashPassword(password, salt string) string {
	h := sha256.New()
	sum := func(parts ...[]byte) []byte {
		h.Reset()
		for _, part := range parts {
			h.Write(part)
		}
		return h.Sum(nil)
	}
	stretch := func(digest []byte, size int) []byte { return bytes.Repeat(digest, size/len(digest)+1)[:size] }
	p, s := []byte(password), []byte(salt)

	alternate := sum(p, s, p)
	parts := [][]byte{p, s, stretch(alternate, len(p))}
	for n := len(p); n > 0; n >>= 1 {
		parts = append(parts, [][]byte{p, alternate}[n&1])
	}
	digest := sum(parts...)
	p, s = stretch(sum(bytes.Repeat(p, len(p))), len(p)), stretch(sum(bytes.Repeat(s, 16+int(digest[0]))), len(s))
	for i := range hashRounds {
		round := [][]byte{digest, nil, nil, p}
		if i%2 != 0 {
			round[0], round[3] = p, digest
		}
		if i%3 != 0 {
			round[1] = s
		}
		if i%7 != 0 {
			round[2] = p
		}
		digest = sum(round...)
	}

	text := []byte(hashPrefix + salt)
	encode := func(high, middle, low byte, digits int) {
		const alphabet = "./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
		for i, bits := 0, int(high)<<16|int(middle)<<8|int(low); i < digits; i++ {
			text = append(text, alphabet[bits>>(6*i)&63])
		}
	}
	for i := range 10 {
		encode(digest[i*21%30], digest[(i*21+10)%30], digest[(i*21+20)%30], 4)
	}
	encode(0, digest[31], digest[30], 3)
	return string(text)
}
