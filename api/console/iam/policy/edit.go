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
	name, err := entity.PostedName(r, "PolicyName")
	if err != nil {
		return page.Outcome{}, err
	}
	out, err := r.Call[wire.CreatePolicyOutput](&wire.CreatePolicyInput{PolicyName: &name,
		Description: r.Optional("Description"), PolicyDocument: new(r.Text("PolicyDocument"))})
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
			Options: []ui.Option{{Label: "Choose one"}}, // a default could be merged into a form that has not shown it
			Help:    "The policy has as many versions as it can have, so saving deletes one."}
		for _, id := range unused(all) {
			replace.Options = append(replace.Options, ui.Option{Value: id, Label: id})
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
	next := entity.PolicyLink(arn).URL
	if !r.Edited("PolicyDocument") { // a copy of the current version could displace an older one
		return page.Done(next, "You did not change the document, so no version was added."), nil
	}
	var steps []entity.Step
	if old := r.Value("Replace"); r.Form.Has("Replace") {
		if err := checkDocument(document); err != nil { // a typing error must not cost a version
			return page.Outcome{}, err
		}
		if old == "" {
			return page.Outcome{}, page.Invalid("Replace", "Choose the version to delete.")
		}
		steps = append(steps, step(policy, "Delete the version "+old,
			&wire.DeletePolicyVersionInput{PolicyArn: &arn, VersionId: &old}))
	}
	steps = append(steps, step(policy, "Save the new version",
		&wire.CreatePolicyVersionInput{PolicyArn: &arn, PolicyDocument: &document, SetAsDefault: new(true)}))
	return entity.Run(r, steps, page.Done(next, "Saved a new version."), next)
}

// step returns a step that calls an action on a policy.
func step(p *wire.Policy, text string, in any) entity.Step {
	return (&entity.Entity{ARN: *p.Arn, Tags: p.Tags}).Plan(text, in)
}
