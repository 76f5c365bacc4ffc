package sigv4

import (
	"net/http/httptest"
	"strings"
	"testing"
)

func TestDocument(t *testing.T) {
	for _, tt := range []struct {
		name    string
		headers []string
		ok      bool
	}{
		{"both parts", []string{"CFN_V1 e30=:c2ln"}, true},
		{"no signature", []string{"CFN_V1 e30="}, false},
		{"no document", []string{"CFN_V1 :c2ln"}, false},
		{"not base64", []string{"CFN_V1 {}:c2ln"}, false},
		{"three parts", []string{"CFN_V1 e30=:c2ln:c2ln"}, false},
		{"too long", []string{"CFN_V1 e30=:" + strings.Repeat("c2ln", maxAuth)}, false},
		{"two headers", []string{"CFN_V1 e30=:c2ln", "CFN_V1 e30=:c2ln"}, false},
	} {
		r := httptest.NewRequest("GET", "/", nil)
		r.Header["Authorization"] = tt.headers
		document, signature, err := Document(r)
		if !HasDocument(r) || (err == nil) != tt.ok || tt.ok && string(document)+string(signature) != "{}sig" {
			t.Errorf("%s: got %q, %q, %v", tt.name, document, signature, err)
		}
		if _, err := new(Verifier).Verify(r, nil); err == nil {
			t.Errorf("%s: a Verifier accepts the request", tt.name)
		}
	}
}
