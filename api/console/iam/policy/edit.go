package policy

import (
	"eucad/api/console/iam/entity"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/iam/wire"
	"eucad/api/query"
)

func createForm(*page.Request) (*ui.Page, error) {
	return &ui.Page{Title: "Create policy", Parent: parent,
		Form: &ui.Form{Submit: "Create", Permission: "iam:CreatePolicy", Fields: []ui.Field{
			entity.NameField("PolicyName"),
			{Name: "Description", Label: "Description"},
			entity.DocumentField(entity.ExampleDocument),
		}}}, nil
}

func create(r *page.Request) (page.Outcome, error) {
	out, err := page.Call[wire.CreatePolicyOutput](r, "iam:CreatePolicy", page.Params("PolicyName", r.Value("PolicyName"),
		"Description", r.Value("Description"), "PolicyDocument", r.Text("PolicyDocument")))
	if err != nil {
		return page.Outcome{}, err
	}
	link := entity.PolicyLink(query.Val(out.Policy.Arn))
	return page.Done(link.URL, "Created the policy %s.", link.Text), nil
}

func editForm(r *page.Request) (*ui.Page, error) {
	policy, err := get(r)
	if err != nil {
		return nil, err
	}
	arn := query.Val(policy.Arn)
	document, err := entity.VersionDocument(r, arn, query.Val(policy.DefaultVersionId))
	if err != nil {
		return nil, err
	}
	form := &ui.Form{Submit: "Save", Permission: "iam:CreatePolicyVersion",
		Fields: []ui.Field{entity.DocumentField(document)}}
	all, err := versions(r, arn)
	if err != nil && !ui.Denied(err) {
		return nil, err
	}
	if len(all) >= maxVersions {
		replace := ui.Field{Name: "Replace", Label: "Version to delete", Type: ui.Select,
			Help: "The policy has as many versions as it can have, so saving deletes one."}
		for _, id := range unused(all) {
			replace.Value, replace.Options = id, append(replace.Options, ui.Option{Value: id, Label: id})
		}
		form.Fields = append(form.Fields, replace)
	}
	return &ui.Page{Title: "Edit the policy " + entity.NameOf(arn), Parent: entity.PolicyLink(arn), Form: form,
		Intro: "The document becomes a new version, which applies at once. You can go back to an earlier one."}, nil
}

func edit(r *page.Request) (page.Outcome, error) {
	policy, err := get(r)
	if err != nil {
		return page.Outcome{}, err
	}
	arn, document := query.Val(policy.Arn), r.Text("PolicyDocument")
	var steps []entity.Step
	if old := r.Value("Replace"); old != "" {
		if err := checkDocument(document); err != nil { // a typing error must not cost a version
			return page.Outcome{}, err
		}
		steps = append(steps, step(policy, "Delete the version "+old, "iam:DeletePolicyVersion", "VersionId", old))
	}
	steps = append(steps, step(policy, "Save the new version", "iam:CreatePolicyVersion",
		"PolicyDocument", document, "SetAsDefault", "true"))
	next := entity.PolicyLink(arn).URL
	return entity.Run(r, steps, page.Done(next, "Saved a new version."), next)
}

// step returns a step that calls an action on a policy.
func step(p *wire.Policy, text, action string, pairs ...string) entity.Step {
	arn := query.Val(p.Arn)
	return entity.Step{Text: text, Action: action, Params: page.Params(append(pairs, "PolicyArn", arn)...),
		On: &entity.Entity{ARN: arn, Tags: p.Tags}}
}
