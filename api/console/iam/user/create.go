package user

import (
	"eucad/api/console/iam/entity"
	"eucad/api/console/page"
	"eucad/api/console/ui"
)

func createForm(*page.Request) (*ui.Page, error) {
	password := passwordField("Console password")
	password.Required, password.Help = false, "Leave it empty for a user who needs only access keys."
	return &ui.Page{Title: "Create user", Parent: kind.Index(),
		Form: &ui.Form{Submit: "Create", Permission: "iam:CreateUser",
			Fields: []ui.Field{entity.NameField("UserName"), password, entity.PermissionsField("ReadOnlyAccess")}}}, nil
}

func create(r *page.Request) (page.Outcome, error) {
	u, password := kind.New(r, r.Value("UserName")), r.FormValue("Password")
	steps := []entity.Step{u.Step("Create the user", "iam:CreateUser")}
	if password != "" {
		steps = append(steps, u.Step("Set the password", "iam:CreateLoginProfile"))
	}
	if err := entity.Check(r, append(steps, u.Grant(r)...)); err != nil {
		return page.Outcome{}, err
	}
	if err := u.Do(r, "iam:CreateUser"); err != nil {
		return page.Outcome{}, err
	}
	done := page.Done(u.URL(""), "Created the user %s. To log in, the user needs a password or an access key.", u.Name)
	if password != "" {
		// Only an existing user's password can be tested against the password policy.
		if err := u.Do(r, "iam:CreateLoginProfile", "Password", password); err != nil {
			if u.Do(r, "iam:DeleteUser") != nil {
				return page.Partly(u.URL(""), "Created the user "+u.Name+", but with no password and no permissions.", err), nil
			}
			return page.Outcome{}, page.InField("Password", err)
		}
		done.Message = loginHelp(r, "Created the user "+u.Name+".", u.Ref)
	}
	outcome, err := entity.Run(r, u.Grant(r), done, u.URL(""))
	if err != nil {
		return page.Partly(u.URL(""), "Created the user "+u.Name+", but with no permissions.", err), nil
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
