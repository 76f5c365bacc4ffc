// Package session starts the console's sessions, and finds that of a request.
package session

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"time"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/iam/directory"
	"eucad/api/sts/token"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/console"
	"eucad/store/iam"
)

const (
	cookieName = "eucad-session"
	lifetime   = 12 * time.Hour // as in AWS's console
)

// A Manager keeps the sessions.
type Manager struct {
	DB        *store.DB
	Directory *directory.Directory
	Region    string
}

func hash(token string) string {
	sum := sha256.Sum256([]byte(token))
	return hex.EncodeToString(sum[:])
}

// Start stores a session for whom s names, and returns its cookie.
func (m *Manager) Start(ctx context.Context, s console.Session) (*http.Cookie, error) {
	secret := rand.Text()
	s.ID, s.Created = hash(secret), m.DB.Now()
	s.Expires = s.Created.Add(lifetime)
	err := m.DB.Write(ctx, func(tx store.Tx) error { return console.Sessions.Add(ctx, tx, s) })
	return &http.Cookie{Name: cookieName, Value: secret, Path: "/", HttpOnly: true, SameSite: http.SameSiteLaxMode}, err
}

// Authenticate returns the session of a request; see page.Mux.
func (m *Manager) Authenticate(r *http.Request) (*page.Session, error) {
	cookie, err := r.Cookie(cookieName)
	if err != nil {
		return nil, page.ErrNoSession
	}
	ctx, found := r.Context(), &page.Session{ID: hash(cookie.Value)}
	err = m.DB.Read(ctx, func(rx store.Rx) error {
		s, ok, err := console.Sessions.Find(ctx, rx, found.ID)
		if !ok || !m.DB.Now().Before(s.Expires) {
			return cmp.Or(err, page.ErrNoSession)
		}
		account, ok, err := store.Accounts.Find(ctx, rx, s.AccountID)
		if !ok {
			return cmp.Or(err, page.ErrNoSession)
		}
		p := &cloud.Principal{Type: cloud.RootUser, Account: account.ID,
			Session: &cloud.Session{Issued: s.Created, Expires: s.Expires, MFA: s.MFA, Console: true}}
		if s.UserID != "" {
			user, ok, err := iam.Entities.Find(ctx, rx, s.UserID)
			if !ok {
				return cmp.Or(err, page.ErrNoSession)
			}
			p.Type, p.ID, p.ARN, p.Name = cloud.IAMUser, user.ID, user.ARN(), user.Name
		}
		found.Viewer = ui.Viewer{User: cmp.Or(p.Name, "root"), Account: account.ID, AccountName: account.Name,
			Region: m.Region, Operator: s.Operator}
		if found.Identity, err = m.Directory.Load(ctx, rx, account.ID, p); err != nil {
			return err
		}
		found.Credentials, err = token.Issue(m.DB, p, 0)
		return err
	})
	return found, err
}
