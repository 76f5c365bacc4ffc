package login

import (
	"cmp"
	"errors"
	"strings"
	"time"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/iam"
)

// passwordPage returns the form of the step that a login by password has reached.
func (s *Server) passwordPage(r *page.Request) (*ui.Page, error) {
	switch p, err := s.resume(r); {
	case err == nil:
		return s.stepPage(p)
	case !errors.Is(err, errStartAgain):
		return nil, err
	}
	return s.offerSSO(r, &ui.Page{Title: "Log in", Tabs: tabs(r), Form: &ui.Form{Submit: "Log in", Fields: []ui.Field{
		{Name: "account", Label: "Account", Required: true, Value: r.URL.Query().Get("account"),
			Autocomplete: "organization", Help: "Its name, alias or 12-digit ID."},
		{Name: "username", Label: "User name", Required: true, Autocomplete: "username"},
		{Name: "password", Label: "Password", Type: ui.Password, Required: true, Autocomplete: "current-password",
			Help: "Root users log in with an access key. Operators can get a link from the command eucad console."},
	}}})
}

// stepPage returns the form of a step after the password.
func (s *Server) stepPage(p *progress) (*ui.Page, error) {
	sealed, err := s.seal(p, progressLabel)
	if err != nil {
		return nil, err
	}
	fields := []ui.Field{{Name: progressField, Type: ui.Hidden, Value: sealed}}
	if !p.needsCode() {
		return &ui.Page{Title: "Choose a new password", Intro: "You must change your password before you continue.",
			Form: &ui.Form{Submit: "Change password", Fields: append(fields, changeFields(p.Name)...)}}, nil
	}
	if len(p.user.devices) > 1 { // trying each would count failures against the others
		device := ui.Field{Name: "device", Label: "Device", Type: ui.Select}
		for _, d := range p.user.devices {
			device.Options = append(device.Options, ui.Option{Value: d.ARN(), Label: d.Name})
		}
		fields = append(fields, device)
	}
	return &ui.Page{Title: "Enter your MFA code", Form: &ui.Form{Submit: "Log in", Fields: append(fields,
		ui.Field{Name: "code", Label: "MFA code", Required: true, Autocomplete: "one-time-code",
			Help: "The six digits that your authenticator app shows."})}}, nil
}

func (s *Server) submitPasswordStep(r *page.Request) (page.Outcome, error) {
	if !r.PostForm.Has(progressField) {
		return s.submitPassword(r)
	}
	p, err := s.resume(r)
	switch {
	case err != nil:
	case p.needsCode():
		err = s.checkCode(r, p)
	default:
		err = s.changeExpired(r, p)
	}
	if err != nil {
		return page.Outcome{}, err
	}
	return s.advance(r, p)
}

func (s *Server) submitPassword(r *page.Request) (page.Outcome, error) {
	account, name := strings.TrimSpace(r.PostFormValue("account")), strings.TrimSpace(r.PostFormValue("username"))
	u, err := s.findUser(r.Context(), account, name)
	if err != nil {
		return page.Outcome{}, err
	}
	refund, err := s.attempt(r, throttleName(cmp.Or(u.accountID, account), name))
	if err != nil {
		return page.Outcome{}, err
	}
	right, err := u.hasPassword(r.Context(), r.PostFormValue("password"))
	if err != nil {
		refund()
		return page.Outcome{}, err
	}
	if !right {
		s.record(r, u.session(), failedAuthentication)
		return page.Outcome{}, refuse("password", "The account, user name or password is wrong.")
	}
	refund()
	return s.advance(r, &progress{Session: u.session(), Name: u.entity.Name, Expires: time.Now().Add(stepsTime), user: u})
}

// advance leads to the next step, or starts the session if none is left.
func (s *Server) advance(r *page.Request, p *progress) (page.Outcome, error) {
	expired := p.user.passwordExpired(s.DB.Now())
	switch {
	case p.needsCode():
	case expired && p.user.policy.HardExpiry:
		s.record(r, p.Session, "The password has expired")
		return page.Outcome{}, cloud.Faultf("AuthFailure", "Your password has expired. An administrator must reset it.")
	case !expired && !p.user.profile.ResetRequired:
		if err := s.notePasswordUse(r, &p.user); err != nil {
			return page.Outcome{}, err
		}
		return s.finish(r, p.Session)
	}
	step, err := s.stepPage(p)
	return page.Outcome{Page: step}, err
}

func (s *Server) checkCode(r *page.Request, p *progress) error {
	refund, err := s.attempt(r, throttleName(p.Session.AccountID, p.Name))
	if err != nil {
		return err
	}
	ctx, device := r.Context(), cmp.Or(r.PostFormValue("device"), p.user.devices[0].ARN())
	code := strings.ReplaceAll(r.PostFormValue("code"), " ", "") // apps show it in two groups
	var right bool
	err = s.DB.Write(ctx, func(tx store.Tx) (err error) {
		right, err = iam.UseMFACode(ctx, tx, p.Session.AccountID, p.Session.UserID, device, code)
		return err
	})
	if err != nil {
		return err
	}
	if !right {
		s.record(r, p.Session, "Failed MFA authentication")
		return refuse("code", "The code is wrong or has been used. Five wrong codes lock the device for three minutes.")
	}
	refund()
	p.Session.MFA = s.DB.Now()
	return nil
}

// changeExpired changes the password of a user who gets no session until then.
func (s *Server) changeExpired(r *page.Request, p *progress) (err error) {
	asUser := *r
	asUser.Session, err = s.Sessions.Provisional(r.Context(), p.Session)
	if errors.Is(err, page.ErrNoSession) {
		return errUnavailable
	}
	if err != nil {
		return err
	}
	if p.user, err = s.change(&asUser); err == nil {
		p.Session.Password = p.user.session().Password
	}
	return err
}
