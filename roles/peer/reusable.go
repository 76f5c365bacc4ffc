package peer

import (
	"context"
	"crypto/x509"
	"net/http"
	"strconv"
	"time"
)

// generationHeader states the cloud.Generation of a node that a head relays for. The head takes it from the node's
// certificate. The node also sends it, because a head of an older release only passes it on.
const generationHeader = "Eucad-Generation"

// A Rejoiner admits the nodes that lose their key at each boot.
type Rejoiner interface {
	// Rejoin gives id to the key, records the use of the reusable token, and revokes the certificates of earlier keys in
	// the Authority's DenyList. It returns LeaseHeld while another key's host may be alive.
	Rejoin(ctx context.Context, token string, id Identity, key string) error
}

// NewReusableToken returns a token for every boot of one node, and the record to store. With a lifetime of 0, it
// does not expire.
func (a *Authority) NewReusableToken(name, zone string, lifetime time.Duration) (Token, TokenRecord, error) {
	if err := (Identity{Node, name, zone}).Check(); err != nil {
		return Token{}, TokenRecord{}, err
	}
	t, r, err := newToken(a.CA, Node, zone, lifetime)
	if r.Node = name; lifetime == 0 {
		r.Expires = time.Time{}
	}
	return t, r, err
}

// generationOf returns that of a certificate, which is 0 if its host never had a reusable token.
func generationOf(c *x509.Certificate) uint64 { return parseGeneration(c.Subject.SerialNumber) }

// parseGeneration returns 0, the earliest, for a missing or malformed number.
func parseGeneration(text string) uint64 {
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0
	}
	return n
}

func setGeneration(h http.Header, generation uint64) {
	if generation != 0 {
		h.Set(generationHeader, strconv.FormatUint(generation, 10))
	}
}
