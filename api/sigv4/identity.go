package sigv4

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"eucad/store/cloud"
)

// A Credential is a secret and whose it is.
type Credential struct {
	Secret    string
	AccountID string
	Token     string // session token that must come with the key; "" for a permanent key

	Principal *cloud.Principal // nil for a root key

	AliasOf string // the access key for which this one stands, if any
}

// identity returns who has signed with the key.
func (c Credential) identity(keyID string) Identity {
	return Identity{AccessKeyID: cmp.Or(c.AliasOf, keyID), AccountID: c.AccountID, Principal: c.Principal}
}

// ErrExpiredToken is what Verifier.Session returns for temporary credentials that have expired.
var ErrExpiredToken = errors.New("the session token has expired")

// ErrNoKey is what Verifier.Key returns for an access key that does not exist
// or is not active.
var ErrNoKey = errors.New("no such access key")

// An Identity is who signed a request.
type Identity struct {
	AccessKeyID string
	AccountID   string
	Principal   *cloud.Principal // nil for a root key
}

// A Reason is why a request was refused. Each API has its own code for it.
type Reason int

// The reasons.
const (
	Missing      Reason = iota // not signed at all
	Incomplete                 // a part of the signature is missing or malformed
	UnknownKey                 // no such access key
	BadSignature               // signed with another secret, or changed on the way
	Expired                    // too old, or too far in the future
	Unsigned                   // a header that counts is not signed
	WrongBody                  // the body is not what was signed
	ExpiredToken               // the temporary credentials have expired
	WrongScope                 // Verifier.Scope refuses the region
)

// An Error tells why a request was refused. Detail may be shown to the caller.
type Error struct {
	Reason Reason
	Detail string
	Fields []any // pairs of name and value, for S3's error document
}

func (e *Error) Error() string { return e.Detail }

func refuse(r Reason, format string, args ...any) error {
	return &Error{Reason: r, Detail: fmt.Sprintf(format, args...)}
}

// expired refuses a presigned request outside the time in which it is valid.
func expired(detail string, end, now time.Time) error {
	at := now.UTC().Format(time.RFC3339)
	return &Error{Expired, detail + "; the server time is " + at + ".",
		[]any{"Expires", end.UTC().Format(time.RFC3339), "ServerTime", at}}
}
