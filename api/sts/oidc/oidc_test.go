package oidc

import (
	"encoding/base64"
	"testing"

	"eucad/store/cloud"
)

// The check is called directly: nothing is dialed.
func TestCheckAddress(t *testing.T) {
	for address, want := range map[string]bool{
		"127.0.0.1:443": true, "[::1]:443": true, "10.1.2.3:8443": true, "[fd12::1]:443": true, "192.0.2.1:443": true,
		"169.254.1.1:443": false, "[::ffff:169.254.1.1]:443": false, "[fe80::1%eth0]:443": false,
		"[fd00:ec2::1]:443": false, "0.0.0.0:443": false, "224.0.0.1:443": false,
	} {
		if got := checkAddress("tcp", address, nil) == nil; got != want {
			t.Errorf("checkAddress(%s) allows = %t, want %t", address, got, want)
		}
	}
}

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
