package store

import (
	"fmt"
	"reflect"
	"slices"
)

// A RestorePolicy says what a restore does with the rows of one table that have changed since the backup. Every table
// needs one, in Module.Restore.
//
// Choose it by two rules. A restore never widens access. And it never lifts a protection or revives a withdrawn order.
// A row that grants access or gives an order therefore needs Follow or KeepNewest, and a resource that has such fields
// needs Merge.
type RestorePolicy struct {
	Kind Kind

	table *table // nil for an auxiliary table
	query string // selects each row's ID, account and JSON body; "" if the rows are not compared

	merge                  func(restored, newest any)
	staysDeleted, keepsNew bool
	silent                 bool
	ignored                []string
}

// Bookkeeping rolls a table back without comparing it. It is for rows that eucad derives or keeps for itself.
func Bookkeeping(kind Kind) RestorePolicy { return RestorePolicy{Kind: kind} }

// RollBack takes the backup's rows, and names the differences in the report.
func RollBack(t AnyTable) RestorePolicy {
	core := t.untyped()
	return RestorePolicy{Kind: core.Kind, table: core, query: "SELECT id, account_id, body FROM " + string(core.Kind)}
}

// RollBackValues is RollBack for an auxiliary table. The other arguments are SQL expressions of a row. A RestoreRule
// reads the differences with ValueChanges.
func RollBackValues(kind Kind, id, account, value, where string) RestorePolicy {
	return RestorePolicy{Kind: kind,
		query: fmt.Sprintf("SELECT %s, %s, json_quote(%s) FROM %s WHERE %s", id, account, value, kind, where)}
}

// Merge is RollBack, but merge carries fields of the newest version over to the restored row. If the row was deleted,
// newest is the zero value, so that the row returns without what it had granted.
func Merge[T any](t *Table[T], merge func(restored, newest *T)) RestorePolicy {
	p := RollBack(t)
	p.merge = func(restored, newest any) { merge(restored.(*T), newest.(*T)) }
	return p
}

// Follow keeps all changes and deletions of the backup's rows. Newer rows are dropped.
func Follow(t AnyTable) RestorePolicy {
	p := RollBack(t).StaysDeleted()
	p.merge = func(restored, newest any) { reflect.ValueOf(restored).Elem().Set(reflect.ValueOf(newest).Elem()) }
	return p
}

// KeepNewest is Follow that also keeps the newer rows of the backup's accounts. It is for tables in which a new row
// can restrict access, or replace a revoked one.
func KeepNewest(t AnyTable) RestorePolicy {
	p := Follow(t)
	p.keepsNew = true
	return p
}

// StaysDeleted keeps deleted rows from returning.
func (p RestorePolicy) StaysDeleted() RestorePolicy {
	p.staysDeleted = true
	return p
}

// Silently leaves the table out of the report.
func (p RestorePolicy) Silently() RestorePolicy {
	p.silent = true
	return p
}

// Ignoring names fields that eucad updates by itself, such as the time of the last use. They do not make a version of
// a row newer than another.
func (p RestorePolicy) Ignoring(fields ...string) RestorePolicy {
	p.ignored = fields
	return p
}

// RestorePolicies returns the engine's policies, followed by those of the modules. It fails unless each of their
// Tables has exactly one.
func RestorePolicies(modules ...Module) ([]RestorePolicy, error) {
	all := enginePolicies()
	for _, m := range modules {
		all = append(all, m.Restore...)
	}
	count := map[Kind]int{}
	for _, p := range all {
		count[p.Kind]++
		for _, name := range p.ignored {
			if _, ok := p.rowType().FieldByName(name); !ok {
				return nil, fmt.Errorf("the restore policy of %s ignores the unknown field %s", p.Kind, name)
			}
		}
	}
	for _, t := range tablesOf(modules) {
		if n := count[t.Kind]; n != 1 {
			return nil, fmt.Errorf("the table %s has %d restore policies: it needs one in Module.Restore", t.Kind, n)
		}
	}
	return all, nil
}

func (p *RestorePolicy) rowType() reflect.Type {
	if p.table == nil {
		return reflect.TypeFor[string]()
	}
	return p.table.slice.Elem()
}

// decode returns a pointer to the row in body, or to the zero value if body is "".
func (p *RestorePolicy) decode(body string) (any, error) {
	row := reflect.New(p.rowType()).Interface()
	if body == "" {
		return row, nil
	}
	return row, Decode([]byte(body), row)
}

// differingFields returns the fields in which two bodies differ. An unreadable body counts as the zero value.
func (p *RestorePolicy) differingFields(a, b string) (fields []string) {
	switch {
	case a == b:
		return nil
	case p.table == nil:
		return []string{"Value"}
	}
	rowA, _ := p.decode(a)
	rowB, _ := p.decode(b)
	for field, x := range reflect.ValueOf(rowA).Elem().Fields() {
		y := reflect.ValueOf(rowB).Elem().FieldByIndex(field.Index)
		empty := (x.Kind() == reflect.Slice || x.Kind() == reflect.Map) && x.Len()+y.Len() == 0
		if field.IsExported() && !empty && !slices.Contains(p.ignored, field.Name) &&
			!reflect.DeepEqual(x.Interface(), y.Interface()) {
			fields = append(fields, field.Name)
		}
	}
	return fields
}

// same reports whether two bodies are the same version of a row. "" stands for no row.
func (p *RestorePolicy) same(a, b string) bool {
	return (a == "") == (b == "") && p.differingFields(a, b) == nil
}
