package integration

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"eucad/api/console/consoletest"
	"eucad/api/console/static"
)

// paths returns the text of every string literal in the packages of pages that looks like a route, with
// its wildcards filled in. So a new page is covered without being listed here.
func paths(t *testing.T) []string {
	files, err := filepath.Glob("../*/*.go")
	if err != nil {
		t.Fatal(err)
	}
	route, wildcard := regexp.MustCompile(`"(?:GET |POST |PUT )?(/[a-z][a-z/{}.-]*)"`), regexp.MustCompile(`\{.*?\}`)
	found := []string{"/", "/no-such-page"}
	for _, name := range files {
		source, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range route.FindAllStringSubmatch(string(source), -1) {
			if !strings.HasSuffix(name, "_test.go") && !strings.HasPrefix(m[1], static.Prefix) {
				found = append(found, filepath.Clean(wildcard.ReplaceAllString(m[1], "x")))
			}
		}
	}
	if len(found) < 20 {
		t.Fatalf("found only the paths %q", found)
	}
	slices.Sort(found)
	return slices.Compact(found)
}

func checkHeaders(t *testing.T, what string, h http.Header) {
	t.Helper()
	policy := h.Get("Content-Security-Policy")
	if !strings.Contains(policy, "default-src 'none'; script-src 'self';") ||
		!strings.Contains(policy, "frame-ancestors 'none'") || h.Get("X-Content-Type-Options") != "nosniff" ||
		h.Get("Referrer-Policy") != "same-origin" || h.Get("Cross-Origin-Resource-Policy") != "same-origin" ||
		h.Get("Cache-Control") != "no-store" && !strings.Contains(what, static.Prefix) {
		t.Errorf("%s has the headers %v", what, h)
	}
}

func TestOnlyLoginIsPublic(t *testing.T) {
	t.Parallel()
	b := consoletest.New(t).Browser()
	public := []string{"/login", "/login/key", "/login/link", "/login/sso", "/login/sso/callback", "/login/sso/role"}
	for _, path := range paths(t) {
		for _, method := range []string{http.MethodGet, http.MethodPost} {
			w := b.Send(method, path, nil)
			checkHeaders(t, method+" "+path, w.Header())
			if !slices.Contains(public, path) && !strings.HasPrefix(w.Header().Get("Location"), "/login") {
				t.Errorf("%s %s without a session: status %d", method, path, w.Code)
			}
		}
	}
	if w := b.Send(http.MethodGet, static.URL("console.css"), nil); w.Code != http.StatusOK {
		t.Errorf("a static file has the status %d", w.Code)
	}
}

func TestHeaders(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	b := s.Login(s.Root)
	for _, path := range []string{"/", "/key-pairs", "/key-pairs/key-0", "/no-such-page", "/a/../account",
		static.URL("console.css"), static.URL("missing.js")} {
		checkHeaders(t, path, b.Send(http.MethodGet, path, nil).Header())
	}
}

func TestCrossSitePostsAreRefused(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	b := s.Login(s.Root)
	form := url.Values{"access-key-id": {s.Other.KeyID}, "secret-access-key": {s.Other.Secret}}.Encode()
	for _, from := range []struct{ site, origin string }{
		{"cross-site", "https://example.com"},
		{"same-site", consoletest.Origin + ":8773"}, // a page in S3
		{"", consoletest.Origin + ":8773"},          // browsers send no Sec-Fetch-Site over plain HTTP
		{"", "null"},
	} {
		for _, path := range []string{"/logout", "/login/key", "/key-pairs/create"} {
			w := b.Send(http.MethodPost, path, strings.NewReader(form), "Sec-Fetch-Site", from.site, "Origin", from.origin,
				"Content-Type", "application/x-www-form-urlencoded")
			if checkHeaders(t, path, w.Header()); w.Code != http.StatusForbidden {
				t.Errorf("POST %s from %v: status %d", path, from, w.Code)
			}
		}
	}
	b.Get("/account").Has(s.Root.Account)
}

func TestOpenerPolicy(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	for origin, want := range map[string]string{
		"https://example.com": "same-origin", "http://localhost:8780": "same-origin", "http://a.localhost": "same-origin",
		"http://127.0.0.1:8780": "same-origin", "http://[::1]": "same-origin",
		"http://example.com": "", "http://192.0.2.1:8780": "",
	} {
		w := httptest.NewRecorder()
		s.FrontEnd().WebConsole().ServeHTTP(w, httptest.NewRequest(http.MethodGet, origin+"/login", nil))
		if got := w.Header().Get("Cross-Origin-Opener-Policy"); got != want {
			t.Errorf("%s has the opener policy %q, want %q", origin, got, want)
		}
	}
}
