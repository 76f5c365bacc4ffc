package user

import (
	"cmp"
	"strconv"

	"eucad/api/console/iam/entity"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/iam/wire"
	"eucad/api/query"
	"eucad/store/cloud"
)

var policyLink = ui.Link("Password policy", entity.PasswordPolicyURL)

func registerPasswordPolicy(o page.Router) {
	o.Page(policyLink.URL, showPolicy)
	o.Form(policyLink.URL+"/edit", policyForm, savePolicy)
	o.Form(policyLink.URL+"/delete", deletePolicyForm, deletePolicy)
}

// policyFields returns the settings of the password policy, and whether the account has one of its own.
func policyFields(r *page.Request) (_ []ui.Field, custom bool, _ error) {
	out, err := r.Call[wire.GetAccountPasswordPolicyOutput](&wire.GetAccountPasswordPolicyInput{})
	if err != nil && cloud.FaultCode(err) != cloud.NoSuchEntity {
		return nil, false, err
	}
	p := cmp.Or(out.PasswordPolicy, &wire.PasswordPolicy{MinimumPasswordLength: new(int64(8))})
	box := func(name, label string, on *bool) ui.Field {
		return ui.Field{Name: name, Label: label, Type: ui.Checkbox, Value: strconv.FormatBool(query.Val(on))}
	}
	number := func(name, label, help string, n *int64) ui.Field {
		f := ui.Field{Name: name, Label: label, Type: ui.Integer, Help: help}
		if query.Val(n) > 0 {
			f.Value = strconv.FormatInt(*n, 10)
		}
		return f
	}
	return []ui.Field{
		number("MinimumPasswordLength", "Minimum length", "From 6 to 128.", p.MinimumPasswordLength),
		box("RequireUppercaseCharacters", "Require an upper-case letter", p.RequireUppercaseCharacters),
		box("RequireLowercaseCharacters", "Require a lower-case letter", p.RequireLowercaseCharacters),
		box("RequireNumbers", "Require a digit", p.RequireNumbers),
		box("RequireSymbols", "Require a symbol", p.RequireSymbols),
		box("AllowUsersToChangePassword", "Let all users change their own password", p.AllowUsersToChangePassword),
		number("PasswordReusePrevention", "Earlier passwords that cannot be reused", "At most 24.",
			p.PasswordReusePrevention),
		number("MaxPasswordAge", "Days until a password expires", "At most 1,095. Leave it empty for never.",
			p.MaxPasswordAge),
		box("HardExpiry", "Only an administrator can replace an expired password", p.HardExpiry),
	}, err == nil, nil
}

const defaultPolicy = "A password then needs 8 characters, of at least three of these types: upper-case letters, " +
	"lower-case letters, digits and symbols. Only users whose policies allow it can change their own password."

func showPolicy(r *page.Request) (*ui.Page, error) {
	fields, custom, err := policyFields(r)
	p := &ui.Page{Title: policyLink.Text, Parent: kind.Index(),
		Actions: []ui.Action{r.Action("Edit", policyLink.URL+"/edit", "iam:UpdateAccountPasswordPolicy").As(ui.Primary)}}
	if !custom {
		p.Body = []ui.Component{ui.Empty{Text: "The account has no policy of its own. " + defaultPolicy}}
		return p, err
	}
	var d ui.Details
	for _, f := range fields {
		if f.Type == ui.Checkbox {
			d.Add(f.Label, ui.YesNo(f.Value == "true"))
		} else {
			d.Add(f.Label, ui.Text(f.Value))
		}
	}
	p.Body = []ui.Component{d}
	p.Actions = append(p.Actions,
		r.Action("Delete", policyLink.URL+"/delete", "iam:DeleteAccountPasswordPolicy").As(ui.Danger))
	return p, nil
}

func policyForm(r *page.Request) (*ui.Page, error) {
	fields, _, err := policyFields(r)
	return &ui.Page{Title: "Edit the password policy", Parent: policyLink,
		Intro: "The expiry also applies to existing passwords. The other rules apply when a password is set.",
		Form:  &ui.Form{Submit: "Save", Permission: "iam:UpdateAccountPasswordPolicy", Fields: fields}}, err
}

func savePolicy(r *page.Request) (page.Outcome, error) {
	in := r.Bind(&wire.UpdateAccountPasswordPolicyInput{}, "MinimumPasswordLength", "RequireUppercaseCharacters",
		"RequireLowercaseCharacters", "RequireNumbers", "RequireSymbols", "AllowUsersToChangePassword",
		"PasswordReusePrevention", "MaxPasswordAge", "HardExpiry")
	return page.Done(policyLink.URL, "Saved the password policy."), r.Exec(in)
}

func deletePolicyForm(*page.Request) (*ui.Page, error) {
	return ui.Confirmation{Verb: "Delete", What: "the password policy", Parent: policyLink, Effect: defaultPolicy,
		Permission: "iam:DeleteAccountPasswordPolicy"}.Page(), nil
}

func deletePolicy(r *page.Request) (page.Outcome, error) {
	return page.Done(policyLink.URL, "Deleted the password policy."), r.Exec(&wire.DeleteAccountPasswordPolicyInput{})
}
