package oidc

import (
	"context"
	"crypto/rsa"
	"crypto/sha1"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"
)

// Tenants choose the URLs and the servers, so everything about a fetch is bounded.
const (
	fetchTime   = 5 * time.Second // for both documents
	maxDocument = 256 << 10
	maxKeys     = 100
	maxRSABits  = 8192
)

// fetchKeys returns the signing keys of an issuer.
// https://openid.net/specs/openid-connect-discovery-1_0.html#ProviderConfig
func (v *Verifier) fetchKeys(
	ctx context.Context, issuer string, thumbprints []string,
) (keys []jose.JSONWebKey, err error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTime)
	defer cancel()
	var config struct {
		Issuer string `json:"issuer"`
		Keys   string `json:"jwks_uri"`
	}
	issuer = strings.TrimSuffix(issuer, "/")
	if err := v.get(ctx, issuer+"/.well-known/openid-configuration", thumbprints, &config); err != nil {
		return nil, fmt.Errorf("read the provider's configuration: %w", err)
	}
	if strings.TrimSuffix(config.Issuer, "/") != issuer {
		return nil, errors.New("the provider's configuration names another issuer")
	}
	var set struct{ Keys []json.RawMessage }
	if err := v.get(ctx, config.Keys, thumbprints, &set); err != nil {
		return nil, fmt.Errorf("read the provider's keys: %w", err)
	}
	if len(set.Keys) > maxKeys {
		return nil, fmt.Errorf("the provider has more than %d keys", maxKeys)
	}
	for _, raw := range set.Keys {
		var key jose.JSONWebKey
		if key.UnmarshalJSON(raw) == nil && canVerify(key) { // RFC 7517, section 5: ignore keys of unknown types
			keys = append(keys, key)
		}
	}
	return keys, nil
}

func canVerify(key jose.JSONWebKey) bool {
	if k, ok := key.Key.(*rsa.PublicKey); ok && k.N.BitLen() > maxRSABits {
		return false
	}
	return key.IsPublic() && (key.Use == "" || key.Use == "sig")
}

// get reads a JSON document. It uses the transport directly, so it follows no redirects.
func (v *Verifier) get(ctx context.Context, url string, thumbprints []string, document any) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil || r.URL.Scheme != "https" {
		return errors.New("not an https URL")
	}
	transport := v.Guard.Transport(&tls.Config{
		InsecureSkipVerify: true, // VerifyConnection takes its place
		VerifyConnection: func(s tls.ConnectionState) error {
			return verifyChain(s.PeerCertificates, r.URL.Hostname(), thumbprints)
		},
	}, fetchTime)
	response, err := transport.RoundTrip(r)
	if err != nil {
		return fmt.Errorf("%.300s", err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("HTTP status %d", response.StatusCode)
	}
	if json.NewDecoder(io.LimitReader(response.Body, maxDocument)).Decode(document) != nil {
		return fmt.Errorf("not the expected JSON, or larger than %d KiB", maxDocument>>10)
	}
	return nil
}

// verifyChain accepts a certificate for host that leads to a root of the system, or to a certificate in the
// chain that has one of the thumbprints.
func verifyChain(chain []*x509.Certificate, host string, thumbprints []string) error {
	options, pinned := x509.VerifyOptions{DNSName: host, Intermediates: x509.NewCertPool()}, x509.NewCertPool()
	for _, c := range chain {
		options.Intermediates.AddCert(c)
		sum := sha1.Sum(c.Raw)
		if slices.ContainsFunc(thumbprints, func(t string) bool { return strings.EqualFold(t, hex.EncodeToString(sum[:])) }) {
			pinned.AddCert(c)
		}
	}
	if _, err := chain[0].Verify(options); err == nil {
		return nil
	}
	options.Roots = pinned
	_, err := chain[0].Verify(options)
	return err
}
