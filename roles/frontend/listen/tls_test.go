package listen

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/letsencrypt/pebble/v2/ca"
	"github.com/letsencrypt/pebble/v2/db"
	"github.com/letsencrypt/pebble/v2/va"
	"github.com/letsencrypt/pebble/v2/wfe"
	"github.com/miekg/dns"

	"eucad/roles/config"
	"eucad/roles/frontend/listen/listentest"
	"eucad/roles/peer"
	"eucad/store/backup"
	"eucad/store/base/trouble"
	"eucad/store/schema"
)

// outside is an address that other hosts reach.
var outside = &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1), Port: 8773}

// secured returns how a front end with these settings speaks TLS at the address.
func secured(t *testing.T, c config.Config, at net.Addr) (_ *tls.Config, bundle string) {
	t.Helper()
	if c.Dir == "" {
		c.Dir = t.TempDir()
	}
	config, bundle, err := (&Sockets{Config: c}).Certificates(at)
	if err != nil {
		t.Fatal(err)
	}
	return config, bundle
}

// Plain HTTP is for what does not leave the host, unless somebody insists.
func TestPlainHTTP(t *testing.T) {
	t.Parallel()
	local := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 8773}
	for _, tt := range []struct {
		name  string
		at    net.Addr
		c     config.API
		plain bool
	}{
		{"loopback", local, config.API{}, true},
		{"loopback, version 6", &net.TCPAddr{IP: net.IPv6loopback, Port: 8773}, config.API{}, true},
		{"outside", outside, config.API{}, false},
		{"everywhere", &net.TCPAddr{IP: net.IPv6unspecified, Port: 8773}, config.API{}, false},
		{"outside, insecure", outside, config.API{InsecureHTTP: true}, true},
	} {
		if got, _ := secured(t, config.Config{API: tt.c}, tt.at); (got == nil) != tt.plain {
			t.Errorf("%s: plain HTTP is %v, want %v", tt.name, got == nil, tt.plain)
		}
	}
}

// An endpoint of before, which no client would reach any more, is not served.
func TestPlainEndpoint(t *testing.T) {
	t.Parallel()
	for _, api := range []config.API{{}, {TLSCert: "cert.pem", TLSKey: "key.pem"}, {ACME: "https://acme.example.com/"}} {
		c := config.Config{Dir: t.TempDir(), API: api}
		c.Endpoint = "http://ec2.example.com:8773/"
		_, _, err := (&Sockets{Config: c}).Certificates(outside)
		if err == nil || !strings.Contains(err.Error(), "https://") {
			t.Errorf("clients are sent to plain HTTP where TLS is spoken: %+v, %v", api, err)
		}
	}
}

// Who has the bundle knows the API, and takes no host of the cloud for it.
func TestOwnCertificate(t *testing.T) {
	t.Parallel()
	c := config.Config{Dir: t.TempDir()}
	c.Endpoint = "https://ec2.example.com:8773/"
	server, bundle := secured(t, c, outside)
	roots := listentest.Pool(t, bundle)
	for _, name := range []string{"127.0.0.1", "localhost", "ec2.example.com"} {
		if _, err := listentest.Shake(t, server, name, roots); err != nil {
			t.Errorf("as %s: %v", name, err)
		}
	}
	if _, err := listentest.Shake(t, server, "s3.amazonaws.com", roots); err == nil {
		t.Error("the API passes for another")
	}
	if _, err := listentest.Shake(t, server, "localhost", x509.NewCertPool()); err == nil {
		t.Error("a client without the bundle trusts the API")
	}
	again, _ := secured(t, c, outside)
	if _, err := listentest.Shake(t, again, "localhost", roots); err != nil {
		t.Errorf("after a restart: %v", err)
	}

	hosts, err := peer.OpenCA(filepath.Join(c.Dir, "ca"))
	if err != nil {
		t.Fatal(err)
	}
	host, err := (&peer.Authority{CA: hosts, Deny: &peer.DenyList{}}).Credentials(t.Context(), "ec2.example.com")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := host.Certificate().Verify(x509.VerifyOptions{Roots: roots}); err == nil {
		t.Error("a host of the cloud passes for the API")
	}
}

// Clients run elsewhere than the front end, whose directory may be named from where it is.
func TestBundleIsFoundElsewhere(t *testing.T) {
	t.Chdir(t.TempDir())
	if _, bundle := secured(t, config.Config{Dir: "."}, outside); !filepath.IsAbs(bundle) {
		t.Errorf("the bundle is %s, which clients look for where they are", bundle)
	}
}

// Clients know the API by the bundle that they have, though it was restored on
// another host.
func TestRestoredCertificate(t *testing.T) {
	t.Parallel()
	c := config.Config{Dir: t.TempDir()}
	_, bundle := secured(t, c, outside)
	db, err := schema.Open(filepath.Join(c.Dir, backup.StoreFile))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	path, err := backup.Make(t.Context(), c.Dir, nil, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	other := config.Config{Dir: t.TempDir()}
	_, err = backup.RestoreFrom(t.Context(), other.Dir, path,
		backup.RestoreOptions{KeyFile: filepath.Join(c.Dir, backup.KeyFile)}, time.Now())
	if err := errors.Join(err, backup.Finish(other.Dir)); err != nil {
		t.Fatal(err)
	}
	server, _ := secured(t, other, outside)
	if _, err := listentest.Shake(t, server, "localhost", listentest.Pool(t, bundle)); err != nil {
		t.Error(err)
	}
}

// A certificate that is replaced is used at once; half of one is not.
func TestReplacedCertificate(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	authority, err := peer.OpenCA(dir)
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority.PEM())
	c := config.API{TLSCert: filepath.Join(dir, "cert.pem"), TLSKey: filepath.Join(dir, "key.pem")}
	day := time.Now()
	write := func(name, kind string, der []byte) {
		t.Helper()
		day = day.Add(time.Hour) // however coarse the clock of files is
		if err := os.WriteFile(name, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(name, day, day); err != nil {
			t.Fatal(err)
		}
	}
	issue := func() (cert, key []byte) {
		t.Helper()
		c, err := authority.Server([]string{"ec2.example.com"}, time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		key, err = x509.MarshalPKCS8PrivateKey(c.PrivateKey)
		if err != nil {
			t.Fatal(err)
		}
		return c.Certificate[0], key
	}
	cert, key := issue()
	write(c.TLSCert, "CERTIFICATE", cert)
	write(c.TLSKey, "PRIVATE KEY", key)
	s := &Sockets{Config: config.Config{API: c}}
	server, _, err := s.Certificates(outside)
	if err != nil {
		t.Fatal(err)
	}
	s.Troubles = new(trouble.List)
	shows := func(when string, want []byte, wrong int) {
		t.Helper()
		got, err := listentest.Shake(t, server, "ec2.example.com", roots)
		if err != nil || string(got.Raw) != string(want) {
			t.Errorf("%s: another certificate, or none: %v", when, err)
		}
		if all := s.Troubles.All(); len(all) != wrong {
			t.Errorf("%s: the operator is told %v", when, all)
		}
	}
	shows("at first", cert, 0)
	next, key := issue()
	write(c.TLSCert, "CERTIFICATE", next)
	shows("between certificate and key", cert, 1)
	shows("and still", cert, 1)
	write(c.TLSKey, "PRIVATE KEY", key)
	shows("after both", next, 0)
	os.Remove(c.TLSKey)
	shows("without a key", next, 1)
}

// An ACME server, which is Let's Encrypt's own for tests, calls the API and finds
// that it is what it says.
func TestACME(t *testing.T) {
	t.Setenv("PEBBLE_VA_NOSLEEP", "1")
	t.Setenv("PEBBLE_WFE_NONCEREJECT", "0")
	names := dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
		a := new(dns.Msg).SetReply(q)
		if q.Question[0].Qtype == dns.TypeA {
			a.Answer = []dns.RR{&dns.A{A: net.IPv4(127, 0, 0, 1),
				Hdr: dns.RR_Header{Name: q.Question[0].Name, Rrtype: dns.TypeA, Class: dns.ClassINET}}}
		}
		w.WriteMsg(a)
	})
	resolver, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go dns.ActivateAndServe(resolver, nil, names)
	defer resolver.Close()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()

	quiet, store := log.New(io.Discard, "", 0), db.NewMemoryStore()
	issuer := ca.New(quiet, store, "", "ecdsa", 0, 1, map[string]ca.Profile{"default": {}})
	checker := va.New(quiet, 0, l.Addr().(*net.TCPAddr).Port, false, resolver.Addr().String(), store)
	front := wfe.New(quiet, store, checker, issuer, []string{"example.com"}, false, false, 0, 0)
	server := httptest.NewTLSServer(front.Handler())
	defer server.Close()
	defer func(was http.RoundTripper) { http.DefaultTransport = was }(http.DefaultTransport)
	http.DefaultTransport = server.Client().Transport // which trusts the server, as a host does by its own roots

	var c config.Config
	c.ACME, c.Endpoint = server.URL+wfe.DirectoryPath, "https://ec2.example.com/"
	how, _ := secured(t, c, l.Addr())
	go http.Serve(tls.NewListener(l, how), http.NotFoundHandler())
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(issuer.GetRootCert(0).PEM())
	for name, want := range map[string]bool{"ec2.example.com": true, "other.example.com": false} {
		conn, err := tls.Dial("tcp", l.Addr().String(), &tls.Config{ServerName: name, RootCAs: roots})
		if err == nil {
			conn.Close()
		}
		if (err == nil) != want {
			t.Errorf("as %s: %v", name, err)
		}
	}
}
