package kms

import (
	"fmt"
	"strings"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/store/base/fold"
)

// maxDescribed bounds the calls for the list, because ListKeys returns only IDs.
const maxDescribed = 200

// An Entry is a key in the account's list.
type Entry struct {
	ID      string `json:"KeyId"`
	ARN     string `json:"KeyArn"`
	Aliases []string
}

// Link returns a link that shows the key's aliases, or else its ID.
func (e Entry) Link() ui.Value {
	v := Link(e.ID)
	if e.Aliases != nil {
		v.Text, v.Note = strings.Join(e.Aliases, ", "), e.ID
	}
	return v
}

// Keys returns the account's keys. If only their aliases cannot be read, it returns the keys with that error.
func Keys(r *page.Request) ([]Entry, error) {
	keys, err := collect[Entry](r, "kms:ListKeys", input{"Limit": 1000})
	if err != nil {
		return nil, err
	}
	aliases, err := collect[alias](r, "kms:ListAliases", input{})
	byKey := map[string][]string{}
	for _, a := range aliases {
		byKey[a.Key] = append(byKey[a.Key], a.AliasName)
	}
	for n := range keys {
		keys[n].Aliases = byKey[keys[n].ID]
	}
	return keys, err
}

func list(r *page.Request) (*ui.Page, error) {
	keys, err := Keys(r)
	create := r.Action("Create key", "/kms-keys/create", "kms:CreateKey")
	p := &ui.Page{Title: parent.Text, Actions: []ui.Action{create.As(ui.Primary)}}
	if err != nil && keys == nil {
		return nil, err
	} else if err != nil {
		p.Body = append(p.Body, ui.Failed(err))
	}
	var narrow fold.Query
	if len(keys) > maxDescribed {
		narrow = fold.NewQuery(r.Value("q"))
		p.Intro = fmt.Sprintf("The list shows %d of %d keys at most. Search for an alias or an ID to find others.",
			maxDescribed, len(keys))
	}
	t := ui.Table{Label: parent.Text, Columns: []string{"Key", "State", "Managed by", "Type", "Description", "Created"},
		Empty: ui.Empty{Text: "No keys yet. Create one to control who can decrypt your volumes, objects and secrets.",
			Actions: []ui.Action{create}}}
	for _, e := range keys {
		if len(t.Rows) == maxDescribed || !narrow.Matches(fold.Text(e.Link().Text+" "+e.ID)) {
			continue
		}
		k, err := describe(r, e.ID)
		state := k.state()
		if err != nil { // each key has its own policy
			state = ui.Badge(ui.Failed(err).Title, ui.Warning)
		}
		t.Add(e.ID, e.Link(), state, ui.Text(managers[k.KeyManager]),
			ui.Value{Text: k.KeySpec, Note: findUsage(k.KeyUsage).label},
			ui.Text(k.Description), k.CreationDate.value())
	}
	ui.SortFunc(t.Rows, func(a, b ui.Row) int { return a.Cells[0].Compare(&b.Cells[0]) })
	p.Body = append(p.Body, r.List(t, "State", "Managed by"))
	return p, nil
}
