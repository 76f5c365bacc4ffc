package login

import (
	"errors"
	"net/http"
	"sync"
	"time"

	"eucad/api/console/page"
	"eucad/api/console/sso"
	"eucad/store/module/console"
)

const (
	attemptLabel = "console single sign-on"
	maxCookie    = 4000 // browsers drop a longer one
	maxPerPerson = 60   // verified logins within stepsTime
)

// An ssoAttempt is a login that has gone to the provider. The browser holds it in a sealed cookie, so
// unauthenticated clients take no memory, and the login survives a restart or a takeover.
type ssoAttempt struct {
	sso.Attempt
	Next    string
	Expires time.Time
}

func (s *Server) setAttempt(w http.ResponseWriter, a sso.Attempt, next string) error {
	sealed, err := s.seal(ssoAttempt{a, next, time.Now().Add(stepsTime)}, attemptLabel)
	if err != nil {
		return err
	}
	if len(sealed) > maxCookie && next != "" {
		return s.setAttempt(w, a, "")
	}
	http.SetCookie(w, s.Sessions.LoginCookie(sealed, stepsTime))
	return nil
}

// attemptOf returns the browser's attempt, and whether it is valid. Of two cookies, one was planted.
func (s *Server) attemptOf(r *page.Request) (a ssoAttempt, ok bool) {
	cookies := r.CookiesNamed(s.Sessions.LoginCookie("", 0).Name)
	ok = len(cookies) == 1 && s.unseal(cookies[0].Value, attemptLabel, &a) && time.Now().Before(a.Expires)
	return a, ok
}

// verifiedLogins holds the attempts that the provider has confirmed, until they expire, so that each starts at most
// one session. After a restart, the provider's refusal of a used code does that.
type verifiedLogins struct {
	mu      sync.Mutex
	byState map[string]*verifiedLogin
}

type verifiedLogin struct {
	subject string
	choices []choice // nil once one is taken
	expires time.Time
}

func (v *verifiedLogins) add(a ssoAttempt, p console.Person, choices []choice) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	now, own := time.Now(), 0
	for state, login := range v.byState {
		if now.After(login.expires) {
			delete(v.byState, state)
		} else if login.subject == p.Subject {
			own++
		}
	}
	switch {
	case v.byState[a.State] != nil:
		return errors.New("this login has already been used")
	case own >= maxPerPerson:
		return errors.New("there were too many logins in the last minutes")
	case v.byState == nil:
		v.byState = map[string]*verifiedLogin{}
	}
	v.byState[a.State] = &verifiedLogin{p.Subject, choices, a.Expires}
	return nil
}

func (v *verifiedLogins) choices(state string) []choice {
	v.mu.Lock()
	defer v.mu.Unlock()
	if login := v.byState[state]; login != nil {
		return login.choices
	}
	return nil
}

// take uses a login up, if the rule is among its choices.
func (v *verifiedLogins) take(state, ruleID string) (console.Session, bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if login := v.byState[state]; login != nil {
		for _, c := range login.choices {
			if c.session.RuleID == ruleID {
				login.choices = nil
				return c.session, true
			}
		}
	}
	return console.Session{}, false
}
