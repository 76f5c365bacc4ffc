package session

import (
	"context"
	"errors"

	"eucad/api/console/page"
	"eucad/api/sts/token"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/console"
)

// Credentials returns new credentials with which a session's user can call the APIs directly, and their principal.
// They end when the session does.
//
// The session's own credentials must not leave eucad: their calls are throttled and audited as the console's, and
// only the console knows when they have ended.
func (m *Manager) Credentials(s *page.Session) (cloud.Credentials, *cloud.Principal, error) {
	p := *s.Identity.Principal
	p.Session = new(*p.Session) // it keeps Issued, so a policy that revokes older sessions applies to both
	p.Session.Console, p.Session.Login = false, s.ID
	c, err := token.Issue(m.DB, &p, 0)
	return c, &p, err
}

// Lasts implements directory.Logins. It reads the store only after a relevant change.
func (m *Manager) Lasts(ctx context.Context, id string) (bool, error) {
	_, err := m.find(ctx, id)
	return lasts(err)
}

// LastsIn implements directory.Logins.
func (m *Manager) LastsIn(ctx context.Context, rx store.Rx, id string) (bool, error) {
	s, ok, err := console.Sessions.Find(ctx, rx, id)
	if !ok {
		return false, err
	}
	_, err = m.check(ctx, rx, &s)
	return lasts(err)
}

func lasts(err error) (bool, error) {
	if errors.Is(err, page.ErrNoSession) {
		return false, nil
	}
	return err == nil, err
}
