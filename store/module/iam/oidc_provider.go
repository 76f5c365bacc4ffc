package iam

import (
	"context"
	"strings"
	"time"

	"eucad/store"
)

// An OIDCProvider is an OpenID Connect issuer whose tokens an account's roles may trust.
type OIDCProvider struct {
	AccountID   string
	URL         string   // the issuer without "https://", as in ARNs and condition keys
	ClientIDs   []string `json:",omitempty"` // the accepted audiences
	Thumbprints []string `json:",omitempty"` // hexadecimal SHA-1 hashes of trusted TLS certificates, in either case
	Created     time.Time
	Tags        []Tag `json:",omitempty"`
}

// OIDCProviders holds the providers by ARN.
var OIDCProviders = store.NewTable(
	store.Noun{Kind: "iam_oidc_provider", NotForHosts: "only the front end verifies tokens",
		Uses: []store.Use{{Kind: "'iam-oidc-providers'", N: "1"}}},
	func(p *OIDCProvider) (id, account string) { return p.ARN(), p.AccountID },
)

// ARN returns the provider's ARN.
func (p *OIDCProvider) ARN() string { return ARN(p.AccountID, "oidc-provider", "/", p.URL) }

// FindOIDCProvider returns the account's provider for an issuer's URL, with or without "https://",
// and whether it exists.
func FindOIDCProvider(ctx context.Context, r store.Reader, account, url string) (OIDCProvider, bool, error) {
	p := OIDCProvider{AccountID: account, URL: strings.TrimPrefix(url, "https://")}
	return OIDCProviders.Find(ctx, r, p.ARN())
}
