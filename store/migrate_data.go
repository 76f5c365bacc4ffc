package store

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"eucad/store/base/crash"
	"eucad/store/sql/capture"
	"eucad/store/sql/postgres"
)

// A DataMigration converts what earlier releases have stored, where SQL cannot. Open runs it once, after the SQL
// migrations and with the store's key, so a restored backup gets it too. If earlier releases cannot read the result,
// add a SQL migration as well.
type DataMigration struct {
	name string // the key of the setting that records it; never change a released one
	run  func(context.Context, Tx) error

	table   *table // nil unless it converts single rows
	convert func(ctx context.Context, rx Rx, row any) error

	erases string // the SQL table from which it removes plaintext
}

// MigrateRows returns a migration that passes each readable row of a table to convert. It stores only the changed
// bodies: no column changes, and no hook runs.
func MigrateRows[T any](name string, t *Table[T], convert func(context.Context, Rx, *T) error) DataMigration {
	m := DataMigration{name: "migrated/" + name, table: &t.core,
		convert: func(ctx context.Context, rx Rx, row any) error { return convert(ctx, rx, row.(*T)) }}
	m.run = m.convertAll
	return m
}

// Erasing marks a migration of rows that removes secrets. The database's files are then rewritten without them.
func (m DataMigration) Erasing() DataMigration {
	m.erases = string(m.table.Kind)
	return m
}

func (m DataMigration) convertAll(ctx context.Context, tx Tx) error {
	out, rows := m.table.newList()
	err := m.table.every(ctx, tx, out)
	for i := 0; err == nil && i < rows.Len(); i++ {
		var body string
		if body, err = m.convertRow(ctx, tx.Rx, rows.at(i)); body != "" {
			id, _ := m.table.key(rows.at(i))
			err = tx.c.exec(ctx, "UPDATE "+string(m.table.Kind)+" SET body = ? WHERE id = ?", body, id)
		} else if Damaged(err) { // a row that it depends on; eucad check names that
			tx.c.writeOn()
			err = nil
		}
	}
	return err
}

// convertRow returns the new body of a row, or "" if there is none.
func (m DataMigration) convertRow(ctx context.Context, rx Rx, row any) (string, error) {
	before, err := rx.c.encode(row)
	if err != nil {
		return "", err
	}
	if err := m.convert(ctx, rx, row); err != nil {
		return "", err
	}
	after, err := rx.c.encode(row)
	if err != nil || after == before {
		return "", err
	}
	return after, nil
}

// pendingDataMigrations returns those that a store lacks, given a function that reads its settings.
func pendingDataMigrations(modules []Module, setting func(string) (string, error)) (pending []DataMigration, _ error) {
	all := []DataMigration{
		{name: sealedSetting, run: sealOld, erases: "setting"},
		{name: "migrated/client-tokens", run: sealTokens, erases: "client_token"},
	}
	for _, m := range modules {
		all = append(all, m.Migrations...)
	}
	for _, m := range all {
		if done, err := setting(m.name); err != nil {
			return nil, err
		} else if done == "" {
			pending = append(pending, m)
		}
	}
	return pending, nil
}

// eraseSetting lists the SQL tables whose plaintext may still be in the database's free space.
const eraseSetting = "erase"

// migrateData runs all pending migrations in one transaction.
func migrateData(ctx context.Context, c *conn) error {
	tx := Tx{Rx{c: c}}
	pending, err := pendingDataMigrations(c.modules, func(key string) (string, error) { return tx.Setting(ctx, key) })
	if err != nil || len(pending) == 0 {
		return err
	}
	isNew, err := Accounts.None(ctx, tx)
	if err != nil {
		return err
	}
	erase, err := tx.Setting(ctx, eraseSetting)
	if err != nil {
		return err
	}
	return c.transaction(func() error {
		if err := capture.Stop(c.Conn); err != nil {
			return err
		}
		for _, m := range pending {
			if !isNew {
				if err := m.run(ctx, tx); err != nil {
					return fmt.Errorf("data migration %s: %w", m.name, err)
				}
				erase = strings.TrimSpace(erase + " " + m.erases)
			}
			if err := tx.PutSetting(ctx, m.name, "1"); err != nil {
				return err
			}
		}
		c.changes, c.changed = c.changes[:0], 0 // for hosts and callers, nothing has changed
		return tx.PutSetting(ctx, eraseSetting, erase)
	})
}

// erasePlaintext follows migrations that have removed secrets. After a failure, the next start tries again.
func (db *DB) erasePlaintext(ctx context.Context, c *conn) error {
	tx := Tx{Rx{c: c}}
	tables, err := tx.Setting(ctx, eraseSetting)
	if err != nil || tables == "" {
		return err
	}
	crash.Before("vacuum", "")
	if c.file != nil {
		err = c.file.EraseFreeSpace()
	} else {
		err = db.term.EraseFreeSpace(postgres.Store, strings.Fields(tables)...)
	}
	crash.After("vacuum", "")
	if err != nil {
		c.troubles.Set("plaintext secrets that an older eucad left in the store's free pages", err,
			"free as much space as the store takes, then restart eucad")
		return nil
	}
	return tx.PutSetting(ctx, eraseSetting, "")
}

// EditJSON changes the value at a path in a document whose type belongs to an API. It adds the members that are absent.
// A document that cannot be read stays as it is, and its service reports it.
func EditJSON[T any](document *json.RawMessage, edit func(*T) error, path ...string) (err error) {
	var value T
	members := map[string]json.RawMessage{}
	var decoded any = &members
	if len(path) == 0 {
		decoded = &value
	}
	if *document != nil && (json.Unmarshal(*document, decoded) != nil || members == nil) {
		return nil
	}
	if len(path) == 0 {
		err = edit(&value)
	} else {
		member := members[path[0]]
		err = EditJSON(&member, edit, path[1:]...)
		members[path[0]] = member
	}
	if err == nil {
		*document, err = json.Marshal(decoded)
	}
	return err
}
