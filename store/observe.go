package store

import (
	"context"
	"reflect"
	"slices"
)

// An Observer lets a module add to each transaction that writes a row of a table, in any module. It does not
// run in a replay, or for the rows that are left when an account is deleted.
type Observer struct {
	Of Kind
	If Kind // it runs only for accounts that have a row of this kind, and costs the others no query

	// Do is called before the write, with pointers to the stored row and to the new one. The first is nil if the row
	// is new, and the second if it is deleted.
	Do func(ctx context.Context, tx Tx, before, after any) error
}

func (t *table) observe(ctx context.Context, tx Tx, w Writing, v any) error {
	if tx.c.scratch != nil {
		return nil
	}
	for i := range tx.c.modules {
		for _, o := range tx.c.modules[i].Observers {
			if o.Of != t.Kind {
				continue
			}
			if err := o.run(ctx, tx, t, w, v); err != nil {
				return err
			}
		}
	}
	return nil
}

func (o Observer) run(ctx context.Context, tx Tx, t *table, w Writing, v any) error {
	id, account := t.key(v)
	if wanted, err := tx.HasRows(ctx, o.If, account); !wanted {
		return err
	}
	if w == Adding {
		return o.Do(ctx, tx, nil, v)
	}
	before := reflect.New(t.slice.Elem()).Interface()
	switch found, err := t.find(ctx, tx, id, before); {
	case err != nil || !found && w == Deleting:
		return err
	case !found:
		return o.Do(ctx, tx, nil, v)
	case w == Deleting:
		return o.Do(ctx, tx, before, nil)
	}
	return o.Do(ctx, tx, before, v)
}

// HasRows reports whether an account has a row of a kind. The answer is cached until such a row is written.
func (tx Tx) HasRows(ctx context.Context, kind Kind, account string) (bool, error) {
	committed := tx.c.written[kind] != pendingRev
	has, cached := tx.c.owners[kind][account]
	if committed && cached {
		return has, nil
	}
	err := tx.c.queryRow(ctx, "SELECT EXISTS (SELECT 1 FROM "+string(kind)+" WHERE account_id = ?)", account).Scan(&has)
	if committed && err == nil {
		if tx.c.owners[kind] == nil {
			tx.c.owners[kind] = map[string]bool{}
		}
		tx.c.owners[kind][account] = has
	}
	return has, err
}

type watcher struct {
	kinds []Kind
	wake  chan struct{}
}

// Watch returns a channel that has a value after each commit that wrote a row of these kinds. Several commits may
// make one value. The channel is kept until the store closes.
func (db *DB) Watch(kinds ...Kind) <-chan struct{} {
	db.watchMu.Lock()
	defer db.watchMu.Unlock()
	w := watcher{kinds, make(chan struct{}, 1)}
	db.watchers = append(db.watchers, w)
	return w.wake
}

func (db *DB) wakeWatchers(c *conn) {
	db.watchMu.Lock()
	defer db.watchMu.Unlock()
	for _, w := range db.watchers {
		if slices.ContainsFunc(w.kinds, func(k Kind) bool { return slices.Contains(c.pending, k) }) {
			select {
			case w.wake <- struct{}{}:
			default:
			}
		}
	}
}
