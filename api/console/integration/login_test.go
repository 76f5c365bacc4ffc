package integration

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"eucad/api/admin"
	"eucad/api/console/consoletest"
	"eucad/api/console/login"
	"eucad/api/service/servicetest"
	"eucad/store"
	"eucad/store/module/iam"
)

const password, newPassword = "First-password-1", "Second-password-2"

// setPassword gives a user of Root's account a password that is quick to hash, and returns the user's ID.
func setPassword(t *testing.T, s *consoletest.Site, name string, change func(*iam.LoginProfile)) string {
	t.Helper()
	id := s.Root.Query("iam:GetUser", "UserName", name).OK().Field("UserId")
	s.Must(s.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
		p := iam.LoginProfile{UserID: id, AccountID: s.Root.Account, Created: tx.Now(), Changed: tx.Now(),
			Salt: []byte("sixteen bytes of salt"), Rounds: 1}
		hash, err := p.Hash(password)
		if p.Hashes = [][]byte{hash}; err != nil {
			return err
		}
		if change != nil {
			change(&p)
		}
		return iam.LoginProfiles.Put(ctx, tx, p)
	}))
	return id
}

func logIn(b *consoletest.Browser, account, user, password string) *consoletest.Page {
	return b.Get("/account").Fill("Account", account).Fill("User name", user).Fill("Password", password).Press("Log in")
}

// trail returns the audit records of an action as JSON.
func trail(s *consoletest.Site, action string) string {
	var found admin.Calls
	s.Must(json.Unmarshal(s.Admin(http.MethodGet, "/audit?last=100&action="+action), &found))
	text, err := json.Marshal(found.Records)
	s.Must(err)
	return string(text)
}

func contains(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%s is missing in %s", part, text)
		}
	}
}

func TestPassword(t *testing.T) {
	// Not parallel: under the race detector, other tests would time out waiting for its password hashes.
	s := consoletest.New(t)
	s.Root.AddUser("ann")
	setPassword(t, s, "ann", nil)
	s.Root.Query("iam:CreateAccountAlias", "AccountAlias", "our-team").OK()
	s.Other.Query("iam:CreateAccountAlias", "AccountAlias", "first").OK() // must not capture the name of Root's account

	b := s.Browser()
	for _, wrong := range [][3]string{{consoletest.Hostile, "ann", password}, {"first", password, password},
		{"first", "ann", "wrong"}} {
		logIn(b, wrong[0], wrong[1], wrong[2]).Refused("Password", "The account, user name or password is wrong.")
	}
	id := s.Root.Account
	for _, account := range []string{"first", "First", "our-team", id, id[:4] + "-" + id[4:8] + "-" + id[8:]} {
		logIn(b, account, "Ann", password).Has("user/ann", s.Root.Account)
		b.Get("/key-pairs").Has("Not allowed")
		old := s.Browser()
		for name, c := range b.Cookies {
			old.Cookies[name] = c
		}
		b.Get("/account").Press("Log out").Has("Log in")
		if loggedIn(old) || len(b.Cookies) > 0 {
			t.Fatal("the session has outlasted its logout")
		}
	}
	s.Root.Query("iam:GetUser", "UserName", "ann").OK("<PasswordLastUsed>")
	logins := trail(s, "ConsoleLogin")
	contains(t, logins, `"ConsoleLogin":"Success"`, `"ConsoleLogin":"Failure"`, `"userName":"ann"`, "HIDDEN_DUE_TO")
	if strings.Contains(logins, password) || strings.Contains(logins, `"Root"`) {
		t.Errorf("the audit trail has a password, or blames the root user: %s", logins)
	}
	contains(t, trail(s, "DescribeKeyPairs"), `"sessionCredentialFromConsole":"true"`)

	form := url.Values{"account": {"first"}, "username": {"ann"}, "password": {password}}
	for _, next := range []string{"//example.com", "https://example.com", `/\example.com`} {
		w := b.Send(http.MethodPost, "/login?next="+url.QueryEscape(next), strings.NewReader(form.Encode()),
			"Content-Type", "application/x-www-form-urlencoded")
		if to := w.Header().Get("Location"); to != "/" {
			t.Errorf("next=%s leads to %q", next, to)
		}
	}

	s.Root.AddUser("bob")
	setPassword(t, s, "bob", nil)
	guesser := s.Browser()
	for range 5 {
		logIn(guesser, "first", "bob", "wrong").Refused("Password", "wrong")
	}
	logIn(guesser, "our-team", "BOB", password).Has("too many failed attempts")
	logIn(guesser, "first", "ann", password).Has("user/ann")
}

func TestMFAAndForcedChange(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	s.Root.AddUser("ann", servicetest.Policy(`"Effect": "Allow", "Action": "iam:ChangePassword", "Resource": "*",
		"Condition": {"Bool": {"aws:MultiFactorAuthPresent": "true"}}`))
	id := setPassword(t, s, "ann", func(p *iam.LoginProfile) { p.ResetRequired = true })
	var seed []byte
	s.Must(s.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
		d := iam.MFADevice{AccountID: s.Root.Account, Name: "phone", Path: "/", UserID: id, Enabled: tx.Now()}
		seed = d.NewSeed(tx)
		return iam.MFADevices.Put(ctx, tx, d)
	}))
	code := iam.MFACode(seed, s.FrontEnd().DB().Now())

	b := s.Browser()
	b.Post("/login", url.Values{"login-progress": {"AAAA"}, "code": {code}}).Has("Start again")
	p := logIn(b, "first", "ann", password).Fill("MFA code", "x").Press("Log in").Refused("MFA code", "wrong").
		Fill("MFA code", code).Press("Log in").Has("Choose a new password")
	p = change(p, "wrong", newPassword).Refused("Current password", "wrong")
	p = change(p, password, "short").Refused("New password", "")
	if len(b.Cookies) > 0 {
		t.Fatal("there is a session before the last step")
	}
	change(p, password, newPassword).Has("user/ann", "MFA Yes")
	change(p, newPassword, password).Has("Start again")
	logIn(s.Browser(), "first", "ann", newPassword).Fill("MFA code", code).Press("Log in").Refused("MFA code", "used")
	contains(t, trail(s, "ConsoleLogin"), `"MFAUsed":"Yes"`, "Failed MFA")
}

func change(p *consoletest.Page, old, next string) *consoletest.Page {
	return p.Fill("Current password", old).Fill("New password", next).Fill("New password again", next).
		Press("Change password")
}

func TestChangeAndExpiry(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	s.Root.AddUser("ann")
	setPassword(t, s, "ann", nil)
	b, other := s.Browser(), s.Browser()
	logIn(other, "first", "ann", password)
	p := change(logIn(b, "first", "ann", password).Click("Change password"), password, newPassword).Has("not allowed")
	policy := []string{"AllowUsersToChangePassword", "true", "MaxPasswordAge", "1"}
	s.Root.Query("iam:UpdateAccountPasswordPolicy", policy...).OK()
	change(p, password, newPassword).Has("Changed your password.")
	if !loggedIn(b) || loggedIn(other) {
		t.Error("a change of the password must end the other session, and only that")
	}

	setPassword(t, s, "ann", func(p *iam.LoginProfile) { p.Changed = p.Changed.Add(-25 * time.Hour) })
	logIn(other, "first", "ann", password).Has("Choose a new password")
	s.Root.Query("iam:UpdateAccountPasswordPolicy", append(policy, "HardExpiry", "true")...).OK()
	logIn(other, "first", "ann", password).Has("An administrator must reset it.")

	setPassword(t, s, "ann", nil)
	logIn(other, "first", "ann", password).Has("user/ann")
	s.Root.Query("iam:DeleteLoginProfile", "UserName", "ann").OK()
	if loggedIn(other) {
		t.Error("the session has outlasted its login profile")
	}
}

func TestAccessKey(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	try := func(id, secret string) *consoletest.Page {
		return s.Browser().Get("/account").Click("Access key").Fill("Access key ID", id).
			Fill("Secret access key", secret).Press("Log in")
	}
	temporary := s.Root.Session(s.Root.Query("sts:GetSessionToken").OK())
	try(temporary.KeyID, temporary.Secret).Refused("Access key ID", "long-term")
	try(s.Root.Secret, s.Root.KeyID).Refused("Secret access key", "wrong")
	try(s.Root.KeyID, s.Other.Secret).Refused("Secret access key", "wrong")
	try(s.Root.KeyID, s.Root.Secret).Has(":root", s.Root.KeyID)
	if logins := trail(s, "ConsoleLogin"); strings.Contains(logins, s.Root.Secret) {
		t.Errorf("the audit trail has a secret: %s", logins)
	}
	s.Admin(http.MethodPost, "/accounts/second/suspend")
	try(s.Other.KeyID, s.Other.Secret).Has("suspended")
}

func TestOnlyTheLinkMakesAnOperator(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	use := func(link *url.URL) *consoletest.Page {
		return s.Browser().Get(link.Path+"?next=/account").Fill("Token", link.Fragment).Press("Log in")
	}
	link := s.Link("")
	use(link).Has("Operator Yes", "root", "admin")
	use(link).Refused("Token", "has been used")

	var account admin.Credentials
	s.Must(json.Unmarshal(s.Admin(http.MethodGet, "/accounts/admin/credentials"), &account))
	root := servicetest.RootOf(t, s.Cloud, account.Account)
	user := root.AddUser("boss", servicetest.Policy(`"Effect": "Allow", "Action": "*", "Resource": "*"`))
	for _, c := range []*servicetest.Client{root, user} {
		s.Login(c).Get("/account").Has("Operator No")
	}
	use(s.Link("account=admin")).Has("Operator No", ":root")
	use(s.Link("account=admin&user=boss")).Has("Operator No", "user/boss")
	if all := trail(s, ""); strings.Contains(all, link.Fragment) || !strings.Contains(all, "CreateLoginLink") {
		t.Errorf("the audit trail has the token, or lacks the link: %s", all)
	}
}

func TestNobodyCanLockOutAKey(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	wrong := url.Values{"access-key-id": {s.Root.KeyID}, "secret-access-key": {"wrong"}}
	for range 35 { // all browsers have one address, as behind a proxy
		s.Browser().Post("/login/key", wrong).Refused("Secret access key", "wrong")
	}
	s.Login(s.Root)
}

// The test is not parallel, because all servers share the hash queue.
func TestUncheckedPasswordsDoNotCount(t *testing.T) {
	s := consoletest.New(t)
	s.Root.AddUser("ann")
	setPassword(t, s, "ann", nil)
	b := s.Browser()
	logIn(b, "first", "ann", password)
	form := url.Values{"account": {"first"}, "username": {"ann"}, "password": {password},
		"OldPassword": {password}, "NewPassword": {newPassword}, "repeated": {newPassword}}.Encode()
	for range cap(login.HashSlots) {
		login.HashSlots <- struct{}{}
	}
	for _, path := range slices.Repeat([]string{"/login", "/account/password"}, 5) {
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Millisecond)
		b.SendContext(ctx, http.MethodPost, path, strings.NewReader(form),
			"Content-Type", "application/x-www-form-urlencoded")
		cancel()
	}
	for range cap(login.HashSlots) {
		<-login.HashSlots
	}
	logIn(s.Browser(), "first", "ann", password).Has("user/ann")
}
