// Package sso is the console's OpenID Connect client. It runs the authorization code flow with PKCE, and returns who
// has logged in. Package login turns that into a session.
//
// Nothing is cached: each step of a login reads the provider's configuration, and each token is checked against the
// keys that the provider publishes at that moment. So eucad starts without the provider, a new key works at once, and
// a withdrawn one stops working at once. The provider's tokens are not kept.
//
// Errors are for the operator. They may describe the site's network, but never contain the client secret.
package sso

import (
	"context"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"eucad/store/base/inert"
	"eucad/store/module/console"
)

// CallbackPath is the console's page to which the provider sends the browser back.
const CallbackPath = "/login/sso/callback"

// A Client talks to a provider during one request.
type Client struct {
	issuer   string
	http     *http.Client
	provider *oidc.Provider
	oauth    oauth2.Config
}

// Discover reads a provider's configuration. The secret is "" for a public client.
func Discover(ctx context.Context, p console.Provider, secret, consoleURL string) (*Client, error) {
	if err := checkURL(p.Issuer); err != nil {
		return nil, fmt.Errorf("--issuer: %w", err)
	}
	client, err := newHTTPClient(p.CA)
	if err != nil {
		return nil, err
	}
	provider, err := oidc.NewProvider(oidc.ClientContext(ctx, client), p.Issuer)
	if err != nil {
		return nil, discoveryError(p.Issuer, err)
	}
	var metadata struct {
		Keys        string   `json:"jwks_uri"`
		AuthMethods []string `json:"token_endpoint_auth_methods_supported"`
	}
	if err := provider.Claims(&metadata); err != nil {
		return nil, discoveryError(p.Issuer, err)
	}
	endpoint := provider.Endpoint()
	for _, address := range []string{endpoint.AuthURL, endpoint.TokenURL, metadata.Keys} {
		if err := checkURL(address); err != nil {
			return nil, fmt.Errorf("the provider's endpoint %w; correct its public URL in its own settings", err)
		}
	}
	// Left to guess, the library would send a code twice, and report only the second error.
	endpoint.AuthStyle = oauth2.AuthStyleInHeader
	if secret == "" || len(metadata.AuthMethods) > 0 && !slices.Contains(metadata.AuthMethods, "client_secret_basic") {
		endpoint.AuthStyle = oauth2.AuthStyleInParams
	}
	return &Client{p.Issuer, client, provider, oauth2.Config{ClientID: p.ClientID, ClientSecret: secret,
		Endpoint: endpoint, RedirectURL: consoleURL + CallbackPath,
		Scopes: append([]string{oidc.ScopeOpenID}, p.Scopes...)}}, nil
}

func discoveryError(issuer string, err error) error {
	if mismatch, ok := errors.AsType[*oidc.IssuerMismatchError](err); ok {
		return fmt.Errorf("the provider calls itself %.200q; --issuer must be exactly that", mismatch.Discovered)
	}
	fix := "--issuer must be the URL below which the provider serves /.well-known/openid-configuration"
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		fix = "pass the certificate of the provider's CA with --ca-file"
	} else if _, ok := errors.AsType[*url.Error](err); ok {
		fix = "check that the provider is running, and that the front end can reach it"
	}
	cause, _, _ := strings.Cut(err.Error(), "\n") // it may quote a whole error page
	return fmt.Errorf("cannot read the configuration of %s: %.300s; %s", issuer, inert.Text(cause, ""), fix)
}

// An Attempt has the random values that tie the provider's answer to one login in one browser.
type Attempt struct{ Issuer, State, Nonce, Verifier string }

// Begin starts a login, and returns the provider's page for it.
func (c *Client) Begin() (Attempt, string) {
	a := Attempt{c.issuer, rand.Text(), rand.Text(), oauth2.GenerateVerifier()}
	return a, c.oauth.AuthCodeURL(a.State, oidc.Nonce(a.Nonce), oauth2.S256ChallengeOption(a.Verifier))
}

// Finish redeems the code in the query of a callback, whose state the caller has compared with that of a.
// If the ID token lacks one of the wanted claims, it also asks the UserInfo endpoint.
func (c *Client) Finish(ctx context.Context, a Attempt, callback url.Values, wanted []string) (*Identity, error) {
	if a.Issuer != c.issuer || callback.Has("iss") && callback.Get("iss") != c.issuer { // RFC 9207
		return nil, errors.New("the callback is from another issuer")
	}
	if callback.Has("error") {
		return nil, oauthError(callback.Get("error"))
	}
	ctx = oidc.ClientContext(ctx, c.http)
	tokens, err := c.oauth.Exchange(ctx, callback.Get("code"), oauth2.VerifierOption(a.Verifier))
	if refused, ok := errors.AsType[*oauth2.RetrieveError](err); ok { // its text may quote our request
		return nil, fmt.Errorf("redeem the code: status %d: %w", refused.Response.StatusCode, oauthError(refused.ErrorCode))
	}
	if err != nil {
		return nil, fmt.Errorf("redeem the code: %w", err)
	}
	id, err := c.verify(ctx, tokens, a.Nonce)
	if err != nil {
		return nil, fmt.Errorf("verify the ID token: %.300s", err)
	}
	lacking := slices.ContainsFunc(wanted, func(claim string) bool { return id.Claims[claim] == nil })
	if lacking && c.provider.UserInfoEndpoint() != "" {
		// Rules only grant, so it is safe to continue with fewer claims.
		if err := c.addUserInfo(ctx, tokens, id); err != nil {
			cause, _, _ := strings.Cut(err.Error(), tokens.AccessToken)
			slog.Warn("single sign-on cannot use the provider's UserInfo endpoint", "err", fmt.Sprintf("%.300s", cause))
		}
	}
	return id, nil
}

// oauthError explains an error code of RFC 6749.
func oauthError(name string) error {
	fix := "see the provider's log"
	switch name {
	case "invalid_client", "unauthorized_client":
		fix = "check --client-id and --client-secret-file, and that the client may use the authorization code flow"
	case "invalid_scope":
		fix = "check --scopes"
	}
	return fmt.Errorf("the provider answered %.40q; %s", name, fix)
}

// verify leaves the signature, issuer, audience and expiry to the library.
// https://openid.net/specs/openid-connect-core-1_0.html#IDTokenValidation
func (c *Client) verify(ctx context.Context, tokens *oauth2.Token, nonce string) (*Identity, error) {
	raw, _ := tokens.Extra("id_token").(string)
	if raw == "" {
		return nil, errors.New("the provider sent none; allow the client the scope openid")
	}
	token, err := c.provider.Verifier(&oidc.Config{ClientID: c.oauth.ClientID}).Verify(ctx, raw)
	if err != nil {
		return nil, err
	}
	var claims map[string]any
	if err := token.Claims(&claims); err != nil {
		return nil, err
	}
	switch party, named := claims["azp"]; {
	case token.Nonce != nonce:
		return nil, errors.New("it has the nonce of another login")
	case (named || len(token.Audience) > 1) && party != c.oauth.ClientID:
		return nil, errors.New("its authorized party (azp) is not this client")
	case token.Subject == "" || len(token.Subject) > maxSubject:
		return nil, errors.New("its subject is missing or too long")
	}
	id := &Identity{issuer: c.issuer, subject: token.Subject, Claims: map[string][]string{}}
	id.add(claims)
	return id, nil
}

func (c *Client) addUserInfo(ctx context.Context, tokens *oauth2.Token, id *Identity) error {
	info, err := c.provider.UserInfo(ctx, oauth2.StaticTokenSource(tokens))
	if err != nil {
		return err
	}
	if info.Subject != id.subject {
		return errors.New("it describes another subject than the ID token")
	}
	var claims map[string]any
	if err := info.Claims(&claims); err != nil {
		return err
	}
	id.add(claims)
	return nil
}
