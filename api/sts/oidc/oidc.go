// Package oidc verifies the ID tokens of OpenID Connect providers.
//
// https://openid.net/specs/openid-connect-core-1_0.html#IDTokenValidation
package oidc

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"
	josejson "github.com/go-jose/go-jose/v4/json"
	"github.com/go-jose/go-jose/v4/jwt"

	"eucad/store/cloud"
)

// algorithms are those that AWS accepts. None is symmetric, so a public key cannot be used to sign.
var algorithms = []jose.SignatureAlgorithm{jose.RS256, jose.RS384, jose.RS512, jose.ES256, jose.ES384, jose.ES512}

// maxSkew is how far the provider's clock may be ahead.
const maxSkew = 5 * time.Minute

// A Token is an ID token that has not been verified.
type Token struct {
	signed *jose.JSONWebSignature
	claims Claims
}

// Claims are what a token says.
type Claims struct {
	jwt.Claims
	AuthorizedParty string `json:"azp"`

	All map[string]any `json:"-"` // numbers are json.Number
}

// A Provider is an issuer as an account has registered it.
type Provider struct {
	ClientIDs   []string // the accepted audiences
	Thumbprints []string // hexadecimal SHA-1 hashes of certificates that are trusted in addition to the system's
}

// Parse decodes a token. Its errors, like those of Verify, are STS's Faults and never quote the token.
func Parse(text string) (*Token, error) {
	signed, err := jose.ParseSignedCompact(strings.TrimSpace(text), algorithms) // a token file may end with a newline
	if err != nil {
		return nil, invalid("The web identity token is not a JWT signed with RSA or ECDSA.")
	}
	t, payload := &Token{signed: signed}, signed.UnsafePayloadWithoutVerification()
	if err := decodeClaims(payload, &t.claims); err != nil {
		return nil, invalid("The claims of the web identity token are malformed.")
	}
	if c := &t.claims; !strings.HasPrefix(c.Issuer, "https://") || c.Subject == "" || c.Expiry == nil {
		return nil, invalid("The web identity token needs the claims sub, exp, and iss with an https URL.")
	}
	return t, nil
}

// decodeClaims uses go-jose's decoder, which matches names exactly and refuses duplicates.
func decodeClaims(payload []byte, c *Claims) error {
	if err := josejson.Unmarshal(payload, c); err != nil {
		return err
	}
	d := json.NewDecoder(bytes.NewReader(payload))
	d.UseNumber()
	return d.Decode(&c.All)
}

// Issuer returns the URL of the provider that the token claims to come from.
func (t *Token) Issuer() string { return t.claims.Issuer }

// Verify returns the claims of a token, if p has signed it for one of its clients and it is valid now.
func (v *Verifier) Verify(ctx context.Context, t *Token, p Provider) (*Claims, error) {
	c, now := &t.claims, time.Now() // the provider is outside the cloud, whose clock may be simulated
	switch {
	case !now.Before(c.Expiry.Time()):
		return nil, cloud.Faultf("ExpiredTokenException", "The web identity token expired at %s.",
			c.Expiry.Time().UTC().Format(time.RFC3339))
	case c.NotBefore.Time().After(now.Add(maxSkew)), c.IssuedAt.Time().After(now.Add(maxSkew)):
		return nil, invalid("The web identity token is not valid yet.")
	case c.Client(p) == "":
		return nil, invalid("Incorrect token audience")
	}
	keys, err := v.keys(ctx, c.Issuer, p.Thumbprints, t.signed.Signatures[0].Header.KeyID)
	if err != nil {
		f := invalid("Couldn't retrieve verification key from your identity provider.")
		f.Detail = err.Error() // it describes the site's network, so only the operator may see it
		return nil, f
	}
	for _, key := range keys {
		if _, err := t.signed.Verify(key); err == nil {
			return c, nil
		}
	}
	return nil, invalid("The signature of the web identity token is not valid.")
}

// Client returns the client that the token was issued to, or "" if the token names none of p's.
// As on AWS, azp takes precedence over aud.
func (c *Claims) Client(p Provider) string {
	for _, name := range append([]string{c.AuthorizedParty}, c.Audience...) {
		if slices.Contains(p.ClientIDs, name) {
			return cmp.Or(c.AuthorizedParty, name)
		}
	}
	return ""
}

func invalid(message string) *cloud.Fault {
	return &cloud.Fault{Code: "InvalidIdentityToken", Msg: message}
}
