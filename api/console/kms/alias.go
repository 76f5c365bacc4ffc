package kms

import (
	"strings"

	"eucad/api/console/cache"
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/textfield"
	"eucad/api/console/ui"
	"eucad/api/kms/wire"
)

var aliasField = ui.Field{Name: "AliasName", Label: "Alias", Placeholder: "shop",
	Help: "Letters, digits, dashes, underscores and slashes. Programs name the key as alias/NAME."}

// Suggestions returns the aliases of the account's own keys, for a field that names a key.
func Suggestions(r *page.Request) (options []ui.Option) {
	if !r.May("kms:ListAliases") {
		return nil
	}
	options, _ = lookup.CachedChoices("aliases", cache.Tables("kms_alias"), ownAliases)(r) // the field works without them
	return options
}

func allAliases(r *page.Request) ([]wire.AliasListEntry, error) {
	return page.Items(r, page.Collection[wire.AliasListEntry]{Name: "aliases", Table: "kms_alias",
		Key: func(x *wire.AliasListEntry) (id, order string) {
			return r.Session.Viewer.Account + "/" + *x.AliasName, ""
		},
		List: func([]string) ([]wire.AliasListEntry, error) { return listAliases(r, nil) }})
}

// postedAlias returns the full name of the alias in the form, or why no alias can have it.
func postedAlias(r *page.Request) (string, error) {
	name := "alias/" + strings.TrimPrefix(r.Value(aliasField.Name), "alias/")
	const maxLength = 256
	switch {
	case strings.HasPrefix(name, "alias/aws/"):
		return "", page.Invalid(aliasField.Name, "Aliases that start with aws/ are reserved for AWS managed keys.")
	case name == "alias/" || len(name) > maxLength:
		return "", page.Invalid(aliasField.Name, "Enter 1 to %d characters after alias/.", maxLength-len("alias/"))
	}
	return name, textfield.CheckName(r, aliasField.Name, "-_/")
}

func ownAliases(r *page.Request) (options []ui.Option, _ error) {
	aliases, err := allAliases(r)
	for _, a := range aliases {
		if !strings.HasPrefix(*a.AliasName, "alias/aws/") {
			options = append(options, ui.Options(*a.AliasName)...)
		}
	}
	return options, err
}

func aliasSection(k *key, aliases []wire.AliasListEntry, err error) ui.Section {
	if err != nil {
		return ui.Box("Aliases", ui.Failed(err))
	}
	t := ui.Table{Label: "Aliases", Columns: []string{"Alias", ""}, Empty: ui.Empty{Text: "No aliases."}}
	for _, a := range aliases {
		remove := k.button("Delete alias", "/aliases/delete", "kms:DeleteAlias", "alias", *a.AliasName)
		t.Add("", ui.Mono(*a.AliasName), ui.Buttons(remove.As(ui.Danger)))
	}
	return ui.Section{Title: t.Label, Body: []ui.Component{t},
		Actions: []ui.Action{k.button("Add alias", "/aliases/create", "kms:CreateAlias")}}
}

func aliasForm(k *key) (*ui.Page, error) {
	name := aliasField
	name.Required = true
	return k.form("Add alias", "", ui.Form{Submit: "Save", Permission: "kms:CreateAlias", Fields: []ui.Field{name,
		{Name: "move", Label: "Move it here from another key", Type: ui.Checkbox,
			Help: "Programs that use the alias then use this key. Existing data still needs the other one."}}}), nil
}

func addAlias(r *page.Request) (page.Outcome, error) {
	name, err := postedAlias(r)
	if err != nil {
		return page.Outcome{}, err
	}
	var in any = &wire.CreateAliasInput{AliasName: &name, TargetKeyId: keyID(r)}
	if r.Checked("move") {
		in = &wire.UpdateAliasInput{AliasName: &name, TargetKeyId: keyID(r)}
	}
	out, err := change(r, in, "Saved the alias.")
	return out, page.InField(aliasField.Name, err)
}

func deleteAliasForm(k *key) (*ui.Page, error) {
	return k.confirm(ui.Confirmation{Verb: "Delete", What: k.r.Value("alias"), Permission: "kms:DeleteAlias",
		Effect: "The key stays. Programs that use this alias will fail."}), nil
}

func deleteAlias(r *page.Request) (page.Outcome, error) {
	return change(r, &wire.DeleteAliasInput{AliasName: r.Optional("alias")}, "Deleted the alias.")
}

func listAliases(r *page.Request, key *string) ([]wire.AliasListEntry, error) {
	return r.All(&wire.ListAliasesInput{KeyId: key},
		func(out *wire.ListAliasesOutput) []wire.AliasListEntry { return out.Aliases })
}
