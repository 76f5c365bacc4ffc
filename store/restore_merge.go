package store

import (
	"context"
	"encoding/json"
	"slices"
)

// Intersect removes from restored what newest lacks. It merges a list of grants.
func Intersect[T comparable](restored, newest []T) []T {
	return slices.DeleteFunc(restored, func(v T) bool { return !slices.Contains(newest, v) })
}

// MergeResourcePolicy merges a resource's policy and its bindings. Two documents cannot be intersected, so the newest
// one applies. The last policy of a deleted resource is unknown, so it returns with only the backup's Deny statements.
func MergeResourcePolicy(
	policy *string, bindings *map[string]string, newest string, newestBindings map[string]string, deleted bool,
) {
	if deleted {
		*policy = DenyStatements(*policy)
	} else {
		*policy, *bindings = newest, newestBindings
	}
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

// DropDangling returns a rule that deletes the rows of t in which column names a missing row of parent. Policies
// decide table by table, so a row can be kept while its parent is dropped.
func DropDangling(t AnyTable, column string, parent AnyTable) RestoreRule {
	core := t.untyped()
	query := core.where(column + " <> '' AND " + column + " NOT IN (SELECT id FROM " + string(parent.untyped().Kind) + ")")
	return func(ctx context.Context, r *Restoration) error {
		out, rows := core.newList()
		err := core.query(ctx, r, out, query)
		for i := 0; err == nil && i < rows.Len(); i++ {
			err = core.delete(ctx, r.Tx, rows.at(i))
		}
		return err
	}
}

// KeepRecreated takes the newest version of each row whose incarnation has changed, if the traffic database with their
// data is not rolled back.
func KeepRecreated[T any](
	ctx context.Context, r *Restoration, t *Table[T], database string, incarnation func(*T) string,
) error {
	if !slices.Contains(r.KeptTrafficDBs, database) {
		return nil
	}
	var ids []string
	for c := range ChangesOf(r, t) {
		if c.Modified() && incarnation(c.Backup) != incarnation(c.Newest) {
			if err := t.Put(ctx, r.Tx, *c.Newest); err != nil {
				return err
			}
			ids = append(ids, c.ID)
		}
	}
	r.NoteList("These were recreated after the backup, and keep their newer settings and data", ids)
	return nil
}

// EachRestored calls fn with each changed or deleted row that the restored store has, and its newest version or nil.
func EachRestored[T any](ctx context.Context, r *Restoration, t *Table[T], fn func(restored, newest *T) error) error {
	for c := range ChangesOf(r, t) {
		row, ok, err := t.Find(ctx, r, c.ID)
		if ok {
			err = fn(&row, c.Newest)
		}
		if err != nil && !Damaged(err) {
			return err
		}
	}
	return nil
}
