package outbox

import (
	"context"
	"encoding/json"
	"strings"

	"eucad/store"
)

// A Source is a database with the table outbox_entry: the store, or the object index.
type Source interface {
	// QueryOutbox returns the one text column of a query.
	QueryOutbox(ctx context.Context, query string, args ...any) ([]string, error)

	// DeleteFromOutbox deletes those of the entries that exist.
	DeleteFromOutbox(ctx context.Context, ids []string) error
}

// Next returns at most n entries of the accounts that follow after, each account's oldest first. An entry that cannot
// be read has neither an Event nor a Message.
func Next(ctx context.Context, s Source, after string, n int) ([]Entry, error) {
	rows, err := s.QueryOutbox(ctx, `SELECT id || ' ' || account_id || ' ' || body FROM outbox_entry
		WHERE account_id > ? ORDER BY account_id, id LIMIT ?`, after, n)
	all := make([]Entry, len(rows))
	for i, row := range rows {
		columns := strings.SplitN(row, " ", 3)
		if json.Unmarshal([]byte(columns[2]), &all[i]) != nil {
			all[i] = Entry{}
		}
		all[i].ID, all[i].Account = columns[0], columns[1]
	}
	return all, err
}

// Excess returns the IDs of all but each account's newest entries.
func Excess(ctx context.Context, s Source, keep int) ([]string, error) {
	return s.QueryOutbox(ctx, `SELECT id FROM (
		SELECT id, row_number() OVER (PARTITION BY account_id ORDER BY id DESC) AS age FROM outbox_entry
		) ranked WHERE age > ?`, keep)
}

// In returns the store's outbox.
func In(db *store.DB) Source { return inStore{db} }

type inStore struct{ db *store.DB }

func (s inStore) QueryOutbox(ctx context.Context, query string, args ...any) (rows []string, err error) {
	err = s.db.Read(ctx, func(rx store.Rx) (err error) {
		rows, err = rx.Column(ctx, query, args...)
		return err
	})
	return rows, err
}

func (s inStore) DeleteFromOutbox(ctx context.Context, ids []string) error {
	return s.db.Write(ctx, func(tx store.Tx) error {
		for _, id := range ids {
			if err := entries.Delete(ctx, tx, Entry{ID: id}); err != nil {
				return err
			}
		}
		return nil
	})
}
