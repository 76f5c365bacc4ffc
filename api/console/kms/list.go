package kms

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"eucad/api/console/cache"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/kms/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store/base/fold"
)

// maxDescribed bounds the calls for the list, because ListKeys returns only IDs.
const maxDescribed = 200

// An Entry is a key in the account's list.
type Entry struct {
	ID, ARN string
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
	keys, err := page.Items(r, page.Collection[Entry]{Name: "KMS keys", Table: "kms_key",
		Key: func(x *Entry) (id, order string) { return x.ID, "" },
		List: func([]string) ([]Entry, error) {
			return r.All(&wire.ListKeysInput{Limit: new(int64(1000))}, func(out *wire.ListKeysOutput) []Entry {
				return service.Convert(out.Keys, func(k *wire.KeyListEntry) Entry {
					return Entry{ID: *k.KeyId, ARN: *k.KeyArn}
				})
			})
		}})
	if err != nil {
		return nil, err
	}
	aliases, err := allAliases(r)
	byKey := map[string][]string{}
	for _, a := range aliases {
		id := query.Val(a.TargetKeyId)
		byKey[id] = append(byKey[id], *a.AliasName)
	}
	for n := range keys {
		keys[n].Aliases = byKey[keys[n].ID]
	}
	return keys, err
}

func list(r *page.Request) (*ui.Page, error) {
	create := r.Action("Create key", "/kms-keys/create", "kms:CreateKey")
	p := &ui.Page{Title: parent.Text, Actions: []ui.Action{create.As(ui.Primary)}}
	t := ui.Table{Label: parent.Text, Columns: []string{"Key", "State", "Managed by", "Type", "Description", "Created"},
		Empty: ui.Empty{Text: "No keys yet. Create one to control who can decrypt your volumes, objects and secrets.",
			Actions: []ui.Action{create}}}
	t, listed, err := r.Paged(t, page.Listing{Read: func(rows *page.Rows) error { return readRows(r, rows) },
		Filters: []string{"State", "Managed by"}, Watch: cache.Tables("kms_key", "kms_alias", "kms_grant")})
	if err != nil && listed.Count == 0 && !listed.More {
		return nil, err
	} else if err != nil {
		p.Body = append(p.Body, ui.Failed(err))
	}
	for _, row := range t.Rows { // who may describe a key also depends on its grants, and its policy on the time
		copy(row.Cells[1:], cells(r, row.ID))
	}
	p.Intro, p.Body = listed.Note, append(p.Body, t)
	return p, nil
}

func readRows(r *page.Request, rows *page.Rows) error {
	keys, err := Keys(r)
	if len(keys) > maxDescribed {
		rows.More, rows.Note = true, fmt.Sprintf("The list shows %d of %d keys at most. "+
			"Search for an alias or an ID to find others.", maxDescribed, len(keys))
	}
	narrow := fold.NewQuery(rows.Search)
	keys = slices.DeleteFunc(keys, func(e Entry) bool { return !narrow.Matches(fold.Text(e.Link().Text + " " + e.ID)) })
	keys = keys[:min(len(keys), maxDescribed)]
	ui.SortFunc(keys, func(a, b Entry) int { return new(a.Link()).Compare(new(b.Link())) })
	known, knownErr := page.Indexed(r, "described KMS keys", cache.Watch{Rows: "kms_key", Tables: []string{"kms_grant"}},
		func(ids []string) (entries []cache.Entry[[]ui.Value], _ error) {
			if ids == nil {
				ids = slices.Sorted(slices.Values(service.Convert(keys, func(e *Entry) string { return e.ID })))
			}
			for _, id := range ids {
				entries = append(entries, cache.Entry[[]ui.Value]{ID: id, Value: cells(r, id)})
			}
			return entries, nil
		})
	for _, e := range keys {
		var rest []ui.Value
		if k := known.Find(e.ID); k != nil {
			rest = k.Value
		} else {
			rest = cells(r, e.ID)
		}
		rows.Add(e.ID, append([]ui.Value{e.Link()}, rest...)...)
	}
	return cmp.Or(err, knownErr)
}

// cells returns those of a key after its name.
func cells(r *page.Request, id string) []ui.Value {
	k, err := describe(r, id)
	state := k.state()
	if err != nil { // each key has its own policy
		state = ui.Badge(ui.Failed(err).Title, ui.Warning)
	}
	return []ui.Value{state, ui.Text(managers[query.Val(k.KeyManager)]), k.spec(),
		ui.Text(query.Val(k.Description)), ui.Time(query.Val(k.CreationDate))}
}
