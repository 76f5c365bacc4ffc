package admin

import (
	"cmp"
	"context"
	"crypto/rand"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"eucad/store/cloud"
	"eucad/store/cloud/audit"
)

// operatorHeader says who has run the command. That is the superuser's word, who could write the trail as well.
const operatorHeader = "Eucad-Operator"

// A ConsoleCaller is an operator who acts through the web console.
type ConsoleCaller struct {
	Session   string // its ID, which is not a secret
	Address   string // of the browser
	UserAgent string
	Person    string // the name from single sign-on, or ""
}

// ConsoleUser is the user name that the audit trail gives to a ConsoleCaller without a Person.
const ConsoleUser = "web-console"

type consoleKey struct{}

// FromConsole returns the context for a request of c. It is not a header, so no client of the socket can claim it.
func FromConsole(ctx context.Context, c ConsoleCaller) context.Context {
	return context.WithValue(ctx, consoleKey{}, c)
}

// A trailing is what the audit trail is to say of a request.
type trailing struct {
	call cloud.Call // without an Action it only looks at the cloud, and is not in the trail
	code string

	account     string // that the call concerns
	findAccount func(*http.Request) string

	parameters map[string]string // that are not in the URL
	parts      []part
}

// A part is what a call has done to one of several accounts. It gets a record of its own, in that account's trail.
type part struct {
	action, account string
	parameters      map[string]string
}

type trailingKey struct{}

func trailingOf(r *http.Request) *trailing {
	t, _ := r.Context().Value(trailingKey{}).(*trailing)
	return cmp.Or(t, &trailing{}) // a host that is no front end has no trail
}

// audited returns the context of a call that changes the cloud, or shows an account's secrets.
func audited(r *http.Request, action string) context.Context {
	t := trailingOf(r)
	if t.call.Action == "" {
		t.call = cloud.Call{Service: audit.OperatorService, Action: action, Source: "local", RequestID: rand.Text()}
		if c, ok := r.Context().Value(consoleKey{}).(ConsoleCaller); ok {
			t.call.Source = c.Address
		}
		if t.findAccount != nil {
			t.account = t.findAccount(r) // now, because the call may delete what it names
		}
	}
	return cloud.WithCall(r.Context(), t.call)
}

// failed notes how a call has failed.
func failed(r *http.Request, err error) {
	trailingOf(r).code = cmp.Or(cloud.FaultCode(err), "InternalError")
}

// trailed has the calls that were audited be in the trail. None has a secret in its URL.
func (s *Server) trailed(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		t := trailing{findAccount: s.accountConcerned}
		r = r.WithContext(context.WithValue(r.Context(), trailingKey{}, &t))
		if h.ServeHTTP(w, r); t.call.Action == "" {
			return
		}
		if t.account == "" && t.code == "" { // the call may have created or restored what it names
			t.account = s.accountConcerned(r)
		}
		parameters := map[string]string{}
		maps.Copy(parameters, t.parameters)
		given := r.URL.Query()
		for _, name := range []string{"id", "name", "domain", "kind"} {
			given.Add(name, r.PathValue(name))
		}
		for name, values := range given {
			if values = slices.DeleteFunc(values, func(v string) bool { return v == "" }); len(values) > 0 {
				parameters[name] = strings.Join(values, ",")
			}
		}
		s.record(r, &t, t.call.RequestID, part{t.call.Action, t.account, parameters})
		for _, p := range t.parts {
			s.record(r, &t, rand.Text(), p)
		}
		s.Trail.Flush() // after a crash, the store could supply the call, but not its parameters
	})
}

func (s *Server) record(r *http.Request, t *trailing, id string, p part) {
	call := t.call
	call.Action, call.RequestID = p.action, id
	e := audit.New(call, s.DB.Now())
	e.Recipient = p.account
	e.Who.User, e.Error, e.Parameters = r.Header.Get(operatorHeader), t.code, p.parameters
	if c, ok := r.Context().Value(consoleKey{}).(ConsoleCaller); ok {
		e.Who.User, e.Who.ID, e.Agent = cmp.Or(c.Person, ConsoleUser), c.Session, cloud.Clip(c.UserAgent)
		e.FromConsole = "true"
	}
	s.Trail.Add(e)
}

// Calls are what a search of the audit trail finds.
type Calls struct {
	Records []audit.Event
	Lost    int // of which the trail could not tell yet
}

// searchTrail answers GET /audit with the parameters from, to, account, action, text, request, failed, changes and
// last. With page-reads=false it leaves out the web console's own reads.
func (s *Server) searchTrail(r *http.Request) (found Calls, err error) {
	q := audit.Query{Action: r.FormValue("action"), Text: r.FormValue("text"), Failed: r.FormValue("failed") == "true",
		Changes: r.FormValue("changes") == "true", NoPageReads: r.FormValue("page-reads") == "false",
		Request: r.FormValue("request")}
	if q.From, q.To, err = period(r); err != nil {
		return found, err
	}
	if q.Account, err = s.accountID(r); err != nil {
		return found, err
	}
	found.Records, err = s.Trail.Search(r.Context(), q, last(r))
	found.Lost = s.Trail.Lost()
	return found, err
}

// last returns how many lines a request asks for.
func last(r *http.Request) int {
	const most = 100_000
	n, _ := strconv.Atoi(r.FormValue("last"))
	return min(max(n, 0), most)
}
