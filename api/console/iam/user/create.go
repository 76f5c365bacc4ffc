package user

import (
	"slices"

	"eucad/api/console/iam/entity"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/iam/wire"
)

func createForm(r *page.Request) (*ui.Page, error) {
	password := passwordField("Console password")
	password.Required, password.Help = false, "Leave it empty for a user who needs only access keys."
	fields := slices.Concat([]ui.Field{entity.NameField("UserName"), password}, changeFields(r),
		[]ui.Field{entity.PermissionsField("ReadOnlyAccess")})
	return &ui.Page{Title: "Create user", Parent: kind.Index(),
		Form: &ui.Form{Submit: "Create", Permission: "iam:CreateUser", Fields: fields}}, nil
}

func create(r *page.Request) (page.Outcome, error) {
	name, err := entity.PostedName(r, "UserName")
	if err != nil {
		return page.Outcome{}, err
	}
	u, password := kind.New(r, name), r.FormValue("Password")
	addUser := u.Plan("Create the user", &wire.CreateUserInput{UserName: &name})
	addPassword := u.Plan("Set the password", &wire.CreateLoginProfileInput{UserName: &name, Password: &password,
		PasswordResetRequired: new(r.Checked("mustChange"))})
	steps, grants := []entity.Step{addUser}, u.Grant(r)
	if password != "" {
		steps, grants = append(steps, addPassword), append(grants, allowChange(r, u)...)
	}
	if err := entity.Check(r, append(steps, grants...)); err != nil {
		return page.Outcome{}, err
	}
	if err := r.Exec(addUser.Input); err != nil {
		return page.Outcome{}, err
	}
	done := page.Done(u.URL(""), "Created the user %s. To log in, the user needs a password or an access key.", name)
	if password != "" {
		// Only an existing user's password can be tested against the password policy.
		r.OnFailure(u.Link(), func() error { return r.Exec(&wire.DeleteUserInput{UserName: &name}) })
		if err := r.Exec(addPassword.Input); err != nil {
			return page.Outcome{}, page.InField("Password", err)
		}
		done.Message = loginHelp(r, "Created the user "+name+".", u.Ref)
	}
	outcome, err := entity.Run(r, grants, done, u.URL(""))
	if err != nil {
		return page.Partly(u.URL(""), "Created the user "+name+", but with no permissions.", err), nil
	}
	return outcome, nil
}

// loginHelp says what the login page will ask a user for.
func loginHelp(r *page.Request, title string, u entity.Ref) *ui.Notice {
	scheme := "http"
	if r.TLS != nil {
		scheme = "https"
	}
	return &ui.Notice{Tone: ui.Good, Title: title,
		Text: "The user logs in at " + scheme + "://" + r.Host + "/login with:",
		Items: []ui.Value{ui.Text("Account: " + r.Session.Viewer.Account), ui.Text("User name: " + u.Name),
			ui.Text("Password: the one that you have just set")}}
}
