package secretsmanager

import (
	"cmp"
	"context"
	"crypto/rand"
	"math/big"
	"slices"
	"strings"

	"eucad/api/query"
	"eucad/api/secretsmanager/wire"
	"eucad/store/cloud"
)

const (
	lower       = "abcdefghijklmnopqrstuvwxyz"
	upper       = "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
	digits      = "0123456789"
	punctuation = "!\"#$%&'()*+,-./:;<=>?@[\\]^_`{|}~"

	defaultPasswordLength = 32
)

func (s *server) getRandomPassword(
	_ context.Context, in *wire.GetRandomPasswordInput,
) (*wire.GetRandomPasswordOutput, error) {
	excluded := func(c byte) bool { return strings.IndexByte(query.Val(in.ExcludeCharacters), c) >= 0 }
	var alphabet, required string
	for class, exclude := range map[string]*bool{
		lower: in.ExcludeLowercase, upper: in.ExcludeUppercase, digits: in.ExcludeNumbers, punctuation: in.ExcludePunctuation,
	} {
		if class = string(slices.DeleteFunc([]byte(class), excluded)); class != "" && !query.Val(exclude) {
			alphabet, required = alphabet+class, required+randomText(class, 1)
		}
	}
	if query.Val(in.IncludeSpace) && !excluded(' ') {
		alphabet += " "
	}
	if in.RequireEachIncludedType != nil && !*in.RequireEachIncludedType {
		required = ""
	}
	length := int(cmp.Or(query.Val(in.PasswordLength), defaultPasswordLength))
	switch {
	case alphabet == "":
		return nil, cloud.Faultf(invalidParameter, "All characters have been excluded from selection.")
	case length < len(required):
		return nil, cloud.Faultf(invalidParameter, "Password length is too short based on the required types.")
	}
	password := randomText(alphabet, length-len(required))
	for _, c := range required {
		at := randomBelow(len(password) + 1)
		password = password[:at] + string(c) + password[at:]
	}
	return &wire.GetRandomPasswordOutput{RandomPassword: &password}, nil
}

func randomText(alphabet string, length int) string {
	text := make([]byte, length)
	for i := range text {
		text[i] = alphabet[randomBelow(len(alphabet))]
	}
	return string(text)
}

func randomBelow(limit int) int {
	n, _ := rand.Int(rand.Reader, big.NewInt(int64(limit))) // the reader never fails
	return int(n.Int64())
}
