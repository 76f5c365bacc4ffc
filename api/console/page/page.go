// Package page is what the console's pages are built on: routing, the session, forms, lists, and a
// client of the public APIs.
//
// Pages never read the store. They send signed requests to the same handler as every other client, so
// IAM, quotas, throttling and the audit trail apply to them.
package page

import (
	"errors"
	"mime/multipart"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"eucad/api/authz"
	"eucad/api/console/cache"
	"eucad/api/console/ui"
	"eucad/store/base/budget"
	"eucad/store/cloud"
)

// A Session is a login as it is now. Requests share it, so it is read-only.
type Session struct {
	ID          string // not a secret
	Person      string // the name from single sign-on, or ""
	Viewer      ui.Viewer
	Credentials cloud.Credentials
	Identity    *authz.Identity
}

// ErrNoSession says that a request has no session, or one that has ended.
var ErrNoSession = errors.New("not logged in")

// A Mux routes requests to pages. Set its fields before the first request.
type Mux struct {
	API  http.Handler
	Site cloud.Site
	Host HostNetwork

	Cache *cache.Cache

	// Authenticate returns the request's session, or ErrNoSession.
	Authenticate func(*http.Request) (*Session, error)

	// Revision returns a number that changes whenever the store or an image import does.
	Revision func() uint64

	Now func() time.Time // see Request.Now

	routes   http.ServeMux
	messages messages
	updates  updates
	uploads  uploads
	editors  sync.Map // account → *sync.Mutex; see Request.submit
}

// A Request is a request for a page. Its Session is nil on the routes that Public returns.
type Request struct {
	*http.Request
	Session *Session
	Site    cloud.Site

	w        http.ResponseWriter
	mux      *Mux
	response *budget.Response // counts the answers to the page's calls, and then the page

	only       []string  // see Only
	failures   int32     // see noteError; not an atomic.Int32, because pages copy a Request
	validUntil time.Time // see ValidUntil
	clockBound *bool     // see readsClock

	submission *submission // nil unless a Submitter is running
	revision   string      // see Revision
	file       postedFile  // see File
}

// A Builder returns the page for a request. It changes nothing.
type Builder func(*Request) (*ui.Page, error)

// A Handler answers a request itself. If it returns an error, it must not have written anything.
type Handler func(http.ResponseWriter, *Request) error

// A Router registers pages that need the same kind of session.
type Router struct {
	mux              *Mux
	public, operator bool
	maxFile          int64 // see WithFile
}

// Public returns the Router for pages that need no session.
func (m *Mux) Public() Router { return Router{mux: m, public: true} }

// Tenant returns the Router for pages that need a session.
func (m *Mux) Tenant() Router { return Router{mux: m} }

// Operator returns the Router for pages that need an operator's session.
func (m *Mux) Operator() Router { return Router{mux: m, operator: true} }

// ServeHTTP implements http.Handler.
func (m *Mux) ServeHTTP(w http.ResponseWriter, r *http.Request) { m.routes.ServeHTTP(w, r) }

// Handle registers h for a pattern of http.ServeMux. Its parameters are those of the URL, and the body is unread.
func (o Router) Handle(pattern string, h Handler) {
	o.mux.routes.HandleFunc(pattern, func(w http.ResponseWriter, hr *http.Request) {
		// With these set, no method of hr parses the body, which it would do without a limit. Only parseForm does.
		hr.Form, hr.PostForm, hr.MultipartForm = hr.URL.Query(), url.Values{}, &multipart.Form{}
		ctx, response := budget.NewPage(hr.Context())
		defer response.End()
		r := &Request{Request: hr.WithContext(ctx), Site: o.mux.Site, w: w, mux: o.mux, response: response}
		err := o.admit(r)
		if err == nil {
			err = h(w, r)
		}
		if err != nil {
			r.fail(err)
		}
	})
}

func (o Router) admit(r *Request) (err error) {
	if o.public {
		return nil
	}
	if r.Session, err = o.mux.Authenticate(r.Request); err != nil {
		return err
	}
	if o.operator && !r.Session.Viewer.Operator {
		return cloud.Faultf(cloud.Unauthorized,
			"This page is for the cloud's operators. They log in by single sign-on, or with a link from eucad console.")
	}
	return nil
}

// Page registers a page for GET requests to path. Inlining would copy its closure for every route.
//
//go:noinline
func (o Router) Page(path string, build Builder) {
	o.Handle("GET "+path, func(w http.ResponseWriter, r *Request) error {
		done, current := o.mux.awaitUpdate(r)
		if current {
			w.WriteHeader(http.StatusNoContent)
			return nil
		}
		defer done()
		rendered := o.mux.stamp()
		p, err := build(r)
		if err != nil {
			return err
		}
		return r.render(http.StatusOK, p, rendered)
	})
}

// Alive returns ErrNoSession if the request's session has ended since it began.
func (r *Request) Alive() error {
	_, err := r.mux.Authenticate(r.Request)
	return err
}

// May reports whether the user's policies allow an IAM action on any resource. The API has the last word.
func (r *Request) May(permission string) bool {
	return permission == "" || authz.NewCaller(r.Session.Identity, "", nil).MayAttempt(permission)
}

// Action returns a button that is disabled if the user lacks the permission, which may be "".
// Like ui.Details.Add, it is not inlined.
//
//go:noinline
func (r *Request) Action(label, url, permission string) ui.Action {
	return ui.Action{Label: label, URL: url, Disabled: r.refusal(permission)}
}

func (r *Request) refusal(permission string) string {
	if r.May(permission) {
		return ""
	}
	return "Not allowed: you need the permission " + permission + "."
}

// Value returns a parameter of the form or the URL, without blanks at its ends.
// Like ui.Details.Add, it is not inlined.
//
//go:noinline
func (r *Request) Value(name string) string { return strings.TrimSpace(r.FormValue(name)) }

// Values returns all values of a parameter.
func (r *Request) Values(name string) []string { return r.Form[name] }

// Text returns the content of a text area, with the line ends that the user typed.
func (r *Request) Text(name string) string {
	return strings.ReplaceAll(r.FormValue(name), "\r\n", "\n")
}

// URL returns path with a query of names and values.
func URL(path string, pairs ...string) string {
	if q := Params(pairs...).Encode(); q != "" {
		return path + "?" + q
	}
	return path
}

// Params returns pairs of names and values as parameters, without those whose value is empty.
func Params(pairs ...string) url.Values {
	params := url.Values{}
	for i := 0; i+1 < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			params.Add(pairs[i], pairs[i+1])
		}
	}
	return params
}

// Now returns the cloud's time, which a simulator may run faster than the host's.
func (r *Request) Now() time.Time { return r.mux.Now() }

// ARN returns that of a resource in the user's account and the cloud's region.
func (r *Request) ARN(service, resource string) string {
	return "arn:aws:" + service + ":" + r.Site.Region + ":" + r.Session.Viewer.Account + ":" + resource
}
