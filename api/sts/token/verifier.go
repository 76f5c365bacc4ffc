package token

import (
	"context"
	"errors"
	"strings"
	"sync"

	"eucad/api/iam/directory"
	"eucad/api/sigv4"
	"eucad/store"
)

// maxCached bounds the opened tokens in memory. A full cache starts again empty.
const maxCached = 4096

// A Verifier opens session tokens. It is safe for concurrent use.
type Verifier struct {
	db        *store.DB
	directory *directory.Directory

	mu     sync.Mutex
	opened map[presented]content
}

type presented struct{ keyID, token string }

// NewVerifier returns a Verifier for the tokens that were issued with db.
func NewVerifier(db *store.DB, d *directory.Directory) *Verifier {
	return &Verifier{db: db, directory: d, opened: map[presented]content{}}
}

// Find implements sigv4.Verifier.Session. A session ends when its user, role or account is deleted.
func (v *Verifier) Find(ctx context.Context, keyID, token string) (sigv4.Credential, error) {
	c, ok := v.open(presented{keyID, token})
	if !ok {
		return sigv4.Credential{}, sigv4.ErrNoKey
	}
	p := c.Principal
	if !v.db.Now().Before(p.Session.Expires) {
		return sigv4.Credential{}, sigv4.ErrExpiredToken
	}
	switch _, err := v.directory.Identity(ctx, keyID, p.Account, p); {
	case errors.Is(err, directory.ErrDeleted):
		return sigv4.Credential{}, sigv4.ErrNoKey
	case err != nil:
		return sigv4.Credential{}, err
	}
	return sigv4.Credential{Secret: c.Secret, AccountID: p.Account, Token: token, Principal: p}, nil
}

func (v *Verifier) open(p presented) (content, bool) {
	v.mu.Lock()
	c, ok := v.opened[p]
	v.mu.Unlock()
	if ok {
		return c, true
	}
	if c, ok = open(v.db, p.keyID, p.token); !ok {
		return c, false
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if len(v.opened) >= maxCached {
		clear(v.opened)
	}
	// The strings are parts of a request, which they would otherwise keep in memory.
	v.opened[presented{strings.Clone(p.keyID), strings.Clone(p.token)}] = c
	return c, true
}
