package listen

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/crypto/acme"
	"golang.org/x/crypto/acme/autocert"

	"eucad/roles/peer"
	"eucad/store/base/textfile"
	"eucad/store/cloud/authority"
)

// Certificates returns how the API shows who it is: by the site's certificate, by
// one from an ACME server, or by one of its own CA, which nobody trusts who was
// not given bundle. Nil is plain HTTP, for what does not leave the host.
func (s *Sockets) Certificates(at net.Addr) (config *tls.Config, bundle string, err error) {
	local, err := netip.ParseAddrPort(at.String())
	if err != nil {
		return nil, "", err
	}
	own := s.Config.TLSCert == "" && s.Config.ACME == ""
	switch {
	case own && (s.Config.InsecureHTTP || local.Addr().IsLoopback()):
		return nil, "", nil
	case strings.HasPrefix(s.Config.Endpoint, "http:"):
		return nil, "", fmt.Errorf("the API uses TLS at %s: --endpoint %s must begin with https:// "+
			"(--insecure-http disables TLS)", at, s.Config.Endpoint)
	case s.Config.TLSCert != "":
		p := &pair{cert: s.Config.TLSCert, key: s.Config.TLSKey}
		if err := p.load(); err != nil {
			return nil, "", err
		}
		get := func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			c, err := p.get()
			s.noteCertificate(err, "fix the certificate and key files; until then the previous certificate is used")
			return c, nil
		}
		return &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: get}, "", nil
	case s.Config.ACME != "":
		u, err := url.Parse(s.Config.Endpoint)
		if err != nil || u.Scheme != "https" {
			return nil, "", errors.New(
				"--acme needs an https --endpoint with the certificate's host name, such as https://ec2.example.com/")
		}
		m := autocert.Manager{Prompt: autocert.AcceptTOS, Cache: autocert.DirCache(filepath.Join(s.Config.Dir, "acme")),
			HostPolicy: autocert.HostWhitelist(append(s.consoleNames(), u.Hostname())...),
			Client:     &acme.Client{DirectoryURL: s.Config.ACME}}
		if s.opt.ACME != nil {
			m.Cache = s.opt.ACME
		}
		get := func(h *tls.ClientHelloInfo) (*tls.Certificate, error) {
			c, err := m.GetCertificate(h)
			if h.ServerName == u.Hostname() && !slices.Contains(h.SupportedProtos, acme.ALPNProto) { // else it is no client's
				s.noteCertificate(err, "check that "+s.Config.ACME+" is reachable and can reach "+u.Hostname()+" on port 443")
			}
			return c, err
		}
		return &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: get,
			NextProtos: []string{"http/1.1", acme.ALPNProto}}, "", nil
	}
	return s.ownCertificates()
}

// noteCertificate keeps what is wrong with the API's certificate, if anything is.
func (s *Sockets) noteCertificate(err error, fix string) {
	if s.Troubles != nil { // else it does not serve yet
		s.Troubles.Note("the API's certificate", err, fix)
	}
}

// ownCertificates has the API known by a CA of its own, which is in bundle.
func (s *Sockets) ownCertificates() (config *tls.Config, bundle string, err error) {
	own := &ownCertificates{names: []string{"localhost"}}
	if name, err := os.Hostname(); err == nil {
		own.names = append(own.names, name)
	}
	if u, err := url.Parse(s.Config.Endpoint); err == nil && u.Hostname() != "" {
		own.names = append(own.names, u.Hostname())
	}
	for _, name := range own.names { // BUCKET.HOST, S3 Control's ACCOUNT.HOST, websites and function URLs
		if net.ParseIP(name) == nil {
			own.names = append(own.names, "*."+name, "*.s3-website."+name, "*.lambda-url."+name)
		}
	}
	own.names = append(own.names, "*.s3-control.internal") // eucad credentials uses it if the endpoint is an IP address
	own.names = append(own.names, s.consoleNames()...)
	// Not the CA of the cloud's hosts: clients that trust it would take a host of
	// that name for the API.
	if own.ca, err = peer.OpenAPICA(s.Config.Dir); err != nil {
		return nil, "", err
	}
	bundle, err = filepath.Abs(filepath.Join(s.Config.Dir, authority.BundleFile)) // clients run elsewhere
	return &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: own.get}, bundle, err
}

// A pair is a certificate and its key in files, which may change at any time.
type pair struct {
	cert, key string

	mu      sync.Mutex
	changed [2]time.Time // when the files did that were last read
	err     error        // of reading them
	now     *tls.Certificate
}

// get returns what is in the files. Until both belong together again it is what
// was, and an error says so.
func (p *pair) get() (*tls.Certificate, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	err := p.load()
	return p.now, err
}

// load reads the files if they are others than before.
func (p *pair) load() error {
	var changed [2]time.Time
	for i, name := range []string{p.cert, p.key} {
		info, err := os.Stat(name)
		if err != nil {
			return fmt.Errorf("the API's certificate: %w", err)
		}
		changed[i] = info.ModTime()
	}
	if changed == p.changed {
		return p.err
	}
	p.changed, p.err = changed, nil
	c, err := LoadKeyPair(p.cert, p.key)
	if err != nil {
		p.err = fmt.Errorf("the API's certificate in %s and %s: %w", p.cert, p.key, err)
		return p.err
	}
	p.now = &c
	return nil
}

// LoadKeyPair is tls.LoadX509KeyPair with messages that name the mistake.
func LoadKeyPair(certFile, keyFile string) (tls.Certificate, error) {
	var text [2][]byte
	for i, path := range []string{certFile, keyFile} {
		f, err := textfile.ReadRegular(path)
		switch {
		case errors.Is(err, fs.ErrPermission):
			return tls.Certificate{}, err
		case err != nil || !strings.Contains(f.Text, "-----BEGIN "):
			return tls.Certificate{}, fmt.Errorf("%w; convert DER and PKCS #12 files to PEM with openssl",
				cmp.Or(err, fmt.Errorf("%s is not in PEM format", path)))
		case i == 1 && (strings.Contains(f.Text, "ENCRYPTED PRIVATE KEY") || strings.Contains(f.Text, "4,ENCRYPTED")):
			return tls.Certificate{}, fmt.Errorf("%s has a passphrase; remove it with openssl pkey", path)
		}
		if text[i], err = f.PEM(); err != nil {
			return tls.Certificate{}, err
		}
	}
	return tls.X509KeyPair(text[0], text[1])
}

// OwnLife is that of the API's certificates by its own CA.
const OwnLife = 90 * 24 * time.Hour

const maxOwn = 64 // certificates that are kept; a host has few addresses

// ownCertificates are by the API's own CA: one for each address of this host at
// which it is called, whichever it has by then.
type ownCertificates struct {
	ca    *peer.CA
	names []string

	mu   sync.Mutex
	made map[netip.Addr]*tls.Certificate
}

func (o *ownCertificates) get(h *tls.ClientHelloInfo) (*tls.Certificate, error) {
	at, err := netip.ParseAddrPort(h.Conn.LocalAddr().String())
	if err != nil {
		return nil, err
	}
	addr := at.Addr().Unmap().WithZone("")
	o.mu.Lock()
	defer o.mu.Unlock()
	if c := o.made[addr]; o.ca.Fresh(c) {
		return c, nil
	}
	c, err := o.ca.Server(append(slices.Clone(o.names), addr.String()), OwnLife)
	if err != nil {
		return nil, err
	}
	if o.made == nil || len(o.made) >= maxOwn {
		o.made = map[netip.Addr]*tls.Certificate{}
	}
	o.made[addr] = c
	return c, nil
}
