package sso

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"eucad/net/outbound"
	"eucad/store/base/textfile"
)

// The limits of one request to the provider.
const (
	requestTimeout = 10 * time.Second
	maxResponse    = 1 << 20
)

// newHTTPClient returns a client that follows no redirect, which could lead the client secret elsewhere.
func newHTTPClient(ca string) (*http.Client, error) {
	roots, err := x509.SystemCertPool()
	if err != nil {
		return nil, fmt.Errorf("read the system's CAs: %w", err)
	}
	bundle, err := textfile.File{Name: "--ca-file", Text: ca}.PEM()
	if err != nil {
		return nil, err
	}
	if ca != "" && (!roots.AppendCertsFromPEM(bundle) || strings.Contains(ca, "PRIVATE KEY")) {
		return nil, errors.New("--ca-file must hold certificates in PEM format, and no private key")
	}
	return &http.Client{
		Timeout:       requestTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: transport{&http.Transport{Proxy: outbound.ProxyFor, DisableKeepAlives: true,
			TLSClientConfig: &tls.Config{RootCAs: roots}, TLSHandshakeTimeout: requestTimeout}},
	}, nil
}

// A transport requires TLS and limits the size of responses, which the libraries do not.
type transport struct{ next http.RoundTripper }

func (t transport) RoundTrip(r *http.Request) (*http.Response, error) {
	if err := checkURL(r.URL.String()); err != nil {
		return nil, err
	}
	response, err := t.next.RoundTrip(r)
	if err == nil {
		response.Body = http.MaxBytesReader(nil, response.Body, maxResponse)
	}
	return response, err
}

// checkURL accepts HTTPS, and plain HTTP on loopback.
func checkURL(address string) error {
	if u, err := url.Parse(address); err == nil && u.Host != "" {
		loopback := u.Hostname() == "localhost" || net.ParseIP(u.Hostname()).IsLoopback()
		if u.Scheme == "https" || u.Scheme == "http" && loopback {
			return nil
		}
	}
	return fmt.Errorf("%.200q is not an https:// URL", address)
}
