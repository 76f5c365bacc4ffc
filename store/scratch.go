package store

import (
	"context"
	"fmt"
	"strings"
)

// scratch is the state of a store that was opened with WithScratch.
type scratch struct {
	changed func(Change)
}

// WithScratch opens a store whose contents are thrown away, for one goroutine. Read and Write run at once on the
// caller's goroutine. Each write is still atomic, but nothing is ever committed to the file. The store keeps no
// change feed and no usage events: Write passes each change to changed, which must not call the store.
func WithScratch(changed func(Change)) Option {
	return func(db *DB) { db.scratch = &scratch{changed: changed} }
}

// scratchPragmas replace the durable settings. Pages beyond 256 MiB spill to the file.
var scratchPragmas = []string{"synchronous = OFF", "journal_mode = MEMORY", "cache_size = -262144"}

func (s *scratch) prepare(ctx context.Context, c *conn) error {
	if c.scratch = s; s == nil {
		return nil
	}
	for _, p := range scratchPragmas {
		if err := c.exec(ctx, "PRAGMA "+p); err != nil {
			return fmt.Errorf("%s: %w", p, err)
		}
	}
	return nil
}

// beginScratch opens the transaction that is never committed. It adds the indexes that DeleteAccount lacks: a live
// cloud seldom deletes an account, but some traces have a tenant for every other VM.
func beginScratch(ctx context.Context, c *conn) error {
	err := c.exec(ctx, `BEGIN IMMEDIATE`)
	tables := []string{"account"}
	for _, m := range c.modules {
		tables = append(tables, m.NoAccountIndex...)
	}
	for _, table := range tables {
		if err == nil {
			err = c.exec(ctx, fmt.Sprintf(`CREATE INDEX scratch_%s ON %[1]s (account_id)`, table))
		}
	}
	return err
}

// writeScratch is Write for a scratch store.
func (db *DB) writeScratch(w *write) error {
	if err := w.ctx.Err(); err != nil {
		return err
	}
	c, began := db.write, db.rev.Load()
	w.err = db.fault(c.savepoint(w, db.Now()))
	rev, lines := began+uint64(c.changed), string(c.changes)
	c.changes, c.changed, c.used = c.changes[:0], 0, c.used[:0]
	db.publish(c, rev)
	c.settled(began, rev)
	w.tellChanged()
	for line := range strings.Lines(lines) {
		db.scratch.changed(changeOf(strings.TrimSuffix(line, "\n")))
	}
	return w.err
}
