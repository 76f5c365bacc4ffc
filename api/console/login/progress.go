package login

import (
	"encoding/base64"
	"encoding/json"
	"time"

	"eucad/api/console/page"
	"eucad/store/cloud"
	"eucad/store/console"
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

func (s *Server) seal(p *progress) (string, error) {
	plain, err := json.Marshal(p)
	return base64.RawURLEncoding.EncodeToString(s.DB.Seal(plain, progressLabel)), err
}

// resume returns the progress in a posted form, or errStartAgain.
func (s *Server) resume(r *page.Request) (*progress, error) {
	sealed, err := base64.RawURLEncoding.DecodeString(r.PostForm.Get(progressField))
	if err != nil || len(sealed) == 0 {
		return nil, errStartAgain
	}
	p := new(progress)
	plain, err := s.DB.Unseal(sealed, progressLabel)
	if err != nil || json.Unmarshal(plain, p) != nil || time.Now().After(p.Expires) {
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
