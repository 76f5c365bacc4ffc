package login

import (
	"errors"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/iam/wire"
	"eucad/store/cloud"
)

func changeFields(user string) []ui.Field {
	return []ui.Field{
		{Name: "username", Type: ui.Hidden, Value: user}, // tells a password manager which entry to update
		{Name: "OldPassword", Label: "Current password", Type: ui.Password, Required: true, Autocomplete: "current-password"},
		{Name: "NewPassword", Label: "New password", Type: ui.Password, Required: true, Autocomplete: "new-password",
			Causes: []string{"PasswordPolicyViolation"}},
		{Name: "repeated", Label: "New password again", Type: ui.Password, Required: true, Autocomplete: "new-password"},
	}
}

// changePage names no permission, because the password policy can grant it too.
func changePage(r *page.Request) (*ui.Page, error) {
	p := &ui.Page{Title: "Change password", Parent: ui.Link("Your login", "/account")}
	if r.Session.Identity.Principal.Type != cloud.IAMUser {
		p.Body = []ui.Component{ui.Empty{Text: "Only IAM users have a password here. Create a user to log in with one.",
			Actions: []ui.Action{r.Action("Users", "/users", "iam:ListUsers")}}}
		return p, nil
	}
	p.Intro = "Other browsers that logged in with the current password are logged out."
	p.Form = &ui.Form{Submit: "Change password", Fields: changeFields(r.Session.Viewer.User)}
	return p, nil
}

func (s *Server) submitChange(r *page.Request) (page.Outcome, error) {
	current, err := s.Sessions.Stored(r.Request)
	if err != nil {
		return page.Outcome{}, err
	}
	u, err := s.change(r)
	if err != nil {
		return page.Outcome{}, err
	}
	done := page.Done("/account", "Changed your password.")
	if current.Password == "" {
		return done, nil
	}
	current.Password = u.session().Password // the session has ended with the old password
	renewed, cookie, err := s.Sessions.Start(r.Request, current)
	if err != nil {
		return page.Outcome{}, err
	}
	r.Session, done.Cookie = renewed, cookie
	return done, nil
}

// change calls ChangePassword as the request's user, and returns the user with the new password.
func (s *Server) change(r *page.Request) (user, error) {
	viewer, old, password := r.Session.Viewer, r.PostFormValue("OldPassword"), r.PostFormValue("NewPassword")
	switch {
	case password != r.PostFormValue("repeated"):
		return user{}, page.Invalid("repeated", "The two new passwords differ.")
	case password == old:
		return user{}, page.Invalid("NewPassword", "The new password must differ from the current one.")
	}
	refund, err := s.attempt(r, throttleName(viewer.Account, viewer.User))
	if err != nil {
		return user{}, err
	}
	// The API reports a wrong password as a missing permission, so it is checked here.
	wrong := refuse("OldPassword", "The current password is wrong.")
	if _, err = s.verify(r, old, wrong); !errors.Is(err, wrong) {
		refund()
	}
	if err != nil {
		return user{}, err
	}
	err = r.Exec(&wire.ChangePasswordInput{OldPassword: &old, NewPassword: &password})
	if ui.Denied(err) {
		return user{}, page.AboveForm(ui.Notice{Tone: ui.Warning, Title: "You are not allowed to change your password",
			Text: "Ask the account's administrator to attach the policy IAMUserChangePassword to your user, or to let " +
				"all users change their own password in the password policy.", Items: []ui.Value{ui.Text(ui.Failed(err).Text)}})
	} else if err != nil {
		return user{}, err
	}
	return s.verify(r, password, errStartAgain) // an administrator may have reset it meanwhile
}

// verify returns the request's user, or the error wrong if the user has another password.
func (s *Server) verify(r *page.Request, password string, wrong error) (user, error) {
	u, err := s.findUser(r.Context(), r.Session.Viewer.Account, r.Session.Identity.Principal.Name)
	if err != nil {
		return u, err
	}
	right, err := u.hasPassword(r.Context(), password)
	if err == nil && !right {
		err = wrong
	}
	return u, err
}
