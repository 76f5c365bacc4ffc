package session

import (
	"context"
	"errors"

	"eucad/api/console/page"
	"eucad/api/sts/token"
	"eucad/store/cloud"
)

// Credentials returns new credentials with which a session's user can call the APIs directly, and their principal.
// They end when the session does.
//
// The session's own credentials must not leave eucad: their calls are throttled and audited as the console's, and
// only the console knows when they have ended.
func (m *Manager) Credentials(s *page.Session) (cloud.Credentials, *cloud.Principal, error) {
	p := *s.Identity.Principal
	p.Session = new(*p.Session) // it keeps Issued, so a policy that revokes older sessions applies to both
	p.Session.Console = false
	c, err := token.IssueForLogin(m.DB, &p, s.ID)
	return c, &p, err
}

// Lasts reports whether the session with an ID has not ended. It reads the store only after a relevant change.
func (m *Manager) Lasts(ctx context.Context, id string) (bool, error) {
	_, err := m.find(ctx, id)
	if errors.Is(err, page.ErrNoSession) {
		return false, nil
	}
	return err == nil, err
}
