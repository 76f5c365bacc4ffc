package secret

import (
	"eucad/api/console/iam/entity"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/query"
	"eucad/api/secretsmanager/wire"
)

func readPolicy(r *page.Request) (string, error) {
	out, err := r.Call[wire.GetResourcePolicyOutput](&wire.GetResourcePolicyInput{SecretId: secretID(r)})
	return query.Val(out.ResourcePolicy), err
}

func policy(r *page.Request) ui.Section {
	const title = "Resource policy"
	document, err := readPolicy(r)
	if err != nil {
		return ui.Box(title, ui.Failed(err))
	}
	s := ui.Box(title, ui.Code{Label: "Policy", Text: entity.Indent(document)})
	if document == "" {
		s = ui.Box(title, ui.Empty{Text: "None. Only this account can use the secret."})
	}
	s.Actions = []ui.Action{button(r, "Edit policy", "/secrets/policy", "secretsmanager:PutResourcePolicy")}
	return s
}

func policyForm(r *page.Request) (*ui.Page, error) {
	document, err := readPolicy(r)
	field := entity.DocumentField(document)
	field.Required, field.Help = false, "Leave this empty to delete the policy. A public policy is refused."
	return &ui.Page{Title: "Edit resource policy", Parent: link(r.Value("name")),
		Intro: "Another account also needs access to the secret's KMS key, which must not be the default one.",
		Form:  &ui.Form{Submit: "Save", Permission: "secretsmanager:PutResourcePolicy", Fields: []ui.Field{field}}}, err
}

func putPolicy(r *page.Request) (page.Outcome, error) {
	if r.Value("PolicyDocument") == "" {
		return change(r, &wire.DeleteResourcePolicyInput{SecretId: secretID(r)}, "Deleted the policy.")
	}
	out, err := change(r, &wire.PutResourcePolicyInput{SecretId: secretID(r),
		ResourcePolicy: new(r.Text("PolicyDocument")), BlockPublicPolicy: new(true)}, "Saved the policy.")
	return out, page.InField("PolicyDocument", err)
}
