package store

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
)

// A RevivalPolicy says how a module's deleted rows return from a backup into the running cloud, alone or with their
// account. A table without a rule stays deleted.
//
// Nothing shows what its owner changed between the backup and the deletion. So a row must return without the access
// that it granted, and without the orders that it gave.
type RevivalPolicy struct {
	Rules []RevivalRule

	// Items are the resource types that can return alone.
	Items []Item
}

// A RevivalRule lets the rows of a table return.
type RevivalRule struct {
	table  *table
	adjust func(row any) bool
}

// Revive returns a rule for all rows of a table.
func Revive(t AnyTable) RevivalRule {
	return RevivalRule{t.untyped(), func(any) bool { return true }}
}

// ReviveIf returns a rule for the rows that adjust accepts. It may change them.
func ReviveIf[T any](t *Table[T], adjust func(*T) bool) RevivalRule {
	return RevivalRule{t.untyped(), func(row any) bool { return adjust(row.(*T)) }}
}

// An Item is a resource type that eucad restore can restore alone.
type Item struct {
	Noun  string // "log group"; the command's option is named after it
	Table AnyTable
	Note  string // a sentence for the operator about how such resources return

	// Rebuilt says that the caller makes the item's own row, which no rule lets return.
	Rebuilt bool

	// Numbered says that several items have one name, as the versions of a layer do.
	Numbered bool

	// AddParts, if it is set, adds the rows that the resource in v needs.
	AddParts func(ctx context.Context, backup Rx, v *Revival) error

	// Settle, if it is set, adjusts the rows that the resource shares with others, after it has returned.
	Settle func(ctx context.Context, tx Tx, v *Revival) error
}

// Missing returns the IDs of the items that an account has in a backup, and no longer has.
func (i *Item) Missing(ctx context.Context, backup, now Rx, account string) ([]string, error) {
	query := "SELECT id FROM " + string(i.Table.untyped().Kind) + " WHERE account_id = ? ORDER BY id"
	saved, err1 := backup.texts(ctx, query, account)
	current, err2 := now.texts(ctx, query, account)
	return slices.DeleteFunc(saved, func(id string) bool {
		_, exists := slices.BinarySearch(current, id)
		return exists
	}), cmp.Or(err1, err2)
}

// AccountItem is an account with the rows of all modules.
var AccountItem = Item{Noun: "account", Table: Accounts, Rebuilt: true, AddParts: addAccountRows}

// A TrafficOwner is a row that has data in a traffic database.
type TrafficOwner interface {
	TrafficID() string // see traffic.Content
}

// A FileOwner is a row that has a file in its module's Files.
type FileOwner interface {
	File() (folder, name string)
}

// revive turns a row of a backup into the one that returns, and reports whether it does.
func (rx Rx) revive(t *table, row any) bool {
	for _, m := range rx.c.modules {
		if n := slices.IndexFunc(m.Revival.Rules, func(r RevivalRule) bool { return r.table == t }); n >= 0 {
			return m.Revival.Rules[n].adjust(row)
		}
	}
	return false
}

// isResource reports whether the rows of a table mean something to their owner.
func (rx Rx) isResource(t *table) bool {
	return t.Kind != KindAccount &&
		!slices.ContainsFunc(rx.c.modules, func(m Module) bool { return slices.Contains(m.Bookkeeping, t.Kind) })
}

// CountResources returns how many rows an account has of each kind, apart from bookkeeping.
func (rx Rx) CountResources(ctx context.Context, account string) (map[Kind]int64, error) {
	counts := map[Kind]int64{}
	for _, t := range tablesOf(rx.c.modules) {
		if !rx.isResource(t) {
			continue
		}
		var n int64
		if err := rx.Row(ctx, "SELECT COUNT(*) FROM "+string(t.Kind)+" WHERE account_id = ?", account).Scan(&n); err != nil {
			return nil, err
		}
		if n > 0 {
			counts[t.Kind] = n
		}
	}
	return counts, nil
}

// DenyStatements returns a policy document without its other statements, or "" if it denies nothing.
func DenyStatements(policy string) string {
	var document map[string]json.RawMessage
	if json.Unmarshal([]byte(policy), &document) != nil {
		return ""
	}
	var statements []json.RawMessage
	if json.Unmarshal(document["Statement"], &statements) != nil {
		statements = []json.RawMessage{document["Statement"]}
	}
	statements = slices.DeleteFunc(statements, func(text json.RawMessage) bool {
		var s struct{ Effect string }
		return json.Unmarshal(text, &s) != nil || s.Effect != "Deny"
	})
	if len(statements) == 0 {
		return ""
	}
	document["Statement"], _ = json.Marshal(statements) // all parts have just been parsed
	text, _ := json.Marshal(document)
	return string(text)
}
