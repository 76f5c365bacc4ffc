package object

import (
	"context"

	"eucad/store/sql/sqldb"
)

// An OutboxEntry is a notification that commits with the change that it reports. Package outbox defines its fields.
type OutboxEntry struct{ ID, Account, Body string }

// A Notifier returns the notifications about a version that was added, removed, or given other metadata. Calls come
// from the writer, in the order of the changes. A version that is overwritten does not count as removed.
type Notifier func(v *Version, removed bool) ([]OutboxEntry, error)

type notifierKey struct{}

// WithNotifier returns a context whose writes call n.
func WithNotifier(ctx context.Context, n Notifier) context.Context {
	return context.WithValue(ctx, notifierKey{}, n)
}

func (t *tx) notify(v *Version, removed bool) error {
	if t.notifier == nil {
		return nil
	}
	all, err := t.notifier(v, removed)
	if err != nil || len(all) == 0 {
		return err
	}
	for _, e := range all {
		err := t.Exec(`INSERT INTO outbox_entry (id, account_id, body) VALUES (?, ?, ?)`, e.ID, e.Account, e.Body)
		if err != nil {
			return err
		}
	}
	t.then = append(t.then, func() {
		select {
		case t.s.notified <- struct{}{}:
		default:
		}
	})
	return nil
}

// Notified has a value after a commit has added to the outbox.
func (s *Store) Notified() <-chan struct{} { return s.notified }

// QueryOutbox implements outbox.Source.
func (s *Store) QueryOutbox(ctx context.Context, query string, args ...any) (all []string, err error) {
	err = s.view(ctx, func(c sqldb.Conn) error {
		rows, err := c.Query(query, args...)
		if err != nil {
			return err
		}
		defer rows.Close()
		for rows.Next() {
			var text string
			if err := rows.Scan(&text); err != nil {
				return err
			}
			all = append(all, text)
		}
		return rows.Err()
	})
	return all, err
}

// DeleteFromOutbox implements outbox.Source.
func (s *Store) DeleteFromOutbox(ctx context.Context, ids []string) error {
	return s.write(ctx, func(t *tx) error {
		t.removes()
		for _, id := range ids {
			if err := t.Exec(`DELETE FROM outbox_entry WHERE id = ?`, id); err != nil {
				return err
			}
		}
		return nil
	})
}
