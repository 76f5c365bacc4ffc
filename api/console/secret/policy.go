package secret

import (
	"eucad/api/console/iam/entity"
	"eucad/api/console/page"
	"eucad/api/console/ui"
)

func readPolicy(r *page.Request) (string, error) {
	var out struct{ ResourcePolicy string }
	err := call(r, "secretsmanager:GetResourcePolicy", input{}, &out)
	return out.ResourcePolicy, err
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
		return change(r, "secretsmanager:DeleteResourcePolicy", input{}, "Deleted the policy.")
	}
	out, err := change(r, "secretsmanager:PutResourcePolicy",
		input{"ResourcePolicy": r.Text("PolicyDocument"), "BlockPublicPolicy": true}, "Saved the policy.")
	return out, page.InField("PolicyDocument", err)
}
