package store

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"math"
	"slices"
	"strings"
	"time"

	"eucad/store/cloud"
)

// An Rx is a transaction that may read.
type Rx struct {
	c      *conn
	now    time.Time
	strict bool
}

// Strict returns a view in which Table.Query fails at a row that cannot be read, rather than leaving it out.
func (rx Rx) Strict() Rx {
	rx.strict = true
	return rx
}

// Now returns the time of the transaction; see DB.Now.
func (rx Rx) Now() time.Time { return rx.now }

// A Tx is a transaction that may also write.
type Tx struct{ Rx }

// texts returns the single text column of a SELECT.
func (rx Rx) texts(ctx context.Context, query string, args ...any) ([]string, error) {
	rows, err := rx.c.query(ctx, query, args...)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	var out []string
	for rows.Next() {
		var s string
		if err := rows.Scan(&s); err != nil {
			return nil, err
		}
		out = append(out, s)
	}
	return out, rows.Err()
}

// A Change is one line of the change feed: something that became different.
type Change struct {
	Rev       uint64
	AccountID string
	Kind      Kind
	ID        string // of the row

	At time.Time
	Is string // the row's state where it has one, Created or Deleted; else ""
}

// What became of a row that has no state, or none any more.
const (
	Created = "created"
	Deleted = "deleted"
)

func changeOf(line string) (c Change) {
	var kind string
	for _, field := range []*string{&c.AccountID, &kind, &c.ID, &c.Is} {
		*field, line, _ = strings.Cut(line, "\t")
	}
	c.Kind = Kind(kind)
	return c
}

// tellChanged tells the call of a write that is over which rows it has changed.
func (w *write) tellChanged() {
	call := cloud.CallFrom(w.ctx)
	for line := range strings.SplitSeq(w.changes, "\n") {
		if line == "" || w.err != nil {
			continue
		}
		// A tenant gets this list in events, and must not learn of others' rows, such as instances that it has preempted.
		if c := changeOf(line); call.AccountID == "" || c.AccountID == "" || c.AccountID == call.AccountID {
			*call.Changed = append(*call.Changed, c.ID)
		}
	}
}

// ErrTooOld says that the change feed no longer reaches back to the revision
// asked for: read everything.
var ErrTooOld = errors.New("the revision is no longer in the change feed")

// touchAs is Touch that tells what the row Is now.
func (tx Tx) touchAs(account string, kind Kind, id, is string) {
	c := tx.c
	c.noteWritten(kind)
	c.marker.noteOwner(account)
	if c.changed++; len(c.changes) > 0 {
		c.changes = append(c.changes, '\n')
	}
	for n, s := range [...]string{account, string(kind), id, is} {
		if n > 0 {
			c.changes = append(c.changes, '\t')
		}
		c.changes = append(c.changes, s...)
	}
}

// pendingRev stands for the revision that the open batch will make.
const pendingRev = math.MaxUint64

// noteWritten records that the open batch has written a row of a kind.
func (c *conn) noteWritten(kind Kind) {
	if !slices.Contains(c.pending, kind) {
		c.written[kind], c.pending = pendingRev, append(c.pending, kind)
	}
}

// Unchanged reports whether no row of these kinds was written after the revision
// since: what was read of them when DB.Rev was since is still so, and the one
// writer, for whom all others wait, need not read it again. When in doubt it is
// false.
func (tx Tx) Unchanged(since uint64, kinds ...Kind) bool {
	return !slices.ContainsFunc(kinds, func(k Kind) bool { return tx.c.written[k] > since })
}

// settled notes that the batch is over which began at revision began and ended
// at rev. What it took back counts as written: a transaction may have read that.
func (c *conn) settled(began, rev uint64) {
	for _, kind := range c.pending {
		c.written[kind] = max(rev, began+1)
		delete(c.owners, kind)
	}
	c.pending = c.pending[:0]
}

// keepChanges writes what transactions have touched, after revision rev, and
// returns the revision after it. It is one row a commit: one each would cost a
// tenth of a launch.
func (c *conn) keepChanges(ctx context.Context, rev uint64, now time.Time) (uint64, error) {
	if c.changed == 0 {
		return rev, nil
	}
	first, last := rev+1, rev+uint64(c.changed)
	err := c.exec(ctx, `INSERT INTO change (rev, first, lines, wall) VALUES (?, ?, ?, ?)`, int64(last), int64(first),
		string(c.changes), now.UnixMilli())
	c.changes, c.changed = c.changes[:0], 0
	return last, err
}

// Rev returns the revision this transaction reads.
func (rx Rx) Rev(ctx context.Context) (uint64, error) {
	var rev sql.NullInt64
	err := rx.c.queryRow(ctx, `SELECT MAX(rev) FROM change`).Scan(&rev)
	return uint64(rev.Int64), err
}

// OldestRev returns the revision after which the feed has all changes.
func (rx Rx) OldestRev(ctx context.Context) (rev uint64, err error) {
	err = rx.c.queryRow(ctx, `SELECT COALESCE((SELECT first - 1 FROM change ORDER BY rev LIMIT 1), 0)`).Scan(&rev)
	return rev, err
}

// Changes returns what changed after the revision since, oldest first, at
// most limit lines. It returns ErrTooOld when lines in between are gone.
func (rx Rx) Changes(ctx context.Context, since uint64, limit int) ([]Change, error) {
	if oldest, err := rx.OldestRev(ctx); err != nil || oldest > since {
		return nil, cmp.Or(err, ErrTooOld)
	}
	rows, err := rx.c.query(ctx, `SELECT first, lines, wall FROM change WHERE rev > ? ORDER BY rev LIMIT ?`,
		int64(since), limit)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	var out []Change
	for rows.Next() && len(out) < limit {
		var rev uint64
		var lines string
		var wall int64
		if err := rows.Scan(&rev, &lines, &wall); err != nil {
			return nil, err
		}
		for line := range strings.SplitSeq(lines, "\n") {
			if rev > since && len(out) < limit {
				c := changeOf(line)
				c.Rev, c.At = rev, time.UnixMilli(wall).UTC()
				out = append(out, c)
			}
			rev++
		}
	}
	return out, rows.Err()
}
