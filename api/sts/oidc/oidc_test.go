package oidc

import (
	"encoding/base64"
	"testing"

	"eucad/store/cloud"
)

func FuzzParse(f *testing.F) {
	f.Add(`{"alg":"ES256"}`, `{"iss":"https://issuer.example","sub":"ann","aud":["a"],"exp":1}`)
	f.Add(`{"alg":"none"}`, `{"sub":"ann","sub":"bob"}`)
	f.Add(`{"alg":"RS256"}`, `null`)
	f.Fuzz(func(t *testing.T, header, claims string) {
		encode := base64.RawURLEncoding.EncodeToString
		token, err := Parse(encode([]byte(header)) + "." + encode([]byte(claims)) + ".c2ln")
		if err != nil && cloud.FaultCode(err) != "InvalidIdentityToken" || err == nil && token.Issuer() == "" {
			t.Errorf("Parse = %+v, %v", token, err)
		}
	})
}
