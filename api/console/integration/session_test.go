package integration

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"eucad/api/console/consoletest"
	"eucad/api/console/session"
	"eucad/api/iam/directory"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/module/console"
)

func loggedIn(b *consoletest.Browser, headers ...string) bool {
	return b.Send(http.MethodGet, "/account", nil, headers...).Code == http.StatusOK
}

func TestSessionsEnd(t *testing.T) {
	t.Parallel()
	var ahead atomic.Int64
	s := consoletest.New(t, func(o *sim.Options) {
		o.Clock = clock.WithWall(nil, func() time.Time { return time.Now().Add(time.Duration(ahead.Load())).UTC() })
	})
	ends := func(why string, b *consoletest.Browser, cause func()) {
		t.Helper()
		before := loggedIn(b)
		if cause(); !before || loggedIn(b) {
			t.Errorf("%s: logged in before: %t, after: %t", why, before, loggedIn(b))
		}
	}
	ann := s.Root.AddUser("ann")
	key := []string{"UserName", "ann", "AccessKeyId", ann.KeyID}
	b := s.Login(ann)
	ends("inactive key", b, func() { s.Root.Query("iam:UpdateAccessKey", append(key, "Status", "Inactive")...).OK() })
	if s.Root.Query("iam:UpdateAccessKey", append(key, "Status", "Active")...).OK(); loggedIn(b) {
		t.Error("a session has returned with its key")
	}
	ends("deleted key", s.Login(ann), func() { s.Root.Query("iam:DeleteAccessKey", key...).OK() })

	link := s.Link("account=first&user=ann")
	b.Get(link.Path+"?next=/account").Fill("Token", link.Fragment).Press("Log in")
	s.Root.Query("iam:UpdateUser", "UserName", "ann", "NewUserName", "anna").OK()
	b.Get("/account").Has("user/anna")
	ends("deleted user", b, func() { s.Root.Query("iam:DeleteUser", "UserName", "anna").OK() })

	ends("revocation", s.Login(s.Other), func() { s.Admin(http.MethodPost, "/accounts/second/revoke-sessions") })
	s.Login(s.Other).Get("/vpcs").Has("vpc-")
	ends("suspension", s.Login(s.Other), func() { s.Admin(http.MethodPost, "/accounts/second/suspend") })
	s.Admin(http.MethodPost, "/accounts/second/resume")
	ends("deleted account", s.Login(s.Other), func() { s.Admin(http.MethodDelete, "/accounts/second") })

	b = s.Login(s.Root)
	s.Must(s.Stop())
	s.Must(s.Start(t.Context()))
	for name, c := range b.Cookies {
		if !c.HttpOnly || loggedIn(b, "Cookie", name+"="+c.Value) {
			t.Errorf("the cookie %v is open to scripts, or is accepted twice", c)
		}
	}
	ends("restore", b, func() {
		s.Must(s.FrontEnd().DB().Write(t.Context(), func(tx store.Tx) error {
			return tx.PutSetting(t.Context(), "restored", tx.Now().Format(time.RFC3339)) // as DB.Restore does
		}))
		s.Must(s.Stop())
		s.Must(s.Start(t.Context()))
	})
	b = s.Login(s.Root)
	ahead.Store(int64(11 * time.Hour))
	ends("expiry", b, func() { ahead.Store(int64(12*time.Hour + time.Second)) })
}

func TestSweep(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	s.Login(s.Root)
	s.Login(s.Other)
	s.Admin(http.MethodPost, "/accounts/second/suspend")
	for {
		changed := s.FrontEnd().DB().Changed()
		var left []console.Session
		s.Must(s.Read(t.Context(), func(ctx context.Context, rx store.Rx) (err error) {
			left, err = console.Sessions.All(ctx, rx)
			return err
		}))
		if len(left) == 1 && left[0].AccountID == s.Root.Account {
			return
		}
		select {
		case <-changed:
		case <-time.After(time.Minute):
			t.Fatalf("the sessions are %+v", left)
		}
	}
}

func TestLimitPerUser(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	root, ann := s.Login(s.Root), s.Root.AddUser("ann")
	var all []*consoletest.Browser
	for range 21 {
		all = append(all, s.Login(ann))
	}
	if !loggedIn(root) || loggedIn(all[0]) || !loggedIn(all[1]) || !loggedIn(all[20]) {
		t.Error("the 21st session must end the user's oldest, and only that")
	}
}

func TestCacheAndCookie(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t, func(o *sim.Options) { o.Clock, o.Config.Sim.Speed = clock.Scaled(clock.System, 60), 60 })
	db := s.FrontEnd().DB()
	m := &session.Manager{DB: db, Directory: directory.New(db), Secure: true, Speed: 60}
	r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil)
	first, cookie, err := m.Start(r, console.Session{AccountID: s.Root.Account})
	s.Must(err)
	r.AddCookie(cookie)
	if left := first.Credentials.Expires.Sub(db.Now()); !cookie.Secure || left < 59*12*time.Hour {
		t.Errorf("the cookie is %v, and the session lasts %s", cookie, left)
	}
	s.Root.Query("ec2:CreateKeyPair", "KeyName", "unrelated").OK()
	if again, err := m.Authenticate(r); again != first {
		t.Errorf("an unrelated change has reloaded the session: %v", err)
	}
	s.Root.Query("iam:CreateUser", "UserName", "related").OK()
	again, err := m.Authenticate(r)
	s.Must(err)
	if again == first || again.Credentials != first.Credentials || again.Identity.Principal != first.Identity.Principal {
		t.Error("a reload must keep the credentials and the principal")
	}
	if other, err := (&session.Manager{DB: db, Secure: true, Cloud: "other"}).End(r); err != nil ||
		other.Name == cookie.Name {
		t.Errorf("another cloud removes the cookie %v: %v", other, err)
	}
}

func TestPlantedCookieKeepsNoSessionAlive(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	form := url.Values{"access-key-id": {s.Root.KeyID}, "secret-access-key": {s.Root.Secret}}.Encode()
	for _, path := range []string{"/logout", "/login/key"} {
		for name, c := range s.Login(s.Root).Cookies {
			own := name + "=" + c.Value
			s.Browser().Send(http.MethodPost, path, strings.NewReader(form), "Cookie", name+"=planted; "+own,
				"Content-Type", "application/x-www-form-urlencoded")
			if loggedIn(s.Browser(), "Cookie", own) {
				t.Errorf("the session has outlasted %s", path)
			}
		}
	}
}
