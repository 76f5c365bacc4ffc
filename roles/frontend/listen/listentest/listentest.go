// Package listentest is the TLS client of tests that check the front end's certificates.
package listentest

import (
	"crypto/tls"
	"crypto/x509"
	"os"
	"testing"
)

// Shake shakes hands with a server of that config on loopback.
func Shake(t *testing.T, server *tls.Config, name string, roots *x509.CertPool) (*x509.Certificate, error) {
	t.Helper()
	l, err := tls.Listen("tcp", "127.0.0.1:0", server)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		if c, err := l.Accept(); err == nil {
			c.(*tls.Conn).Handshake()
			c.Close()
		}
	}()
	c, err := tls.Dial("tcp", l.Addr().String(), &tls.Config{ServerName: name, RootCAs: roots})
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return c.ConnectionState().PeerCertificates[0], nil
}

// Pool returns the certificates of a file.
func Pool(t *testing.T, file string) *x509.CertPool {
	t.Helper()
	b, err := os.ReadFile(file)
	roots := x509.NewCertPool()
	if err != nil || !roots.AppendCertsFromPEM(b) {
		t.Fatalf("%s has no certificate: %v", file, err)
	}
	return roots
}
