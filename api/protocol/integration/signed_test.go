package integration

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"eucad/api/service"
	"eucad/api/sigv4"
	"eucad/api/sigv4/sigv4test"
)

// signedHandler takes what alice or mallory have signed.
func signedHandler() *service.Handler {
	v := &sigv4.Verifier{Key: func(_ context.Context, id string) (sigv4.Credential, error) {
		if id != "alice" && id != "mallory" {
			return sigv4.Credential{}, sigv4.ErrNoKey
		}
		return sigv4.Credential{Secret: "secret of " + id, AccountID: id}, nil
	}}
	h := newTestHandler(io.Discard)
	h.Look, h.Verify = v.Look, v.Verify
	return h
}

// A message is a request as whoever sees it on its way can change it.
type message struct {
	*http.Request
	body string
}

// arrive returns the request as a server has it.
func (w message) arrive() *http.Request {
	r := httptest.NewRequest(w.Method, w.URL.RequestURI(), strings.NewReader(w.body))
	r.Host, r.Header = w.URL.Host, w.Header
	return r
}

// tampering is what can be done to a request on its way.
var tampering = []struct {
	name string
	do   func(w *message)
}{
	{"a parameter added to the query", func(w *message) { w.URL.RawQuery += "&MaxResults=7" }},
	{"a parameter put first in the query", func(w *message) { w.URL.RawQuery = "MaxResults=7&" + w.URL.RawQuery }},
	{"a parameter added to the body", func(w *message) { w.body += "&MaxResults=7" }},
	{"a body that says it is a form", func(w *message) {
		w.body += "&MaxResults=7"
		w.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}},
	{"another action before", func(w *message) { w.URL.RawQuery = "Action=RebootInstances&" + w.URL.RawQuery }},
	{"another action behind", func(w *message) { w.body += "&Action=RebootInstances" }},
	{"another action in its place", func(w *message) {
		w.URL.RawQuery = strings.Replace(w.URL.RawQuery, "DescribeTags", "RebootInstances", 1)
		w.body = strings.Replace(w.body, "DescribeTags", "RebootInstances", 1)
	}},
	{"another value", func(w *message) {
		w.URL.RawQuery = strings.Replace(w.URL.RawQuery, "one", "two", 1)
		w.body = strings.Replace(w.body, "one", "two", 1)
	}},
	{"another version", func(w *message) { w.body += "&Version=2014-10-01" }},
	{"a parameter left out", func(w *message) {
		w.URL.RawQuery = strings.Replace(w.URL.RawQuery, "NextToken=one", "", 1)
		w.body = strings.Replace(w.body, "NextToken=one", "", 1)
	}},
	{"the query in the body", func(w *message) { w.URL.RawQuery, w.body = "", w.URL.RawQuery+w.body }},
	{"the body in the query", func(w *message) { w.URL.RawQuery, w.body = w.URL.RawQuery+"&"+w.body, "" }},
	{"the other method", func(w *message) {
		if w.Method == http.MethodGet {
			w.Method = http.MethodPost
		} else {
			w.Method = http.MethodGet
		}
	}},
	{"another host", func(w *message) { w.URL.Host = "other.example" }},
	{"another path", func(w *message) { w.URL.Path = "/other" }},
	{"another's key", func(w *message) {
		w.URL.RawQuery = strings.Replace(w.URL.RawQuery, "alice", "mallory", 1)
		w.body = strings.Replace(w.body, "alice", "mallory", 1)
		w.Header.Set("Authorization", strings.Replace(w.Header.Get("Authorization"), "alice", "mallory", 1))
	}},
	{"a session token", func(w *message) { w.Header.Set("X-Amz-Security-Token", "t") }},
	{"a session token in the query", func(w *message) { w.URL.RawQuery += "&X-Amz-Security-Token=t&SecurityToken=t" }},
	{"another's signature in a header", func(w *message) {
		w.Header.Add("Authorization", mallorys.Header.Get("Authorization"))
	}},
	{"another's signature in the first header", func(w *message) {
		w.Header["Authorization"] = append([]string{mallorys.Header.Get("Authorization")}, w.Header["Authorization"]...)
		w.Header.Set("X-Amz-Date", mallorys.Header.Get("X-Amz-Date"))
	}},
	{"another date", func(w *message) { w.Header.Set("X-Amz-Date", "20150830T123600Z") }},
	{"another hash of the body", func(w *message) { w.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD") }},
	{"an operation of another API", func(w *message) { w.Header.Set("X-Amz-Target", "T.Panic") }},
	{"a control character", func(w *message) { w.URL.RawQuery += "&NextToken=%01" }},
}

var mallorys, _ = sigv4test.Post("http://ec2.example", "Action=RebootInstances", "mallory", "secret of mallory")

// TestWhatIsSignedIsWhatIsRead tampers with requests that alice has signed, in each
// of the ways there are. Either the request is refused, or it is taken for just
// what she asked for.
func TestWhatIsSignedIsWhatIsRead(t *testing.T) {
	t.Parallel()
	const form = "Action=DescribeTags&NextToken=one&Version=2016-11-15"
	for _, way := range sigv4test.Ways {
		t.Run(way.Name, func(t *testing.T) {
			t.Parallel()
			h := signedHandler()
			ask := func(tamper func(*message)) (int, string) {
				r, err := way.Sign("http://ec2.example", form, "alice", "secret of alice")
				if err != nil {
					t.Fatal(err)
				}
				w := message{Request: r}
				if r.Body != nil {
					b, _ := io.ReadAll(r.Body)
					w.body = string(b)
				}
				tamper(&w)
				rec := httptest.NewRecorder()
				h.ServeHTTP(rec, w.arrive())
				_, answer, _ := strings.Cut(rec.Body.String(), "</requestId>")
				return rec.Code, answer
			}
			code, want := ask(func(*message) {})
			if code != http.StatusOK || !strings.Contains(want, "<nextToken>") {
				t.Fatalf("as signed: %d %s", code, want)
			}
			for _, x := range tampering {
				if code, got := ask(x.do); code == http.StatusOK && got != want || code >= 500 {
					t.Errorf("with %s: %d %s, want a refusal or %s", x.name, code, got, want)
				}
			}
		})
	}
}

// A heldBody comes only when it is let go.
type heldBody struct{ asked, let chan struct{} }

func (b heldBody) Read([]byte) (int, error) {
	b.asked <- struct{}{}
	<-b.let
	return 0, io.EOF
}

// TestLargeBodies checks that a large body is read only when its head names a key, and
// no more than 64 MiB of them at once before their signatures are seen.
func TestLargeBodies(t *testing.T) {
	t.Parallel()
	h := signedHandler()
	ask := func(sign bool, body io.Reader) string {
		r, err := sigv4test.Post("http://ec2.example", "Action=DescribeTags", "alice", "secret of alice")
		if err != nil {
			t.Error(err)
		}
		if !sign {
			r.Header.Del("Authorization")
		}
		r.Body, r.ContentLength = io.NopCloser(body), 1<<17
		rec := httptest.NewRecorder()
		h.ServeHTTP(rec, r)
		return rec.Body.String()
	}
	short := strings.NewReader("Action=DescribeTags")
	if got := ask(false, short); !strings.Contains(got, "has no signature in its headers") {
		t.Errorf("a stranger is told %s", got)
	}
	held := heldBody{make(chan struct{}), make(chan struct{})}
	var all sync.WaitGroup
	for range 64 {
		all.Go(func() { ask(true, held) })
		<-held.asked
	}
	if got := ask(true, short); !strings.Contains(got, "<Code>Unavailable</Code>") {
		t.Errorf("one more is told %s", got)
	}
	close(held.let)
	all.Wait()
	if got := ask(true, short); !strings.Contains(got, "DescribeTagsResponse") {
		t.Errorf("the next one is told %s", got)
	}
}
