// Package consoletest runs the console of a simulated cloud, and uses it as a browser without JavaScript would.
//
// Every page that it loads is checked for markup that could run, such as that of Hostile.
package consoletest

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"

	"eucad/api/admin"
	"eucad/api/service/servicetest"
	"eucad/roles/sim"
)

// Hostile is a name that would add markup or script to a page, or break a URL, if it were not escaped.
const Hostile = `"'></textarea><hostile onclick=alert(1)><script>alert(1)</script>{{.}}&x=%2F?#`

// Origin is the console's address in requests. Nothing dials it.
const Origin = "http://localhost"

// A Site is a simulated cloud with a console.
type Site struct {
	*servicetest.Site
	t testing.TB
}

// New starts a Site, which ends with the test. Each of change may adjust its options first.
func New(t testing.TB, change ...func(*sim.Options)) *Site {
	t.Helper()
	withURL := func(o *sim.Options) {
		if !o.Listen {
			o.Config.ConsoleURL = Origin
		}
	}
	return &Site{Site: servicetest.New(t, append(slices.Clip(change), withURL)...), t: t}
}

// ReadOnlyUser adds a user with AWS's policy ReadOnlyAccess to the account of Root.
func (s *Site) ReadOnlyUser() *servicetest.Client {
	s.t.Helper()
	user := s.Root.AddUser("reader")
	s.Root.Query("iam:AttachUserPolicy", "UserName", "reader", "PolicyArn", "arn:aws:iam::aws:policy/ReadOnlyAccess").OK()
	return user
}

// A Browser sends requests with the cookies that it has been given.
type Browser struct {
	Cookies map[string]*http.Cookie
	Address string // with a port; "" for 192.0.2.1

	site *Site
}

// Browser returns a Browser that is not logged in.
func (s *Site) Browser() *Browser { return &Browser{Cookies: map[string]*http.Cookie{}, site: s} }

// Login returns a Browser that has logged in with a client's access key.
func (s *Site) Login(c *servicetest.Client) *Browser {
	s.t.Helper()
	return s.login("/login/key", url.Values{"access-key-id": {c.KeyID}, "secret-access-key": {c.Secret}})
}

// Operator returns a Browser that has logged in as an operator. It is in the account admin, not in that of Root.
func (s *Site) Operator() *Browser {
	s.t.Helper()
	link := s.Link("")
	return s.login(link.Path, url.Values{"token": {link.Fragment}})
}

// Link returns a login link, as eucad console does. The query may name an account and a user.
func (s *Site) Link(query string) *url.URL {
	s.t.Helper()
	var link admin.LoginLink
	s.Must(json.Unmarshal(s.Admin(http.MethodPost, "/login-links?"+query), &link))
	u, err := url.Parse(link.URL)
	s.Must(err)
	return u
}

// Admin returns the answer to a request of the admin API, which must succeed.
func (s *Site) Admin(method, path string) []byte {
	s.t.Helper()
	return s.sendAdmin(method, path, nil)
}

func (s *Site) sendAdmin(method, path string, body io.Reader) []byte {
	s.t.Helper()
	w := httptest.NewRecorder()
	s.FrontEnd().Admin().ServeHTTP(w, httptest.NewRequestWithContext(s.t.Context(), method, path, body))
	if w.Code != http.StatusOK {
		s.t.Fatalf("%s %s: %s", method, path, w.Body)
	}
	return w.Body.Bytes()
}

// login does not load the home page, which would count against the account's request rate.
func (s *Site) login(path string, form url.Values) *Browser {
	s.t.Helper()
	b := s.Browser()
	w := b.Send(http.MethodPost, path, strings.NewReader(form.Encode()),
		"Content-Type", "application/x-www-form-urlencoded")
	if len(b.Cookies) == 0 {
		newPage(b, path, w).fatalf("the login has failed")
	}
	return b
}

// Send sends one request, and does not follow a redirection. Headers are pairs of name and value.
func (b *Browser) Send(method, path string, body io.Reader, headers ...string) *httptest.ResponseRecorder {
	return b.SendContext(b.site.t.Context(), method, path, body, headers...)
}

// SendContext is Send for a request that the browser gives up when ctx ends.
func (b *Browser) SendContext(
	ctx context.Context, method, path string, body io.Reader, headers ...string,
) *httptest.ResponseRecorder {
	r := httptest.NewRequestWithContext(ctx, method, Origin+path, body)
	r.RemoteAddr = cmp.Or(b.Address, r.RemoteAddr)
	r.Header.Set("Sec-Fetch-Site", "same-origin")
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	for _, c := range b.Cookies {
		r.AddCookie(c)
	}
	w := httptest.NewRecorder()
	b.site.FrontEnd().WebConsole().ServeHTTP(w, r)
	for _, c := range w.Result().Cookies() {
		if b.Cookies[c.Name] = c; c.MaxAge < 0 {
			delete(b.Cookies, c.Name)
		}
	}
	return w
}

// Get loads a page.
func (b *Browser) Get(path string) *Page {
	b.site.t.Helper()
	return b.arrive(path, b.Send(http.MethodGet, path, nil))
}

// Post posts a form without loading it first. Headers are pairs of name and value.
func (b *Browser) Post(path string, form url.Values, headers ...string) *Page {
	b.site.t.Helper()
	return b.arrive(path, b.Send(http.MethodPost, path, strings.NewReader(form.Encode()),
		append([]string{"Content-Type", "application/x-www-form-urlencoded"}, headers...)...))
}

func (b *Browser) arrive(path string, w *httptest.ResponseRecorder) *Page {
	b.site.t.Helper()
	if next := w.Header().Get("Location"); next != "" {
		return b.Get(next)
	}
	return newPage(b, path, w)
}
