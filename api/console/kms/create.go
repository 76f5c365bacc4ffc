package kms

import (
	"cmp"

	"eucad/api/console/page"
	"eucad/api/console/ui"
)

var descriptionField = ui.Field{Name: "Description", Label: "Description"}

func createForm(r *page.Request) (*ui.Page, error) {
	usage := ui.Field{Name: "KeyUsage", Label: "Usage", Type: ui.Select, Required: true,
		Value: cmp.Or(r.Value("KeyUsage"), usages[0].name)}
	for _, u := range usages {
		usage.Options = append(usage.Options, ui.Option{Value: u.name, Label: u.label})
	}
	spec := ui.Field{Name: "KeySpec", Label: "Type", Type: ui.Select, Required: true,
		Options: ui.Options(findUsage(usage.Value).specs...),
		Help:    "Volumes, objects, parameters and secrets need " + symmetric + "."}
	return &ui.Page{Title: "Create key", Parent: parent,
		Intro: "The key's policy leaves access to the account's IAM policies. You can edit it afterwards.",
		Form: &ui.Form{Submit: "Create", Permission: "kms:CreateKey", Dynamic: true,
			Fields: []ui.Field{aliasField, descriptionField, usage, spec}}}, nil
}

func create(r *page.Request) (page.Outcome, error) {
	var out struct{ KeyMetadata key }
	in := input{"Description": r.Value("Description"), "KeyUsage": r.Value("KeyUsage"), "KeySpec": r.Value("KeySpec")}
	if err := r.JSON("kms:CreateKey", in, &out); err != nil {
		return page.Outcome{}, err
	}
	id := out.KeyMetadata.ID
	if r.Value(aliasField.Name) != "" {
		if err := pointAlias(r, "kms:CreateAlias", id); err != nil {
			return page.Partly(Link(id).URL, "Created the key, but not its alias.", err), nil
		}
	}
	return page.Done(Link(id).URL, "Created the key."), nil
}
