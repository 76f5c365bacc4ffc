package integration

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"eucad/api/console/consoletest"
	"eucad/api/service"
	"eucad/store/base/budget"
)

// A watchedWriter calls writing while the response is unsent.
type watchedWriter struct {
	http.ResponseWriter
	writing func()
}

func (w watchedWriter) Write(b []byte) (int, error) {
	w.writing()
	return w.ResponseWriter.Write(b)
}

func TestUnsentPagesCountAgainstTheAccount(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	b := s.Login(s.Root)
	s.Root.REST("s3", "PUT", "/bucket", "").OK()
	for n := range 20 { // the page has each name several times, and so is large although the listing is not
		s.Root.REST("s3", "PUT", fmt.Sprint("/bucket/", n, strings.Repeat("x", 1000)), "").OK()
	}
	s.Root.REST("s3", "PUT", "/bucket/large", strings.Repeat("x", 200_000)).OK()
	hold := func(mib int64) (*budget.Response, bool) {
		r := s.API().(*service.Handler).Budget.NewResponse(t.Context(), s.Root.Account)
		return r, r.Hold(budget.Key{}, mib<<20, budget.Overdraft)
	}
	hold(48)
	counts := func() bool {
		rest, fits := hold(48)
		rest.End()
		return !fits
	}
	for _, path := range []string{"/buckets/bucket", "/buckets/bucket/content?key=large"} {
		counted := false
		r, w := httptest.NewRequest("GET", consoletest.Origin+path, nil), httptest.NewRecorder()
		for _, c := range b.Cookies {
			r.AddCookie(c)
		}
		s.FrontEnd().WebConsole().ServeHTTP(watchedWriter{w, func() { counted = counts() }}, r)
		if w.Code != http.StatusOK || !counted || counts() {
			t.Errorf("%s: status %d, %d bytes, counted %v, still counts %v", path, w.Code, w.Body.Len(), counted, counts())
		}
	}
	hold(48)
	if w := b.Send("GET", "/buckets/bucket", nil); !strings.Contains(w.Body.String(), "too many responses to read") {
		t.Errorf("beyond the account's share: status %d, %d bytes", w.Code, w.Body.Len())
	}
	b.Get("/account").Has(s.Root.Account)
}
