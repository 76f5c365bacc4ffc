package notify

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"eucad/api/admin"
	"eucad/api/sns/email/emailtest"
	"eucad/roles/config"
	"eucad/store/base/clock"
	"eucad/store/base/trouble"
)

// A steppedClock moves only when a test moves it.
type steppedClock struct {
	clock.Clock
	now time.Time
}

func (c *steppedClock) Now() time.Time  { return c.now }
func (c *steppedClock) Wall() time.Time { return c.now }

type site struct {
	*Notifier
	t        *testing.T
	clock    *steppedClock
	troubles trouble.List
	found    []admin.Finding
	complete bool

	status atomic.Int32
	posts  chan message
}

func newSite(t *testing.T, c config.Notifications) *site {
	s := &site{t: t, clock: &steppedClock{clock.System, time.Now()}, complete: true, posts: make(chan message, 100)}
	s.troubles.Quiet = true
	s.status.Store(http.StatusOK)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var m message
		if err := json.NewDecoder(r.Body).Decode(&m); err == nil && s.status.Load() == http.StatusOK {
			s.posts <- m
		}
		w.Header().Set("Location", "/elsewhere")
		w.WriteHeader(int(s.status.Load()))
	}))
	t.Cleanup(server.Close)
	c.Operators += " " + server.URL + "/hooks/T0KEN"
	var err error
	s.Notifier, err = New(Options{Config: c, Cloud: "test-1", Clock: s.clock, Troubles: &s.troubles,
		Findings: func(context.Context) ([]admin.Finding, bool) { return s.found, s.complete }})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// after lets time pass with some findings, and checks the events that are posted meanwhile.
func (s *site) after(d time.Duration, want string, found ...admin.Finding) {
	s.t.Helper()
	s.found = found
	for end := s.clock.now.Add(d); s.clock.now.Before(end); s.clock.now = s.clock.now.Add(passEvery) {
		if err := s.pass(s.t.Context()); err != nil {
			s.t.Fatal(err)
		}
	}
	var got []string
	for len(s.posts) > 0 {
		for _, e := range (<-s.posts).Findings {
			got = append(got, e.label()+" "+e.What)
		}
	}
	if text := strings.Join(got, ", "); text != want {
		s.t.Errorf("got %q, want %q", text, want)
	}
}

func pool(s admin.Severity, percent int) admin.Finding {
	f := admin.NewFinding(s, "pool", fmt.Sprint("pool at ", percent), "add space")
	f.Settled = true
	return f
}

func TestEachChangeIsSentOnce(t *testing.T) {
	s := newSite(t, config.Notifications{})
	s.after(passEvery, "warning pool at 80", pool(admin.Warning, 80))
	s.after(passEvery, "critical pool at 92", pool(admin.Critical, 92))
	s.after(time.Minute, "", pool(admin.Warning, 85))
	s.after(time.Hour, "", pool(admin.Critical, 99))
	s.after(10*time.Minute, "", pool(admin.Warning, 85))
	s.after(passEvery, "critical pool at 93", pool(admin.Critical, 93))
	s.complete = false
	s.after(time.Hour, "")
	s.complete = true
	s.opt.Undecided = func(id string) bool { return id == pool(admin.Warning, 0).Identity() }
	s.after(time.Hour, "")
	s.opt.Undecided = nil
	s.after(time.Hour, "resolved pool at 93")

	disk := func(n int) admin.Finding { return admin.Finding{Host: "n1", What: fmt.Sprint("only ", n, " % free")} }
	s.after(20*time.Second, "", disk(4))
	s.after(time.Minute, "", admin.Finding{Host: "n2", What: "does not answer during a restart", Cached: true})
	s.after(time.Minute, "")
	s.after(time.Minute, "critical only 4 % free", disk(4))
	for range 10 {
		s.after(time.Minute, "")
		s.after(time.Minute, "", disk(3))
	}
	s.after(time.Hour, "critical lost", admin.Finding{Host: "n1", Key: admin.KeyHost, What: "lost"})
	s.after(time.Hour, "resolved lost, resolved only 4 % free")
}

func TestFailedDeliveryIsAFindingAndIsRetried(t *testing.T) {
	for _, status := range []int32{http.StatusInternalServerError, http.StatusFound, http.StatusNotFound} {
		s := newSite(t, config.Notifications{})
		s.status.Store(status)
		s.after(time.Minute, "", pool(admin.Warning, 80))
		s.after(time.Hour, "")
		problems := fmt.Sprint(s.troubles.All())
		if !strings.Contains(problems, fmt.Sprint("status ", status)) || strings.Contains(problems, "T0KEN") ||
			s.Waiting() != 2 {
			t.Errorf("%d events wait, and the problems are %s", s.Waiting(), problems)
		}
		s.status.Store(http.StatusOK)
		s.after(maxRetry+passEvery, "warning pool at 80, resolved pool at 80")
		if len(s.troubles.All()) > 0 || s.Waiting() > 0 {
			t.Errorf("after a delivery, %d events wait, and the problems are %v", s.Waiting(), s.troubles.All())
		}
	}
}

func TestAFloodLeavesSpaceForAFullPool(t *testing.T) {
	s := newSite(t, config.Notifications{})
	s.status.Store(http.StatusBadGateway)
	for i := range 3 * maxEvents {
		s.found = append(s.found, admin.Finding{Key: fmt.Sprint(i), What: "a stack"})
	}
	s.after(time.Minute, "", s.found...)
	s.after(time.Minute, "", append(s.found, pool(admin.Warning, 80))...)
	s.status.Store(http.StatusOK)
	s.clock.now = s.clock.now.Add(maxRetry)
	if err := s.pass(t.Context()); err != nil {
		t.Fatal(err)
	}
	if m := <-s.posts; len(m.Findings) != maxEvents || m.Omitted != 2*maxEvents+1 || !strings.Contains(m.Text, "pool") {
		t.Errorf("%d findings and %d omitted:\n%s", len(m.Findings), m.Omitted, m.Text)
	}
}

func TestTextIsInertAndHasNoSecrets(t *testing.T) {
	server := emailtest.Start(t, nil, false)
	password, err := os.ReadFile(server.PasswordFile)
	if err != nil {
		t.Fatal(err)
	}
	s := newSite(t, config.Notifications{Operators: "mailto:ops@example.org, ops@example.org,",
		SMTP: "smtp://user@" + server.Address, SMTPFrom: "cloud@example.org", SMTPPasswordFile: server.PasswordFile})
	secrets := []string{strings.TrimSpace(string(password)), "hunter2", "Signature=abc", s.recipients[1].secret}
	f := admin.Finding{Settled: true, What: "x\r\nBcc: a@example.org\x1b[2J ``` <!channel> " + secrets[0] +
		" postgres://eucad:hunter2@db/cloud https://s3/b?Signature=abc " + secrets[3]}
	s.found = []admin.Finding{f}
	if err := s.pass(t.Context()); err != nil {
		t.Fatal(err)
	}
	mail, post := <-server.Messages, <-s.posts
	if len(server.Messages) > 0 || mail.Get("Subject") != "[eucad] test-1: 1 critical" || mail.Get("Bcc") != "" {
		t.Errorf("%d more mails, and the subject %q", len(server.Messages), mail.Get("Subject"))
	}
	for _, text := range []string{mail.Body, post.Text, post.Findings[0].What} {
		for _, unwanted := range append(secrets, "\x1b", "\nBcc") {
			if strings.Contains(text, unwanted) || !strings.Contains(text, "x; Bcc: a@example.org") {
				t.Errorf("%q is in %q", unwanted, text)
			}
		}
	}
	if strings.Count(post.Text, "```") != 2 || strings.Contains(post.Text, "<!") {
		t.Errorf("a chat server would interpret %q", post.Text)
	}
}

func TestBadSettings(t *testing.T) {
	for operators, want := range map[string]string{
		"ops@example.org":               "needs a mail server",
		"https://a.example/x, root":     "entry 2 of --notify must be",
		"htps://chat.example/hooks/KEY": "entry 1 of --notify must be",
		"/etc/hooks":                    "entry 1 of --notify must be",
	} {
		err := Check(config.Notifications{Operators: operators})
		if text := fmt.Sprint(err); !strings.Contains(text, want) || strings.Contains(text, "KEY") {
			t.Errorf("%s: got %v, want %q", operators, err, want)
		}
	}
}
