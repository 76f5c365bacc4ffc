package session

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/sts/token"
	"eucad/net/guard"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/console"
	"eucad/store/module/iam"
)

// maxCached bounds the sessions in memory. A full cache starts again empty.
const maxCached = 4096

// An entry is a session as of a revision. It is read-only.
type entry struct {
	stored   console.Session
	session  page.Session
	revision uint64
}

// revision returns a number that grows whenever one of the tables is written.
func (m *Manager) revision(tables ...store.Kind) (sum uint64) {
	for _, kind := range tables {
		sum += m.DB.RevOf(kind)
	}
	return sum
}

// Authenticate returns the session of a request; see page.Mux. It reads the store only after a relevant change.
func (m *Manager) Authenticate(r *http.Request) (*page.Session, error) {
	e, err := m.find(r.Context(), m.idOf(r))
	if err != nil {
		return nil, err
	}
	guard.Trust(r.Context())
	return &e.session, nil
}

// Stored returns the row of a request's session.
func (m *Manager) Stored(r *http.Request) (console.Session, error) {
	e, err := m.find(r.Context(), m.idOf(r))
	if err != nil {
		return console.Session{}, err
	}
	return e.stored, nil
}

// Provisional returns a session that no browser has, for API calls during a login.
func (m *Manager) Provisional(ctx context.Context, s console.Session) (*page.Session, error) {
	s.Created = m.DB.Now()
	s.Expires = s.Created.Add(m.onClock(lifetime))
	var e *entry
	err := m.DB.Read(ctx, func(rx store.Rx) (err error) {
		if s.Restored, err = rx.RestoredAt(ctx); err == nil {
			e, err = m.load(ctx, rx, s, nil)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return &e.session, nil
}

func (m *Manager) find(ctx context.Context, id string) (*entry, error) {
	if id == "" {
		return nil, page.ErrNoSession
	}
	revision := m.revision(console.Sessions.Kind, store.Accounts.Kind, store.AccessKeys.Kind, iam.LoginProfiles.Kind,
		iam.Entities.Kind, iam.Policies.Kind, iam.AccountPolicies.Kind, console.Rules.Kind, console.Providers.Kind)
	m.mu.Lock()
	e := m.cached[id]
	m.mu.Unlock()
	if e != nil && e.revision == revision && !m.expired(&e.stored) {
		return e, nil
	}
	var exists bool
	err := m.DB.Read(ctx, func(rx store.Rx) error {
		s, ok, err := console.Sessions.Find(ctx, rx, id)
		if exists = ok; !ok {
			return cmp.Or(err, page.ErrNoSession)
		}
		e, err = m.load(ctx, rx, s, e)
		return err
	})
	if exists && errors.Is(err, page.ErrNoSession) { // it must not return when its key or account does
		if err := m.end(ctx, id); err != nil && ctx.Err() == nil {
			slog.Warn("cannot delete a console session that has ended", "err", err)
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if err != nil {
		delete(m.cached, id)
		return nil, err
	}
	if m.cached == nil || len(m.cached) >= maxCached {
		m.cached = map[string]*entry{}
	}
	e.revision, m.cached[id] = revision, e
	return e, nil
}

// load keeps the principal and credentials of previous, which may be nil, because the API's caches are keyed by them.
func (m *Manager) load(ctx context.Context, rx store.Rx, s console.Session, previous *entry) (*entry, error) {
	o, err := m.check(ctx, rx, &s)
	if err != nil {
		return nil, err
	}
	p := &cloud.Principal{Type: cloud.RootUser, Account: s.AccountID,
		Session: &cloud.Session{Issued: s.Created, Expires: s.Expires, MFA: s.MFA, Console: true,
			SourceIdentity: s.Person.Name, Epochs: map[string]string{s.AccountID: o.account.SessionEpoch}}}
	if s.UserID != "" {
		p.Type, p.ID, p.ARN, p.Name = cloud.IAMUser, o.user.ID, o.user.ARN(), o.user.Name
	}
	name := cmp.Or(s.Person.Name, p.Name, "root")
	if o.user.Type == iam.Role {
		p.Type, p.Session.Name, name = cloud.AssumedRole, name, p.Name+"/"+name
	}
	e := &entry{stored: s, session: page.Session{ID: s.ID, Person: s.Person.Name, Viewer: ui.Viewer{User: name,
		Account: s.AccountID, AccountName: o.account.Name, Region: m.Region, Operator: s.Operator}}}
	if previous != nil && previous.session.Identity.Principal.ARN == p.ARN { // it differs after a rename
		p, e.session.Credentials = previous.session.Identity.Principal, previous.session.Credentials
	} else if e.session.Credentials, err = token.Issue(m.DB, p, 0); err != nil {
		return nil, err
	}
	e.session.Identity, err = m.Directory.Load(ctx, rx, s.AccountID, p)
	return e, err
}
