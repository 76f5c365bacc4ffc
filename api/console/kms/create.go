package kms

import (
	"cmp"
	"slices"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/kms/wire"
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
	alias, err := freeAlias(r)
	if err != nil {
		return page.Outcome{}, err
	}
	out, err := r.Call[wire.CreateKeyOutput](r.Bind(&wire.CreateKeyInput{}, "Description", "KeyUsage", "KeySpec"))
	if err != nil {
		return page.Outcome{}, err
	}
	id := *out.KeyMetadata.KeyId
	if alias != "" {
		if err := r.Exec(&wire.CreateAliasInput{AliasName: &alias, TargetKeyId: &id}); err != nil {
			return page.Partly(Link(id).URL, "Created the key, but not its alias.", err), nil
		}
	}
	return page.Done(Link(id).URL, "Created the key."), nil
}

// freeAlias returns the form's alias, or "" if it has none. The alias is checked before the key exists, because
// deleting a key takes at least seven days.
func freeAlias(r *page.Request) (string, error) {
	if r.Value(aliasField.Name) == "" {
		return "", nil
	}
	name, err := postedAlias(r)
	if err != nil {
		return "", err
	}
	if !r.May("kms:CreateAlias") {
		return "", page.Invalid(aliasField.Name, "An alias needs the permission kms:CreateAlias. Leave this empty.")
	}
	aliases, err := allAliases(r)
	taken := slices.ContainsFunc(aliases, func(a wire.AliasListEntry) bool { return *a.AliasName == name })
	if ui.Denied(err) {
		_, err = describe(r, name)
		taken, err = err == nil, nil
	}
	if taken {
		return "", page.Invalid(aliasField.Name, "The alias %s already exists.", name)
	}
	return name, err
}
