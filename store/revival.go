package store

import (
	"context"
	"crypto/rand"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"eucad/store/cloud"
	"eucad/store/sql/postgres"
)

// A Revival holds the rows with which one deleted resource or account returns from a backup into the running cloud.
// They keep their IDs, and replace only rows that their owner no longer sees, as in the Recycle Bin.
type Revival struct {
	Item
	ID, Name, Owner string

	// Account is set for AccountItem. The caller stores it before Apply.
	Account *cloud.Account

	// Returning and LeftOut count resources by kind.
	Returning, LeftOut map[Kind]int64

	rows []revivedRow
}

type revivedRow struct {
	table *table
	value any
	tags  []cloud.Tag
}

// FindInBackup returns the ID of a row, given its ID, its ARN, or a name or Name tag that only it has.
func (rx Rx) FindInBackup(ctx context.Context, table AnyTable, noun, name string) (string, error) {
	ids, err := rx.texts(ctx, "SELECT id FROM "+string(table.untyped().Kind)+` AS t WHERE id = ?1 OR body ->> 'Name' = ?1
		OR (SELECT value FROM tag WHERE account_id = t.account_id AND resource_id = t.id AND key = 'Name') = ?1
		ORDER BY id`, name)
	switch {
	case err != nil:
		return "", err
	case slices.Contains(ids, name): // a tenant may have named its own resource after that ID
		return name, nil
	case len(ids) == 0:
		return "", fmt.Errorf("the backup has no %s %q; eucad backup show lists its contents", noun, name)
	case len(ids) > 1:
		return "", fmt.Errorf("the backup has several %ss named %q; use one of these instead: %s", noun, name,
			strings.Join(ids, ", "))
	}
	return ids[0], nil
}

// A Named is a row as an operator knows it.
type Named struct{ ID, Account, Name string }

// ListNamed returns all rows of a table, with their names or Name tags.
func (rx Rx) ListNamed(ctx context.Context, table AnyTable) (all []Named, _ error) {
	rows, err := rx.Query(ctx, `SELECT id, account_id, COALESCE(body ->> 'Name',
		(SELECT value FROM tag WHERE account_id = t.account_id AND resource_id = t.id AND key = 'Name'), '')
		FROM `+string(table.untyped().Kind)+` AS t ORDER BY id`)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		var n Named
		if err := rows.Scan(&n.ID, &n.Account, &n.Name); err != nil {
			return nil, err
		}
		all = append(all, n)
	}
	return all, rows.Err()
}

// ReadRevival finds an item in a backup's store; see FindInBackup.
func (rx Rx) ReadRevival(ctx context.Context, item Item, name string) (_ *Revival, err error) {
	v := &Revival{Item: item, Returning: map[Kind]int64{}, LeftOut: map[Kind]int64{}}
	t := item.Table.untyped()
	if v.ID, err = rx.FindInBackup(ctx, item.Table, item.Noun, name); err != nil {
		return nil, err
	}
	err = rx.Row(ctx, "SELECT account_id, COALESCE(body ->> 'Name', '') FROM "+string(t.Kind)+" WHERE id = ?", v.ID).
		Scan(&v.Owner, &v.Name)
	if err == nil && !item.Rebuilt {
		if err = v.Add(ctx, rx, item.Table, v.ID); err == nil && len(v.rows) == 0 {
			err = fmt.Errorf("the %s %s was unfinished or had failed when the backup was made; use another", item.Noun, v.ID)
		}
	}
	if err == nil && item.AddParts != nil {
		err = item.AddParts(ctx, rx, v)
	}
	return v, err
}

// Add adds those of the backup's rows ids that belong to the Owner, and that their module lets return.
func (v *Revival) Add(ctx context.Context, backup Rx, t AnyTable, ids ...string) error {
	return v.add(ctx, backup, t.untyped(), "account_id = ? AND id "+InList, v.Owner, List(ids))
}

func (v *Revival) add(ctx context.Context, backup Rx, t *table, cond string, args ...any) error {
	out, rows := t.newList()
	err := t.rows(ctx, backup, out, t.where(cond), args...)
	for i := 0; err == nil && i < rows.Len(); i++ {
		row, counts := revivedRow{table: t, value: rows.at(i)}, v.LeftOut
		if backup.revive(t, row.value) {
			if id, _ := t.key(row.value); len(t.Prefixes) > 0 {
				row.tags, err = backup.Tags(ctx, v.Owner, "", id)
			}
			v.rows, counts = append(v.rows, row), v.Returning
		}
		if backup.isResource(t) {
			counts[t.Kind]++
		}
	}
	return err
}

// addAccountRows has the account return suspended and without sessions, because the operator's last orders for it were
// deleted with it.
func addAccountRows(ctx context.Context, backup Rx, v *Revival) error {
	a, _, err := Accounts.Find(ctx, backup, v.ID)
	if a.State != cloud.AccountActive {
		return fmt.Errorf("the account %s was already being deleted when the backup was made; use an earlier one", a.Name)
	}
	a.Suspended, a.SessionEpoch, a.SerialConsole, a.DeleteAt = true, rand.Text(), false, time.Time{}
	a.Held, a.StaysSuspended = false, false
	v.Account = &a
	for _, t := range tablesOf(backup.c.modules) {
		if err == nil && t.Kind != KindAccount {
			err = v.add(ctx, backup, t, "account_id = ?", v.ID)
		}
	}
	return err
}

// RevivedRows returns the rows that have the type T, which is a pointer or an interface.
func RevivedRows[T any](v *Revival) (all []T) {
	for _, row := range v.rows {
		if value, ok := row.value.(T); ok {
			all = append(all, value)
		}
	}
	return all
}

// Notes returns those of the items of which some return.
func (v *Revival) Notes(items []Item) (notes []string) {
	for _, item := range items {
		if item.Note != "" && v.Returning[item.Table.untyped().Kind] > 0 {
			notes = append(notes, item.Note)
		}
	}
	return notes
}

// CheckAbsent returns a Fault if the item's ID is in use, or its owner has another of that name.
func (v *Revival) CheckAbsent(ctx context.Context, rx Rx) error {
	t := v.Table.untyped()
	cond, args := "id = ?", []any{v.ID}
	if !v.Numbered {
		cond, args = cond+" OR account_id = ? AND body ->> 'Name' = ?", append(args, v.Owner, v.Name)
	}
	out, rows := t.newList()
	err := t.rows(ctx, rx, out, t.where(cond), args...)
	for i := range rows.Len() {
		if id, owner := t.key(rows.at(i)); owner != v.Owner || t.sees(owner, rows.at(i)) {
			return cloud.Faultf("IncorrectState", "The %s %s exists, and a restore replaces nothing. If its deletion is "+
				"only scheduled, its owner can cancel that. To get the backup's instead, first delete it completely.", v.Noun, id)
		}
	}
	return err
}

// Apply adds the rows that the cloud lacks. No quota applies. It returns the rows that it has left out because another
// account now has their ID or unique name.
func (v *Revival) Apply(ctx context.Context, tx Tx) (taken []string, err error) {
	for _, row := range v.rows {
		id, _ := row.table.key(row.value)
		if ok, err := row.put(ctx, tx); err != nil {
			return nil, err
		} else if !ok {
			taken = append(taken, strings.ReplaceAll(string(row.table.Kind), "_", " ")+" "+id)
		}
	}
	if v.Settle != nil {
		err = v.Settle(ctx, tx, v)
	}
	return taken, err
}

// put reports whether the row's owner has it afterwards.
func (row revivedRow) put(ctx context.Context, tx Tx) (bool, error) {
	t := row.table
	id, owner := t.key(row.value)
	current := reflect.New(t.slice.Elem()).Interface()
	exists, err := t.find(ctx, tx, id, current)
	if _, currentOwner := t.key(current); err != nil || exists && (currentOwner != owner || t.sees(owner, current)) {
		return currentOwner == owner, err
	}
	if exists { // policies may depend on its newer tags
		row.tags = nil
	}
	err = tx.Try(ctx, func() error { return t.write(ctx, tx, Replacing, t.upsert, row.value) })
	if violatesUnique(err) || postgres.Code(err) == postgres.UniqueViolation {
		return false, nil
	}
	for i := 0; err == nil && i < len(row.tags); i++ {
		err = tx.PutTag(ctx, owner, row.tags[i])
	}
	return true, err
}

// TrafficOwners returns the row ID of each TrafficOwner, by its TrafficID.
func (rx Rx) TrafficOwners(ctx context.Context) (map[string]string, error) {
	ids := map[string]string{}
	for _, t := range tablesOf(rx.c.modules) {
		if !reflect.PointerTo(t.slice.Elem()).Implements(reflect.TypeFor[TrafficOwner]()) {
			continue
		}
		out, rows := t.newList()
		if err := t.every(ctx, rx, out); err != nil {
			return nil, err
		}
		for i := range rows.Len() {
			ids[rows.at(i).(TrafficOwner).TrafficID()], _ = t.key(rows.at(i))
		}
	}
	return ids, nil
}
