package user

import (
	"strconv"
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
	kind.Confirm(o, "/password/remove", func(_ *page.Request, u entity.Ref) entity.Question {
		return entity.Question{Title: "Remove the password of " + u.Name + "?", Submit: "Remove",
			Intro: "The user can no longer log in with it. Access keys keep working.",
			Done:  "Removed the password.", Input: &wire.DeleteLoginProfileInput{UserName: &u.Name}}
	})
}

// loginProfile returns nil for a user without a password.
func loginProfile(r *page.Request, u entity.Ref) (*wire.LoginProfile, error) {
	out, err := r.Call[wire.GetLoginProfileOutput](&wire.GetLoginProfileInput{UserName: &u.Name})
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
		set = r.Action("Change password", "/account/password", "")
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
		Intro: "Browsers that logged in with the current password are logged out.",
		Form: &ui.Form{Submit: "Set password",
			Fields: append([]ui.Field{passwordField("New password")}, changeFields(r)...)}}, nil
}

// changePolicy is the policy of AWS's that lets a user change their own password. ReadOnlyAccess does not.
const changePolicy = "IAMUserChangePassword"

// changeFields say whether the user may and must replace a password that an administrator sets.
func changeFields(r *page.Request) []ui.Field {
	return []ui.Field{
		{Name: "mayChange", Label: "Let the user change the password", Type: ui.Checkbox,
			Value: strconv.FormatBool(r.May("iam:AttachUserPolicy")), Help: "This attaches the policy " + changePolicy + "."},
		{Name: "mustChange", Label: "Require a new password at the next login", Type: ui.Checkbox,
			Help: "A user who is not allowed to change the password then cannot log in."}}
}

// allowChange returns the steps for changeFields.
func allowChange(r *page.Request, u *entity.Entity) []entity.Step {
	if !r.Checked("mayChange") {
		return nil
	}
	return []entity.Step{u.Attach(changePolicy)}
}

func setPassword(r *page.Request) (page.Outcome, error) {
	u, password, mustChange := kind.Of(r), r.FormValue("Password"), r.Checked("mustChange")
	if password == "" { // UpdateLoginProfile would keep the old one
		return page.Outcome{}, page.Invalid("Password", "Enter a password.")
	}
	create := &wire.CreateLoginProfileInput{UserName: &u.Name, Password: &password, PasswordResetRequired: &mustChange}
	var in any = &wire.UpdateLoginProfileInput{UserName: &u.Name, Password: &password, PasswordResetRequired: &mustChange}
	if profile, err := loginProfile(r, u); profile == nil && err == nil {
		in = create
	}
	err := r.Exec(in)
	if cloud.FaultCode(err) == cloud.NoSuchEntity { // the caller could not read that there is none
		err = r.Exec(create)
	}
	if err != nil {
		return page.Outcome{}, page.InField("Password", err)
	}
	for _, step := range allowChange(r, kind.New(r, u.Name)) {
		if err := r.Exec(step.Input); err != nil {
			return page.Partly(u.URL(""), "Set the password, but did not attach "+changePolicy+".", err), nil
		}
	}
	return page.Outcome{URL: u.URL(""), Message: loginHelp(r, "Set the password.", u)}, nil
}
