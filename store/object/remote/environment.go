package remote

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"strings"

	"eucad/store/base/textfile"
)

// Endpoint returns the URL of the S3 service that AWS's variables select, or "" for Amazon's.
func Endpoint(env func(string) string) string {
	return cmp.Or(env("AWS_ENDPOINT_URL_S3"), env("AWS_ENDPOINT_URL"))
}

// Transport returns a transport to that service. It trusts AWS_CA_BUNDLE in addition to the system's CAs, because an
// operator's shell often has the bundle of the cloud itself.
func Transport(env func(string) string) (*http.Transport, error) {
	t := http.DefaultTransport.(*http.Transport).Clone()
	t.DialContext = (&net.Dialer{Timeout: dialTime}).DialContext
	t.MaxIdleConnsPerHost = 64
	t.DisableCompression = true
	name := env("AWS_CA_BUNDLE")
	if name == "" || strings.HasPrefix(Endpoint(env), "http://") {
		return t, nil
	}
	var bundle []byte
	f, err := textfile.ReadRegular(name)
	if err == nil {
		bundle, err = f.PEM()
	}
	if err != nil {
		return nil, fmt.Errorf("AWS_CA_BUNDLE: %w", err)
	}
	roots, err := x509.SystemCertPool()
	if err != nil {
		return nil, err
	}
	if !roots.AppendCertsFromPEM(bundle) {
		return nil, fmt.Errorf("AWS_CA_BUNDLE: %s has no certificate in PEM format", name)
	}
	t.TLSClientConfig = &tls.Config{RootCAs: roots}
	return t, nil
}
