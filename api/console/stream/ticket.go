package stream

import (
	"crypto/rand"
	"crypto/sha256"
	"maps"
	"sync"
	"time"

	"eucad/api/connect"
)

const (
	ticketLifetime = 30 * time.Second
	maxTickets     = 64 // unused ones of one account
)

// A scope is what a ticket is bound to.
type scope struct{ account, session, instance, port string }

type ticket struct {
	scope   scope
	grant   *connect.Grant
	expires time.Time
}

// tickets holds those that have been issued and not used, by the hash of their secret. The zero value is empty.
type tickets struct {
	mu     sync.Mutex
	unused map[[sha256.Size]byte]ticket
}

// issue returns the secret of a new ticket, or false if the account has too many.
func (ts *tickets) issue(s scope, g *connect.Grant, now time.Time) (secret string, ok bool) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	maps.DeleteFunc(ts.unused, func(_ [sha256.Size]byte, t ticket) bool { return !now.Before(t.expires) })
	held := 0
	for _, t := range ts.unused {
		if t.scope.account == s.account {
			held++
		}
	}
	if held >= maxTickets {
		return "", false
	}
	if ts.unused == nil {
		ts.unused = map[[sha256.Size]byte]ticket{}
	}
	secret = rand.Text()
	ts.unused[sha256.Sum256([]byte(secret))] = ticket{s, g, now.Add(ticketLifetime)}
	return secret, true
}

// use returns a ticket's Grant, or nil if it is not valid for s. Any attempt uses the ticket up.
func (ts *tickets) use(secret []byte, s scope, now time.Time) *connect.Grant {
	hash := sha256.Sum256(secret)
	ts.mu.Lock()
	defer ts.mu.Unlock()
	t := ts.unused[hash]
	delete(ts.unused, hash)
	if t.scope != s || !now.Before(t.expires) {
		return nil
	}
	return t.grant
}
