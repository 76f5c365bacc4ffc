package peer

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"math/big"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	"eucad/store/cloud/authority"
)

const (
	// CertificateLife is how long a host's certificate is good. Half of it is
	// how long a front end may be away before anything is lost.
	CertificateLife = 7 * 24 * time.Hour

	// skew is how far apart the clocks of hosts may be.
	skew = 5 * time.Minute

	caFile  = "ca.pem"
	keyFile = "host.key"
)

// A CA signs certificates. It follows its file, so a replacement needs no restart.
type CA struct {
	path string

	mu   sync.Mutex
	text []byte // of the file, when it was last parsed
	last authority.State
}

// OpenCA returns the hosts' CA kept in dir, and makes it when there is none.
func OpenCA(dir string) (*CA, error) {
	path := filepath.Join(dir, caFile)
	s, err := authority.ReadOrCreate(path)
	if err != nil {
		return nil, err
	}
	return &CA{path: path, last: s}, nil
}

// OpenAPICA returns the API's CA in a state directory, and creates it if there is none.
func OpenAPICA(dir string) (*CA, error) {
	s, err := authority.API.Open(dir)
	if err != nil {
		return nil, err
	}
	return &CA{path: authority.API.Path(dir), last: s}, nil
}

// FixedCA returns a CA that has no file.
func FixedCA(s authority.State) *CA { return &CA{last: s} }

// state returns what the file holds, or held when it was last readable.
func (ca *CA) state() authority.State {
	if ca.path == "" {
		return ca.last
	}
	ca.mu.Lock()
	defer ca.mu.Unlock()
	if text, err := os.ReadFile(ca.path); err == nil && !bytes.Equal(text, ca.text) {
		if s, err := authority.Parse(text); err == nil && s.Supersedes(ca.last) {
			ca.last = s
		}
		ca.text = text
	}
	return ca.last
}

// Fingerprint returns the SHA-256 of the CA's certificate.
func (ca *CA) Fingerprint() [sha256.Size]byte { return sha256.Sum256(ca.state().Cert.Raw) }

// Fresh reports whether a certificate of Server is from the current CA, and in the first half of its life. One that
// was issued while the clock was ahead is not.
func (ca *CA) Fresh(c *tls.Certificate) bool {
	if c == nil {
		return false
	}
	age := time.Since(c.Leaf.NotBefore)
	return age >= 0 && age < time.Until(c.Leaf.NotAfter) && bytes.Equal(c.Leaf.RawIssuer, ca.state().Cert.RawSubject)
}

// certify returns a certificate (DER) for the key that signed csr (DER), for id.
// Nothing else of csr is looked at.
func certify(ca authority.Signer, csr []byte, id Identity, generation uint64, lifetime time.Duration) ([]byte, error) {
	pub, err := checkCSR(csr)
	if err != nil {
		return nil, err
	}
	if err := id.Check(); err != nil {
		return nil, err
	}
	uri, err := url.Parse(id.String())
	if err != nil {
		return nil, err
	}
	now := time.Now()
	t := &x509.Certificate{
		SerialNumber: newSerial(),
		Subject:      pkix.Name{CommonName: id.Name},
		URIs:         []*url.URL{uri},
		NotBefore:    now.Add(-skew),
		NotAfter:     now.Add(lifetime),
		KeyUsage:     x509.KeyUsageDigitalSignature,
		ExtKeyUsage:  []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	if generation != 0 {
		t.Subject.SerialNumber = strconv.FormatUint(generation, 10)
	}
	return x509.CreateCertificate(rand.Reader, t, ca.Cert, pub, ca.Key)
}

// PEM returns the certificates that clients are to trust.
func (ca *CA) PEM() []byte { return authority.PEM(ca.state().Trusted()...) }

// Server returns a certificate with a new key for a server that is called by the
// names, which may be addresses. It states no Identity: its owner is no host.
func (ca *CA) Server(names []string, lifetime time.Duration) (*tls.Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	now := time.Now()
	t := &x509.Certificate{
		SerialNumber: newSerial(),
		Subject:      pkix.Name{CommonName: "eucad API"},
		NotBefore:    now.Add(-skew),
		NotAfter:     now.Add(lifetime),
		KeyUsage:     x509.KeyUsageDigitalSignature,
		ExtKeyUsage:  []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	for _, name := range names {
		if ip := net.ParseIP(name); ip != nil {
			t.IPAddresses = append(t.IPAddresses, ip)
		} else {
			t.DNSNames = append(t.DNSNames, name)
		}
	}
	signer := ca.state()
	der, err := x509.CreateCertificate(rand.Reader, t, signer.Cert, key.Public(), signer.Key)
	if err != nil {
		return nil, err
	}
	leaf, err := x509.ParseCertificate(der)
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}, err
}

// checkCSR returns the key of a request whose sender has it.
func checkCSR(csr []byte) (*ecdsa.PublicKey, error) {
	r, err := x509.ParseCertificateRequest(csr)
	if err != nil {
		return nil, fmt.Errorf("certificate request: %w", err)
	}
	if err := r.CheckSignature(); err != nil {
		return nil, fmt.Errorf("certificate request: %w", err)
	}
	pub, ok := r.PublicKey.(*ecdsa.PublicKey)
	if !ok || pub.Curve != elliptic.P256() {
		return nil, errors.New("certificate request: the key is not ECDSA P-256")
	}
	return pub, nil
}

func newCSR(key *ecdsa.PrivateKey) ([]byte, error) {
	return x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{}, key)
}

// verify returns whom a host's certificate states, when ca signed it and it is
// good at the time now for the usage.
func verify(leaf, ca *x509.Certificate, now time.Time, usage x509.ExtKeyUsage) (Identity, error) {
	roots := x509.NewCertPool()
	roots.AddCert(ca)
	_, err := leaf.Verify(x509.VerifyOptions{Roots: roots, CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{usage}})
	if err != nil {
		return Identity{}, err
	}
	return identityOf(leaf)
}

// identityOf returns whom the certificate states.
func identityOf(leaf *x509.Certificate) (Identity, error) {
	if len(leaf.URIs) != 1 {
		return Identity{}, fmt.Errorf("the certificate states %d identities", len(leaf.URIs))
	}
	return ParseIdentity(leaf.URIs[0].String())
}

// Serial returns a certificate's serial number as deny lists have it.
func Serial(c *x509.Certificate) string { return c.SerialNumber.Text(16) }

// keyHash names a public key.
func keyHash(pub *ecdsa.PublicKey) (string, error) {
	b, err := x509.MarshalPKIXPublicKey(pub)
	if err != nil {
		return "", err
	}
	h := sha256.Sum256(b)
	return hex.EncodeToString(h[:]), nil
}

// newSerial returns 127 random bits: positive, as RFC 5280 wants.
func newSerial() *big.Int {
	b := make([]byte, 16)
	rand.Read(b)
	b[0] &= 0x7f
	return new(big.Int).SetBytes(b)
}

// openKey returns the key in the file, and makes it when there is none.
func openKey(path string) (*ecdsa.PrivateKey, error) {
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		if err != nil {
			return nil, err
		}
		if b, err = makeSecret(path, encodeKey(key)); err != nil {
			return nil, err
		}
	} else if err != nil {
		return nil, err
	}
	key, _, err := decodeKey(b)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return key, nil
}

func encodeKey(key *ecdsa.PrivateKey) []byte {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		panic(err) // a P-256 key always has this form
	}
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})
}

func decodeKey(b []byte) (key *ecdsa.PrivateKey, rest []byte, err error) {
	p, rest := pem.Decode(b)
	if p == nil || p.Type != "PRIVATE KEY" {
		return nil, nil, errors.New("no private key")
	}
	k, err := x509.ParsePKCS8PrivateKey(p.Bytes)
	if err != nil {
		return nil, nil, err
	}
	key, ok := k.(*ecdsa.PrivateKey)
	if !ok {
		return nil, nil, errors.New("the key is not ECDSA")
	}
	return key, rest, nil
}
