package login

import (
	"encoding/base64"
	"encoding/json"
	"time"

	"eucad/api/console/page"
	"eucad/store/cloud"
	"eucad/store/module/console"
)

const (
	progressField = "login-progress"
	progressLabel = "console login" // keeps other sealed data from passing for a progress
	stepsTime     = 10 * time.Minute
)

// A progress is a login whose password was right, and that has further steps. The browser holds it, sealed,
// so it takes no memory. It is of no use alone: each step needs an unused MFA code, or the password again.
type progress struct {
	Session console.Session
	Name    string // of the user
	Expires time.Time

	user user
}

var errStartAgain = cloud.Faultf("AuthFailure",
	"The login took too long, or your credentials have changed. Start again.")

func (p *progress) needsCode() bool { return len(p.user.devices) > 0 && p.Session.MFA.IsZero() }

// seal encrypts v for the browser to hold.
func (s *Server) seal(v any, label string) (string, error) {
	plain, err := json.Marshal(v)
	return base64.RawURLEncoding.EncodeToString(s.DB.Seal(plain, label)), err
}

// unseal decodes text into v, and reports whether seal made it with this label.
func (s *Server) unseal(text, label string, v any) bool {
	sealed, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil {
		return false
	}
	plain, err := s.DB.Unseal(sealed, label)
	return err == nil && json.Unmarshal(plain, v) == nil
}

// resume returns the progress in a posted form, or errStartAgain.
func (s *Server) resume(r *page.Request) (p *progress, err error) {
	p = new(progress)
	if !s.unseal(r.PostForm.Get(progressField), progressLabel, p) || time.Now().After(p.Expires) {
		return nil, errStartAgain
	}
	if p.user, err = s.findUser(r.Context(), p.Session.AccountID, p.Name); err != nil {
		return nil, err
	}
	if now := p.user.session(); now.UserID != p.Session.UserID || now.Password != p.Session.Password {
		return nil, errStartAgain
	}
	return p, nil
}
