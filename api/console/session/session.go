// Package session starts and ends the console's sessions, and finds that of a request.
package session

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"eucad/api/console/page"
	"eucad/api/iam/directory"
	"eucad/store"
	"eucad/store/module/console"
	"eucad/store/module/iam"
)

const lifetime = 12 * time.Hour // as in AWS's console

// A Manager keeps the sessions. Set its fields before the first use.
type Manager struct {
	DB        *store.DB
	Directory *directory.Directory
	Region    string

	Secure bool    // browsers reach the console by HTTPS
	Cloud  string  // any text that differs from that of other clouds on this host
	Speed  float64 // of the store's clock, if it is a simulator's

	mu     sync.Mutex
	cached map[string]*entry // by ID
}

func hash(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:])
}

// onClock returns how far the store's clock advances in d.
func (m *Manager) onClock(d time.Duration) time.Duration {
	const maxSpeed = 100_000 // keeps the result within a Duration
	return time.Duration(float64(d) * min(max(m.Speed, 1), maxSpeed))
}

// cookieName differs between clouds, because cookies ignore ports. With the prefix __Host-, browsers
// let no other host name and no plain HTTP page set the cookie.
func (m *Manager) cookieName() string {
	name := "eucad-" + hash("cookie " + m.Cloud)[:8]
	if m.Secure {
		return "__Host-" + name
	}
	return name
}

func (m *Manager) cookie(value string, maxAge int) *http.Cookie {
	return &http.Cookie{Name: m.cookieName(), Value: value, MaxAge: maxAge, Path: "/", HttpOnly: true, Secure: m.Secure,
		SameSite: http.SameSiteLaxMode}
}

// LoginCookie returns a cookie for a login in progress. Like the session's, it must be SameSite=Lax: browsers would
// not send a strict one when an identity provider redirects them to the console.
func (m *Manager) LoginCookie(value string, d time.Duration) *http.Cookie {
	c := m.cookie(value, int(d.Seconds()))
	c.Name += "-login"
	return c
}

// idOf returns the session that a request claims, or "". Of two cookies, one was planted by a page on another
// port, and nothing tells which.
func (m *Manager) idOf(r *http.Request) string {
	if ids := m.idsOf(r); len(ids) == 1 {
		return ids[0]
	}
	return ""
}

// idsOf returns the sessions that a request's cookies name.
func (m *Manager) idsOf(r *http.Request) (ids []string) {
	for _, c := range r.CookiesNamed(m.cookieName()) {
		ids = append(ids, hash(c.Value))
	}
	return ids
}

// Start stores s in place of the request's sessions, and returns it with its cookie. It keeps an expiry that s
// has. The error is page.ErrNoSession if the account, user or credential of s is no longer valid.
func (m *Manager) Start(r *http.Request, s console.Session) (*page.Session, *http.Cookie, error) {
	ctx, secret := r.Context(), rand.Text()
	s.ID, s.Created = hash(secret), m.DB.Now()
	if s.Expires.IsZero() {
		s.Expires = s.Created.Add(m.onClock(lifetime))
	}
	replaced, err := m.existing(ctx, m.idsOf(r))
	if err != nil {
		return nil, nil, fmt.Errorf("start a session: %w", err)
	}
	err = m.DB.Write(ctx, func(tx store.Tx) (err error) {
		if s.Restored, err = tx.RestoredAt(ctx); err != nil {
			return err
		}
		o, err := m.check(ctx, tx.Rx, &s)
		if err != nil {
			return err
		}
		if o.user.Type == iam.Role {
			s.Expires = s.Created.Add(m.onClock(min(o.user.MaxSession, lifetime)))
		}
		if err := remove(ctx, tx, replaced...); err != nil {
			return err
		}
		if err := makeRoom(ctx, tx, &s); err != nil {
			return err
		}
		return console.Sessions.Add(ctx, tx, s)
	})
	if err != nil {
		return nil, nil, fmt.Errorf("start a session: %w", err)
	}
	e, err := m.find(ctx, s.ID)
	if err != nil {
		return nil, nil, err
	}
	return &e.session, m.cookie(secret, int(lifetime.Seconds())), nil
}

// End ends the sessions of all the request's cookies, and returns the cookie that removes the browser's.
func (m *Manager) End(r *http.Request) (*http.Cookie, error) {
	return m.cookie("", -1), m.end(r.Context(), m.idsOf(r)...)
}

// end reads first, so that requests without a session do not occupy the store's writer.
func (m *Manager) end(ctx context.Context, ids ...string) error {
	ids, err := m.existing(ctx, ids)
	if err != nil || len(ids) == 0 {
		return err
	}
	return m.DB.Write(ctx, func(tx store.Tx) error { return remove(ctx, tx, ids...) })
}

// existing returns those of ids that name a stored session.
func (m *Manager) existing(ctx context.Context, ids []string) (found []string, err error) {
	err = m.DB.Read(ctx, func(rx store.Rx) error {
		for _, id := range slices.Compact(slices.Sorted(slices.Values(ids))) {
			_, ok, err := console.Sessions.Find(ctx, rx, id)
			if err != nil {
				return err
			}
			if ok {
				found = append(found, id)
			}
		}
		return nil
	})
	return found, err
}

func remove(ctx context.Context, tx store.Tx, ids ...string) error {
	for _, id := range ids {
		s, ok, err := console.Sessions.Find(ctx, tx, id)
		if ok {
			err = console.Sessions.Delete(ctx, tx, s)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
