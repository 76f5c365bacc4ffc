// Package authority stores the keys of a cloud's certificate authorities (CAs), and replaces them.
//
// A replacement has two steps, Begin and Finish, and both CAs are valid in between. The API's clients must be given
// the new certificate by hand, so there the old CA signs until Finish. Hosts need no help: the old CA signs the new
// one's certificate, so a host that trusts any earlier CA can follow that lineage to the current one, which signs from
// Begin on.
//
// All of a CA's state is one PEM file, so that no crash tears it. It remembers the former certificates, which orders
// any two copies: neither a restore nor a stale front end brings a replaced key back.
package authority

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"time"
)

const (
	lifetime = 30 * 365 * 24 * time.Hour
	backdate = 24 * time.Hour // for clients whose clocks are behind
)

// The types of PEM blocks.
const (
	keyBlock      = "PRIVATE KEY"
	certBlock     = "CERTIFICATE"
	retiredBlock  = "RETIRED CERTIFICATE"
	outgoingBlock = "OUTGOING CERTIFICATE"
)

// A Signer is a CA's certificate and key.
type Signer struct {
	Cert *x509.Certificate
	Key  *ecdsa.PrivateKey
}

// A State is a CA with its predecessors and its successor.
type State struct {
	Signer
	Former  []*x509.Certificate // oldest first
	Overlap bool                // the last of Former is still trusted
	Next    *Signer             // is trusted, and does not sign yet
}

// newSigner creates a CA. Without a parent it signs its own certificate.
func newSigner(parent *Signer, changes ...func(*x509.Certificate)) (Signer, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return Signer{}, err
	}
	now := time.Now()
	template := &x509.Certificate{
		Subject:   pkix.Name{CommonName: "eucad CA " + rand.Text()[:8]}, // browsers list CAs by name
		NotBefore: now.Add(-backdate), NotAfter: now.Add(lifetime),
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign,
	}
	for _, change := range changes {
		change(template)
	}
	if parent == nil {
		parent = &Signer{template, key}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent.Cert, key.Public(), parent.Key)
	if err != nil {
		return Signer{}, err
	}
	cert, err := x509.ParseCertificate(der)
	return Signer{cert, key}, err
}

// Replacing reports whether s is between Begin and Finish.
func (s State) Replacing() bool { return s.Overlap || s.Next != nil }

// Begin returns s, which must not be Replacing, with a new CA.
func (s State) Begin(k Kind) (State, error) {
	if k == Guests {
		next, err := NewGuests()
		s.Next = &next.Signer
		return s, err
	}
	if k == API {
		next, err := newSigner(nil)
		s.Next = &next
		return s, err
	}
	next, err := newSigner(&s.Signer)
	return State{Signer: next, Former: s.Lineage(), Overlap: true}, err
}

// Finish returns s with only the new CA in use.
func (s State) Finish() State {
	if s.Next != nil {
		return State{Signer: *s.Next, Former: append(slices.Clone(s.Former), s.Cert)}
	}
	return State{Signer: s.Signer, Former: s.Former}
}

// Lineage returns the certificates of all generations, oldest first.
func (s State) Lineage() []*x509.Certificate {
	all := append(slices.Clone(s.Former), s.Cert)
	if s.Next != nil {
		all = append(all, s.Next.Cert)
	}
	return all
}

// Trusted returns the one or two certificates that are valid, oldest first.
func (s State) Trusted() []*x509.Certificate {
	all := s.Lineage()
	if s.Replacing() {
		return all[len(all)-2:]
	}
	return all[len(all)-1:]
}

// Supersedes reports whether s is a later state of the same CA than old.
func (s State) Supersedes(old State) bool {
	ours, theirs := s.Lineage(), old.Lineage()
	return len(ours) >= len(theirs) && slices.EqualFunc(ours[:len(theirs)], theirs, (*x509.Certificate).Equal) &&
		(len(ours) > len(theirs) || old.Replacing() && !s.Replacing())
}

// Fingerprint returns the SHA-256 of a certificate in hex.
func Fingerprint(c *x509.Certificate) string { return fmt.Sprintf("%x", sha256.Sum256(c.Raw)) }

// PEM encodes certificates.
func PEM(certs ...*x509.Certificate) (out []byte) {
	for _, c := range certs {
		out = appendBlock(out, certBlock, c.Raw)
	}
	return out
}

func appendBlock(b []byte, kind string, der []byte) []byte {
	return append(b, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})...)
}

// Secret encodes s with its private keys. A CA that was never replaced has the format that all releases read.
func (s State) Secret() (out []byte) {
	for _, signer := range []*Signer{&s.Signer, s.Next} {
		if signer != nil {
			der, _ := x509.MarshalPKCS8PrivateKey(signer.Key) // it was generated or parsed as such a key
			out = appendBlock(appendBlock(out, keyBlock, der), certBlock, signer.Cert.Raw)
		}
	}
	for n, c := range s.Former {
		kind := retiredBlock
		if s.Overlap && n == len(s.Former)-1 {
			kind = outgoingBlock
		}
		out = appendBlock(out, kind, c.Raw)
	}
	return out
}

// Parse is the reverse of Secret.
func Parse(b []byte) (s State, err error) {
	if s.Signer, b, err = parseSigner(b); err != nil {
		return s, err
	}
	if hasKey(b) {
		s.Next = new(Signer)
		if *s.Next, b, err = parseSigner(b); err != nil {
			return s, err
		}
	}
	for block, rest := pem.Decode(b); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != retiredBlock && block.Type != outgoingBlock {
			continue
		}
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return s, err
		}
		s.Former, s.Overlap = append(s.Former, cert), block.Type == outgoingBlock
	}
	return s, nil
}

func hasKey(b []byte) bool { return bytes.Contains(b, []byte(keyBlock)) }

func parseSigner(b []byte) (s Signer, rest []byte, err error) {
	key, rest := pem.Decode(b)
	cert, rest := pem.Decode(rest)
	if key == nil || key.Type != keyBlock || cert == nil || cert.Type != certBlock {
		return s, nil, errors.New("expected a private key and its certificate")
	}
	parsed, err := x509.ParsePKCS8PrivateKey(key.Bytes)
	if err != nil {
		return s, nil, err
	}
	if s.Cert, err = x509.ParseCertificate(cert.Bytes); err != nil {
		return s, nil, err
	}
	if s.Key, _ = parsed.(*ecdsa.PrivateKey); s.Key == nil || !s.Key.PublicKey.Equal(s.Cert.PublicKey) {
		return s, nil, errors.New("the key is not the ECDSA key of the certificate")
	}
	return s, rest, nil
}
