// Package ssotest is an OpenID Connect provider whose answers tests can falsify.
package ssotest

import (
	"crypto/ed25519"
	"crypto/rand"
	"encoding/json"
	"encoding/pem"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"sync"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"golang.org/x/oauth2"
)

// The provider's clients. PublicClientID has no secret.
const (
	ClientID       = "eucad"
	Secret         = "secret-of-the-client"
	PublicClientID = "public"
)

// Claims are those of a token.
type Claims = map[string]any

// A Provider serves HTTPS on loopback. It accepts a code more than once, so that eucad's own check is tested.
type Provider struct {
	*httptest.Server
	CA string

	t      testing.TB
	mu     sync.Mutex
	key    ed25519.PrivateKey
	grants map[string]grant // by code, which is also the access token
}

type grant struct {
	request  url.Values
	idToken  string
	userInfo Claims
}

// New starts a Provider, which ends with the test.
func New(t testing.TB) *Provider {
	p := &Provider{t: t, grants: map[string]grant{}}
	p.RotateKey()
	p.Server = httptest.NewTLSServer(http.HandlerFunc(p.serve))
	t.Cleanup(p.Close)
	p.CA = string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: p.Certificate().Raw}))
	return p
}

// RotateKey replaces the signing key.
func (p *Provider) RotateKey() {
	p.mu.Lock()
	defer p.mu.Unlock()
	_, p.key, _ = ed25519.GenerateKey(nil) // the system's random source does not fail
}

// Authorize answers the URL to which eucad has sent a browser, and returns that of the callback.
// The claims add to those of a valid ID token, or replace them.
func (p *Provider) Authorize(location string, claims, userInfo Claims) string {
	p.t.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	u, err := url.Parse(location)
	if err != nil || u.Query().Get("response_type") != "code" || u.Query().Get("code_challenge_method") != "S256" {
		p.t.Fatalf("%q does not start the code flow with PKCE", location)
	}
	q := u.Query()
	all := Claims{"iss": p.URL, "aud": q.Get("client_id"), "sub": "u1", "nonce": q.Get("nonce"),
		"exp": time.Now().Add(time.Hour).Unix()}
	maps.Copy(all, claims)
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.EdDSA, Key: p.key}, nil)
	if err != nil {
		p.t.Fatal(err)
	}
	token, err := jwt.Signed(signer).Claims(all).Serialize()
	if err != nil {
		p.t.Fatal(err)
	}
	info, code := Claims{"sub": all["sub"]}, rand.Text()
	maps.Copy(info, userInfo)
	p.grants[code] = grant{q, token, info}
	return q.Get("redirect_uri") + "?code=" + code + "&state=" + q.Get("state")
}

func (p *Provider) serve(w http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	w.Header().Set("Content-Type", "application/json")
	out := json.NewEncoder(w)
	switch r.URL.Path {
	case "/.well-known/openid-configuration":
		out.Encode(Claims{"issuer": p.URL, "authorization_endpoint": p.URL + "/auth", "token_endpoint": p.URL + "/token",
			"jwks_uri": p.URL + "/keys", "userinfo_endpoint": p.URL + "/userinfo",
			"id_token_signing_alg_values_supported": []string{"EdDSA"}})
	case "/keys":
		out.Encode(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: p.key.Public(), Algorithm: "EdDSA"}}})
	case "/userinfo":
		out.Encode(p.grants[r.Header.Get("Authorization")[len("Bearer "):]].userInfo)
	case "/token":
		status, answer := p.redeem(r)
		w.WriteHeader(status)
		out.Encode(answer)
	default:
		http.NotFound(w, r)
	}
}

func (p *Provider) redeem(r *http.Request) (status int, answer Claims) {
	g := p.grants[r.FormValue("code")]
	switch id, secret, _ := r.BasicAuth(); {
	case r.FormValue("client_id") != PublicClientID && (id != ClientID || secret != Secret):
		return http.StatusUnauthorized, Claims{"error": "invalid_client", "error_description": "wrong secret " + secret}
	case g.request.Get("code_challenge") != oauth2.S256ChallengeFromVerifier(r.FormValue("code_verifier")),
		g.request.Get("redirect_uri") != r.FormValue("redirect_uri"):
		return http.StatusBadRequest, Claims{"error": "invalid_grant"}
	}
	return http.StatusOK, Claims{"access_token": r.FormValue("code"), "token_type": "Bearer", "id_token": g.idToken}
}
