// Package session starts and ends the console's sessions, and finds that of a request.
package session

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"sync"
	"time"

	"eucad/api/console/page"
	"eucad/api/iam/directory"
	"eucad/store"
	"eucad/store/console"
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

// lifetime returns how far the store's clock advances while a session lasts.
func (m *Manager) lifetime() time.Duration {
	const maxSpeed = 100_000 // keeps the result within a Duration
	return time.Duration(float64(lifetime) * min(max(m.Speed, 1), maxSpeed))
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

// idOf returns the session that a request claims, or "". Of two cookies, one was planted by a page on another
// port, and nothing tells which.
func (m *Manager) idOf(r *http.Request) string {
	cookies := r.CookiesNamed(m.cookieName())
	if len(cookies) != 1 {
		return ""
	}
	return hash(cookies[0].Value)
}

// Start stores s in place of the request's session, and returns it with its cookie. It keeps an expiry that s
// has. The error is page.ErrNoSession if the account, user or credential of s is no longer valid.
func (m *Manager) Start(r *http.Request, s console.Session) (*page.Session, *http.Cookie, error) {
	ctx, secret := r.Context(), rand.Text()
	s.ID, s.Created = hash(secret), m.DB.Now()
	if s.Expires.IsZero() {
		s.Expires = s.Created.Add(m.lifetime())
	}
	err := m.DB.Write(ctx, func(tx store.Tx) (err error) {
		if s.Restored, err = tx.RestoredAt(ctx); err != nil {
			return err
		}
		if _, err := m.check(ctx, tx.Rx, &s); err != nil {
			return err
		}
		if err := remove(ctx, tx, m.idOf(r)); err != nil {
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

// End ends the request's session, if it has one, and returns the cookie that removes the browser's.
func (m *Manager) End(r *http.Request) (*http.Cookie, error) {
	return m.cookie("", -1), m.end(r.Context(), m.idOf(r))
}

// end reads first, so that requests without a session do not occupy the store's writer.
func (m *Manager) end(ctx context.Context, id string) error {
	var exists bool
	err := m.DB.Read(ctx, func(rx store.Rx) (err error) {
		_, exists, err = console.Sessions.Find(ctx, rx, id)
		return err
	})
	if !exists {
		return err
	}
	return m.DB.Write(ctx, func(tx store.Tx) error { return remove(ctx, tx, id) })
}

func remove(ctx context.Context, tx store.Tx, id string) error {
	s, ok, err := console.Sessions.Find(ctx, tx, id)
	if !ok {
		return err
	}
	return console.Sessions.Delete(ctx, tx, s)
}
