// Package token seals what STS hands out: session tokens and encoded authorization messages.
//
// A session has no row. Its token holds the principal and the secret, sealed with the store's key,
// so issuing one writes nothing, and sessions survive a restart.
package token

import (
	"crypto/rand"
	"encoding/base32"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"

	"eucad/store"
	"eucad/store/cloud"
)

// maxSize is the size limit of a token in bytes. Every request carries it in a header or a URL.
const maxSize = 4096

const keyPrefix = "ASIA"

// content is what a token holds. Tokens outlive an upgrade, so its JSON must stay readable.
type content struct {
	Secret    string
	Principal *cloud.Principal
	Login     string `json:",omitempty"` // of the Principal's Session, whose JSON lacks it
}

// Issue returns credentials for p, which must have a Session. The token is padded to at least minSize bytes.
func Issue(db *store.DB, p *cloud.Principal, minSize int) (cloud.Credentials, error) {
	keyID, err := newKeyID(p.Account)
	if err != nil {
		return cloud.Credentials{}, err
	}
	var secret [30]byte
	rand.Read(secret[:])
	c := cloud.Credentials{KeyID: keyID, Secret: base64.StdEncoding.EncodeToString(secret[:]), Expires: p.Session.Expires}
	sealed, err := seal(db, label(keyID), content{c.Secret, p, p.Session.Login}, (minSize+3)/4*3)
	if err != nil {
		return cloud.Credentials{}, fmt.Errorf("encode a session: %w", err)
	}
	if c.Token = base64.StdEncoding.EncodeToString(sealed); len(c.Token) > maxSize {
		return cloud.Credentials{}, cloud.Faultf("PackedPolicyTooLarge",
			"The session policies and tags consume %d%% of the allotted space. Use fewer or shorter ones.",
			Utilization(c.Token))
	}
	return c, nil
}

// Utilization returns the size of a token as a percentage of maxSize, rounded up.
func Utilization(token string) int { return (100*len(token) + maxSize - 1) / maxSize }

// open returns the content of a token, if Issue made it for this key.
func open(db *store.DB, keyID, token string) (c content, ok bool) {
	if len(token) > maxSize {
		return c, false
	}
	sealed, err := base64.StdEncoding.Strict().DecodeString(token)
	if ok = err == nil && unseal(db, label(keyID), sealed, &c); ok {
		c.Principal.Session.Login = c.Login
	}
	return c, ok
}

// label ties a token to its key, and keeps other sealed data from passing for one.
func label(keyID string) string { return "session token " + keyID }

// newKeyID returns a key ID of 80 bits: 40 for the account, and 40 random ones. It need not be unique.
func newKeyID(account string) (string, error) {
	n, err := strconv.ParseUint(account, 10, 40)
	if err != nil {
		return "", fmt.Errorf("encode the account in a key ID: %w", err)
	}
	var b [10]byte
	binary.BigEndian.PutUint64(b[:], n<<24)
	rand.Read(b[5:])
	return keyPrefix + base32.StdEncoding.EncodeToString(b[:]), nil
}

// Account returns the account in a temporary key ID, or "" for any other text. It does not prove that the key exists.
func Account(keyID string) string {
	encoded, ok := strings.CutPrefix(keyID, keyPrefix)
	b, err := base32.StdEncoding.DecodeString(encoded)
	if !ok || err != nil || len(b) != 10 {
		return ""
	}
	return fmt.Sprintf("%012d", binary.BigEndian.Uint64(b)>>24)
}
