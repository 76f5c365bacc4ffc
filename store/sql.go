package store

import (
	"context"
	"encoding/json"
	"fmt"

	"eucad/store/sql/rowjson"
	"eucad/store/sql/sqldb"
)

// This file is the SQL interface for what a Table cannot express. It bypasses write hooks and the change feed, so
// scripts/check lets only modules use it. docs/develop/sql.md says how to write SQL that runs on both engines.

// Query runs a SELECT. The caller closes the rows.
func (rx Rx) Query(_ context.Context, query string, args ...any) (sqldb.Rows, error) {
	return rx.c.Query(query, args...)
}

// Row runs a SELECT of at most one row.
func (rx Rx) Row(_ context.Context, query string, args ...any) sqldb.Row {
	return rx.c.Row(query, args...)
}

// Column returns the single text column of a SELECT. It works for rows whose bodies cannot be read.
func (rx Rx) Column(ctx context.Context, query string, args ...any) ([]string, error) {
	return rx.texts(ctx, query, args...)
}

// Counts returns the numbers of a SELECT by the texts before them.
func (rx Rx) Counts(ctx context.Context, query string, args ...any) (map[string]int64, error) {
	rows, err := rx.c.query(ctx, query, args...)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	all := map[string]int64{}
	for rows.Next() {
		var key string
		var n int64
		if err := rows.Scan(&key, &n); err != nil {
			return nil, err
		}
		all[key] = n
	}
	return all, rows.Err()
}

// Exec runs a statement that writes. On PostgreSQL it is queued, and a later call may return its error.
func (tx Tx) Exec(ctx context.Context, query string, args ...any) error {
	tx.c.tally.measureRaw(query, args)
	return tx.c.exec(ctx, query, args...)
}

// InsertNew runs an INSERT of one row, and reports false if its primary key is taken.
func (tx Tx) InsertNew(ctx context.Context, query string, args ...any) (bool, error) {
	if tx.c.file != nil {
		err := tx.Exec(ctx, query, args...)
		if taken(err) {
			return false, nil
		}
		return err == nil, err
	}
	tx.c.writeCount++
	tx.c.tally.Written += sizeOf(args)
	tx.c.tally.measureRaw(query, args)
	added, err := tx.texts(ctx, query+` ON CONFLICT DO NOTHING RETURNING ''`, args...) // an error would abort
	return len(added) > 0, err
}

// Touch adds a line to the change feed. The batch writes it at its end, with
// those of the others: no transaction sees lines of its own.
func (tx Tx) Touch(account string, kind Kind, id string) { tx.touchAs(account, kind, id, "") }

// Dialect returns the engine of the store.
func (rx Rx) Dialect() sqldb.Dialect { return rx.c.Dialect() }

// Remote reports whether each statement that is not queued costs a round trip.
func (rx Rx) Remote() bool { return rx.c.dialect.remote }

// InList is the condition that a value is in the list that one parameter holds; see List.
const InList = "IN (SELECT value FROM json_each(?))"

// List returns the parameter of InList.
func List(values []string) string {
	b, _ := json.Marshal(values) // strings cannot fail
	return string(b)
}

// WriteRow is Table.Add or Table.Put with the caller's statement. Its parameters are the id, the account, the table's
// columns and the body, followed by more.
func WriteRow[T any](ctx context.Context, tx Tx, t *Table[T], w Writing, query string, v *T, more ...any) error {
	return t.core.write(ctx, tx, w, query, v, more...)
}

// KindsWithColumn returns the kinds of those tables that have a Column of that name.
func KindsWithColumn(tables []AnyTable, column string) (kinds []Kind) {
	for _, t := range tables {
		if t.untyped().has(column) {
			kinds = append(kinds, t.untyped().Kind)
		}
	}
	return kinds
}

// Decode reads the body of a row into v. Damaged is true of its error.
func Decode(body []byte, v any) error {
	if err := rowjson.Unmarshal(body, v); err != nil {
		return fmt.Errorf("%w: %w", errBody, err)
	}
	return nil
}

// LeftOut tells the operator that a row cannot be read.
func (rx Rx) LeftOut(t AnyTable, id string, err error) { t.untyped().leftOut(rx.c, id, err) }

// SkipDamaged tells the operator of damage that the transaction has only read, and lets it write again.
func (tx Tx) SkipDamaged(what string, err error) {
	tx.c.writeOn()
	tx.c.troubles.Set(what, err, FixDamage)
}
