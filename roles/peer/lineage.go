package peer

import (
	"crypto/x509"
	"fmt"
	"net/http"
	"slices"
	"time"

	"eucad/store/cloud/authority"
)

// A lineage is the certificates of the hosts' successive CAs, oldest first. Each is signed by the one before it. Hosts
// send theirs in every handshake, so that a peer that has missed a replacement still recognizes them.
type lineage []*x509.Certificate

// maxLineage bounds the signatures that a peer can make this host check, and so the replacements that it can miss.
const maxLineage = 16

func (is Issued) lineage() (lineage, error) {
	l, err := x509.ParseCertificates(append(slices.Concat(is.FormerCAs...), is.CA...))
	if err != nil || len(l) == 0 {
		return nil, fmt.Errorf("the certificate of the CA is missing or damaged: %v", err)
	}
	return l, nil
}

func (l lineage) newest() *x509.Certificate { return l[len(l)-1] }

func (l lineage) recent() lineage { return l[max(len(l)-maxLineage, 0):] }

func (l lineage) der() (out [][]byte) {
	for _, c := range l {
		out = append(out, c.Raw)
	}
	return out
}

// follow returns the last successor of a trusted CA that l proves, or that CA itself.
func (l lineage) follow(ca *x509.Certificate) *x509.Certificate {
	l = l.recent()
	for _, next := range l[slices.IndexFunc(l, ca.Equal)+1:] {
		if !next.IsCA || next.CheckSignatureFrom(ca) != nil {
			break
		}
		ca = next
	}
	return ca
}

// issuerOf returns the CA that a certificate names as its issuer, or else the newest. It verifies nothing.
func (l lineage) issuerOf(leaf *x509.Certificate) *x509.Certificate {
	for _, ca := range l {
		if slices.Equal(ca.RawSubject, leaf.RawIssuer) {
			return ca
		}
	}
	return l.newest()
}

func (c *Credentials) authorities() lineage {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.cas
}

// FormerCAs returns the certificates of the CAs that were replaced, in DER.
func (c *Credentials) FormerCAs() [][]byte {
	all := c.authorities()
	return all[:len(all)-1].der()
}

// verifyPeer returns the identity in the certificates of a handshake.
func (c *Credentials) verifyPeer(chain []*x509.Certificate, usage x509.ExtKeyUsage) (Identity, error) {
	own := c.authorities()
	if successor := lineage(chain[1:]).follow(own.newest()); !successor.Equal(own.newest()) {
		c.noteSuccessor(own.newest())
		own = lineage{successor}
	}
	id, err := verify(chain[0], own.issuerOf(chain[0]), time.Now(), usage)
	if err == nil {
		_, err = c.checkIssuer(chain[0])
	}
	return id, err
}

// checkIssuer reports whether a verified certificate is from a former CA, and refuses it unless that is still trusted.
func (c *Credentials) checkIssuer(leaf *x509.Certificate) (former bool, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	ca := c.cas.issuerOf(leaf)
	former = ca != c.cas.newest()
	if former && authority.Fingerprint(ca) != c.kept.Welcome.OutgoingCA {
		// With this code, the host keeps the route, over which it then renews.
		err = Errorf(http.StatusUnauthorized, CertificateExpired, "the certificate is from a CA that has been replaced")
	}
	return former, err
}

// noteSuccessor makes Run renew the certificate if it is still from the CA replaced.
func (c *Credentials) noteSuccessor(replaced *x509.Certificate) {
	c.replaced.Store(replaced)
	c.wake.Wake()
}
