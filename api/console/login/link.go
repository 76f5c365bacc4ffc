package login

import (
	"crypto/rand"
	"crypto/sha256"
	"maps"
	"sync"
	"time"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/store/cloud"
	"eucad/store/module/console"
)

const (
	linkPath     = "/login/link"
	linkLifetime = 15 * time.Minute
)

// links holds the unused login links by the hashes of their tokens. Only the admin socket adds any.
type links struct {
	mu     sync.Mutex
	unused map[[sha256.Size]byte]link
}

type link struct {
	who     console.Session
	expires time.Time
}

func (l *links) add(who console.Session, now time.Time) (token string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.unused == nil {
		l.unused = map[[sha256.Size]byte]link{}
	}
	maps.DeleteFunc(l.unused, func(_ [sha256.Size]byte, v link) bool { return now.After(v.expires) })
	token = rand.Text()
	l.unused[sha256.Sum256([]byte(token))] = link{who, now.Add(linkLifetime)}
	return token
}

func (l *links) take(token string, now time.Time) (console.Session, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	key := sha256.Sum256([]byte(token))
	found, ok := l.unused[key]
	delete(l.unused, key)
	return found.who, ok && !now.After(found.expires)
}

// Link returns a URL that starts a session once. The token is in the fragment, which browsers do not
// send: no proxy logs it, and a link scanner does not use it up.
func (s *Server) Link(who console.Session) (string, error) {
	if s.URL == "" {
		return "", cloud.Faultf("UnsupportedOperation",
			"The web console is turned off. Start the front end with --console ADDRESS, such as 127.0.0.1:8780.")
	}
	return s.URL + linkPath + "#" + s.links.add(who, time.Now()), nil
}

// linkPage waits for a click, so that no other site can log a visitor in to an account of its own.
func linkPage(*page.Request) (*ui.Page, error) {
	return &ui.Page{
		Title:   "Log in with a link",
		Intro:   "A link from the command eucad console works once, within 15 minutes.",
		Scripts: []string{"login.js"},
		Form: &ui.Form{Submit: "Log in", Fields: []ui.Field{
			{Name: "token", Label: "Token", Type: ui.Password, Required: true, Autocomplete: "one-time-code",
				Help: "The part of the link after the #."},
		}},
	}, nil
}

// submitLink is not throttled: a token cannot be guessed, and an operator must get in while others are guessing.
func (s *Server) submitLink(r *page.Request) (page.Outcome, error) {
	who, ok := s.links.take(r.PostFormValue("token"), time.Now())
	if !ok {
		s.record(r, console.Session{}, failedAuthentication)
		return page.Outcome{}, refuse("token", "This link has been used or has expired. Run eucad console for a new one.")
	}
	return s.finish(r, who)
}
