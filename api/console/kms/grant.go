package kms

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"eucad/api/console/cache"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/kms/wire"
	"eucad/api/query"
)

func listGrants(k *key, id *string) ([]wire.GrantListEntry, error) {
	return k.r.All(&wire.ListGrantsInput{KeyId: &k.ID, GrantId: id},
		func(out *wire.ListGrantsOutput) []wire.GrantListEntry { return out.Grants })
}

// requiredContext shows the encryption context that a grant requires.
func requiredContext(c wire.GrantConstraints) (v ui.Value) {
	pairs := c.EncryptionContextSubset
	if c.EncryptionContextEquals != nil {
		pairs, v.Note = c.EncryptionContextEquals, "and no other pairs"
	}
	for _, key := range slices.Sorted(maps.Keys(pairs)) {
		v.Items = append(v.Items, ui.Text(key+"="+pairs[key]))
	}
	return v
}

func grantSection(k *key) ui.Section {
	r := k.r
	// The key's policy decides, and can change while the grants are cached.
	if err := r.Exec(&wire.ListGrantsInput{KeyId: &k.ID, Limit: new(int64(1))}); err != nil {
		return ui.Box("Grants", ui.Failed(err))
	}
	t := ui.Table{Label: "Grants", Columns: []string{"Grantee", "Operations", "Encryption context", ""},
		Empty: ui.Empty{Text: "No grants. A grant lets a user, role or account use the key without a change of policy."}}
	read := func(rows *page.Rows) error {
		grants, err := page.Items(r, page.Collection[wire.GrantListEntry]{Name: "grants of " + k.ID, Table: "kms_grant",
			Key:  func(x *wire.GrantListEntry) (id, order string) { return *x.GrantId, "" },
			List: func([]string) ([]wire.GrantListEntry, error) { return listGrants(k, nil) }})
		for _, g := range grants {
			revoke := k.button("Revoke", "/grants/revoke", "kms:RevokeGrant", "grant", *g.GrantId)
			rows.Add(*g.GrantId, ui.Value{Text: query.Val(g.GranteePrincipal), Note: query.Val(g.Name), Keywords: *g.GrantId},
				ui.Text(strings.Join(g.Operations, ", ")), requiredContext(query.Val(g.Constraints)),
				ui.Buttons(revoke.As(ui.Danger)))
		}
		return err
	}
	t, _, err := r.Paged(t, page.Listing{Read: read, Watch: cache.Tables("kms_grant")})
	if err != nil {
		return ui.Box("Grants", ui.Failed(err))
	}
	return ui.Section{Title: t.Label, Body: []ui.Component{t},
		Actions: []ui.Action{k.button("Create grant", "/grants/create", "kms:CreateGrant")}}
}

func grantForm(k *key) (*ui.Page, error) {
	offered := k.operations()
	return k.form("Create grant", "", ui.Form{Submit: "Create", Permission: "kms:CreateGrant", Fields: []ui.Field{
		{Name: "GranteePrincipal", Label: "Grantee", Required: true, Help: "The ARN of a user, a role or an account.",
			Causes: []string{"InvalidArn"}},
		{Name: "Operations", Label: "Operations", Type: ui.Checkboxes, Required: true, Options: ui.Options(offered...)},
		{Name: "Name", Label: "Name"}}}), nil
}

func createGrant(r *page.Request) (page.Outcome, error) {
	if len(r.Values("Operations")) == 0 {
		return page.Outcome{}, page.Invalid("Operations", "Choose at least one operation.")
	}
	in := &wire.CreateGrantInput{KeyId: keyID(r), Operations: r.Values("Operations")}
	return change(r, r.Bind(in, "GranteePrincipal", "Name"), "Created the grant.")
}

func revokeForm(k *key) (*ui.Page, error) {
	grants, err := listGrants(k, new(k.r.Value("grant")))
	if err != nil || len(grants) == 0 {
		return nil, cmp.Or(err, page.ErrNotFound)
	}
	return k.confirm(ui.Confirmation{Verb: "Revoke", What: "the grant", Permission: "kms:RevokeGrant",
		Effect: query.Val(grants[0].GranteePrincipal) + " loses these operations at once, unless a policy " +
			"or another grant allows them: " + strings.Join(grants[0].Operations, ", ") + "."}), nil
}

func revokeGrant(r *page.Request) (page.Outcome, error) {
	return change(r, &wire.RevokeGrantInput{KeyId: keyID(r), GrantId: r.Optional("grant")}, "Revoked the grant.")
}
