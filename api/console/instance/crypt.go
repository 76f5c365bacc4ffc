package instance

import (
	"bytes"
	"crypto/sha512"
	"encoding/base64"
	"fmt"
	"slices"
)

const cryptAlphabet = "./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"

// cryptEncoding makes salts.
var cryptEncoding = base64.NewEncoding(cryptAlphabet)

// sha512Crypt returns a hash for /etc/shadow by the method "$6$" of crypt(5), which all distributions accept.
// The salt has at most 16 characters of cryptAlphabet.
func sha512Crypt(password []byte, salt string, rounds int) string {
	digest := func(parts ...[]byte) []byte {
		sum := sha512.Sum512(slices.Concat(parts...))
		return sum[:]
	}
	stretch := func(b []byte, n int) []byte { return bytes.Repeat(b, n/len(b)+1)[:n] }

	alternate := digest(password, []byte(salt), password)
	input := slices.Concat(password, []byte(salt), stretch(alternate, len(password)))
	for n := len(password); n > 0; n >>= 1 {
		if n&1 == 1 {
			input = append(input, alternate...)
		} else {
			input = append(input, password...)
		}
	}
	sum := sha512.Sum512(input)
	p := stretch(digest(bytes.Repeat(password, len(password))), len(password))
	s := stretch(digest(bytes.Repeat([]byte(salt), 16+int(sum[0]))), len(salt))
	for round := range rounds {
		first, last := sum[:], p
		if round%2 == 1 {
			first, last = last, first
		}
		input = append(input[:0], first...)
		if round%3 != 0 {
			input = append(input, s...)
		}
		if round%7 != 0 {
			input = append(input, p...)
		}
		input = append(input, last...)
		sum = sha512.Sum512(input)
	}
	return fmt.Sprintf("$6$rounds=%d$%s$%s", rounds, salt, encodeDigest(sum))
}

// encodeDigest writes a digest in crypt's order: groups of three bytes that are 21 apart, the lowest six bits first.
func encodeDigest(sum [sha512.Size]byte) []byte {
	var out []byte
	emit := func(bits uint, characters int) {
		for range characters {
			out, bits = append(out, cryptAlphabet[bits%64]), bits/64
		}
	}
	for i := range 21 {
		at := func(n int) uint { return uint(sum[i+(i+n)%3*21]) }
		emit(at(0)<<16|at(1)<<8|at(2), 4)
	}
	emit(uint(sum[63]), 2)
	return out
}
