package user

import (
	"strings"

	"eucad/api/console/iam/entity"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/iam/wire"
	"eucad/api/query"
	"eucad/store/cloud"
)

func registerPassword(o page.Router) {
	o.Form(kind.Route("/password"), setPasswordForm, setPassword)
	o.Form(kind.Route("/password/change"), changePasswordForm, changePassword)
	kind.Confirm(o, "/password/remove", func(_ *page.Request, u entity.Ref) entity.Question {
		return entity.Question{Title: "Remove the password of " + u.Name + "?", Submit: "Remove",
			Intro: "The user can no longer log in with it. Access keys keep working.",
			Done:  "Removed the password.", Action: "iam:DeleteLoginProfile"}
	})
}

// loginProfile returns nil for a user without a password.
func loginProfile(r *page.Request, u entity.Ref) (*wire.LoginProfile, error) {
	out, err := page.Call[wire.GetLoginProfileOutput](r, "iam:GetLoginProfile", u.Params())
	if cloud.FaultCode(err) == cloud.NoSuchEntity {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	return out.LoginProfile, nil
}

// isViewer works for a user who may not read their own ARN.
func isViewer(r *page.Request, u entity.Ref) bool {
	p := r.Session.Identity.Principal
	return p != nil && p.Type == cloud.IAMUser && strings.EqualFold(p.Name, u.Name)
}

func passwordSection(r *page.Request, u *entity.Entity) ui.Section {
	const title = "Console password"
	profile, err := loginProfile(r, u.Ref)
	if profile == nil && err == nil {
		return entity.Section(title, ui.Empty{Text: "No password. Set one to let the user log in to this console."}, nil,
			u.Action(r, "Set password", "iam:CreateLoginProfile", "/password"))
	}
	set := u.Action(r, "Set password", "iam:UpdateLoginProfile", "/password")
	if isViewer(r, u.Ref) { // the password policy can allow this without any policy of the user's
		set = u.Action(r, "Change password", "", "/password/change")
	}
	var d ui.Details
	d.Add("Created", ui.Time(query.Val(query.Val(profile).CreateDate)))
	d.Add("Account to log in to", ui.Mono(r.Session.Viewer.Account))
	d.Add("Must be changed", ui.YesNo(query.Val(query.Val(profile).PasswordResetRequired)))
	return entity.Section(title, d, err, set,
		u.Action(r, "Remove password", "iam:DeleteLoginProfile", "/password/remove"))
}

func passwordField(label string) ui.Field {
	return ui.Field{Name: "Password", Label: label, Type: ui.Password, Required: true, Autocomplete: "new-password",
		Causes: []string{"PasswordPolicyViolation"}}
}

func setPasswordForm(r *page.Request) (*ui.Page, error) {
	u := kind.Of(r)
	return &ui.Page{Title: "Set the password of " + u.Name, Parent: u.Link(),
		Form: &ui.Form{Submit: "Set password", Fields: []ui.Field{passwordField("New password")}}}, nil
}

func setPassword(r *page.Request) (page.Outcome, error) {
	u, password := kind.Of(r), r.FormValue("Password")
	if password == "" { // UpdateLoginProfile would keep the old one
		return page.Outcome{}, page.Invalid("Password", "Enter a password.")
	}
	action := "iam:UpdateLoginProfile"
	if profile, err := loginProfile(r, u); profile == nil && err == nil {
		action = "iam:CreateLoginProfile"
	}
	err := u.Do(r, action, "Password", password)
	if cloud.FaultCode(err) == cloud.NoSuchEntity { // the caller could not read that there is none
		err = u.Do(r, "iam:CreateLoginProfile", "Password", password)
	}
	return page.Outcome{URL: u.URL(""), Message: loginHelp(r, "Set the password.", u)}, page.InField("Password", err)
}

func changePasswordForm(r *page.Request) (*ui.Page, error) {
	u := kind.Of(r)
	if !isViewer(r, u) {
		return nil, page.ErrNotFound
	}
	return &ui.Page{Title: "Change your password", Parent: u.Link(),
		Form: &ui.Form{Submit: "Change password", Fields: []ui.Field{
			{Name: "OldPassword", Label: "Current password", Type: ui.Password, Required: true,
				Autocomplete: "current-password"},
			passwordField("New password"),
		}}}, nil
}

func changePassword(r *page.Request) (page.Outcome, error) {
	u := kind.Of(r)
	if !isViewer(r, u) {
		return page.Outcome{}, page.ErrNotFound
	}
	return page.Done(u.URL(""), "Changed your password."),
		r.Do("iam:ChangePassword", "OldPassword", r.FormValue("OldPassword"), "NewPassword", r.FormValue("Password"))
}
