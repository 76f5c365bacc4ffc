// Package capture records which rows a database's writer changes, and repeats those changes in a copy.
//
// Each transaction also stores the primary keys that it has written, in an outbox. SQLite reports them through a hook,
// and PostgreSQL through triggers, so no statement can bypass it. Read turns the outbox into the rows' current values,
// and a Replayer writes those to a SQLite copy. A key whose change was rolled back does no harm.
package capture

import (
	"database/sql"
	"errors"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"eucad/store/base/trouble"
	"eucad/store/sql/sqldb"
	"eucad/store/sql/sqlite"
)

// A Position names the state of a database after one commit. Positions grow, and each run of a writer begins at a
// random one. Two copies of a database therefore never give one position to different states.
type Position = int64

// runGap is the least distance between the positions of two runs.
const runGap = 1 << 30

// firstPosition advances with the clock faster than any writer, so the later of two copies has the higher positions.
func firstPosition(last Position, now time.Time) Position {
	return max(last, now.UnixMilli()<<19) + runGap + rand.Int64N(runGap)
}

// A Checkpoint says up to where the outbox has been logged, and where in the log that is.
type Checkpoint struct {
	Position Position
	File     string // "" if the log begins here
	Size     int64  // of File at that point
}

// A Recorder fills the outbox. The methods that take a connection are for the writer's goroutine. A nil Recorder does
// nothing.
type Recorder struct {
	// Start is the checkpoint that the database had when this run began, and Last its position. This run's commits are
	// above First, which is not below Last.
	Start       Checkpoint
	Last, First Position

	tables  []*table
	hook    *hook // nil on PostgreSQL
	changed chan struct{}
	oldest  atomic.Int64 // see Unread

	logged            atomic.Pointer[Checkpoint]
	trimmed, trimming *Checkpoint
}

// Open is Start for a database that must open even without a log, as on a full disk. The Recorder is then nil, and so
// it is unless wanted.
func Open(c sqldb.Conn, wanted bool, name string, troubles *trouble.List, skip ...string) (*Recorder, error) {
	if wanted {
		r, err := Start(c, time.Now(), skip...)
		if err == nil {
			return r, nil
		}
		troubles.Set("the continuous log of "+name, err, "fix the cause, then restart eucad")
	}
	return nil, Stop(c)
}

// Start begins or continues to record the changes of c, a database's only writer, except in the tables skip. The
// outbox is lost, and Recorder.Start has no File, if the schema has changed or c has already written.
func Start(c sqldb.Conn, now time.Time, skip ...string) (r *Recorder, err error) {
	r = &Recorder{changed: make(chan struct{}, 1)}
	if r.tables, err = readTables(c, skip); err != nil {
		return nil, err
	}
	if r.Last, err = Current(c); err != nil {
		return nil, err
	}
	r.First = firstPosition(r.Last, now)
	switch intact, err := r.load(c); {
	case err != nil:
		return nil, err
	case !intact:
		r.Start, r.Last = Checkpoint{Position: r.First}, r.First
		if err := r.install(c); err != nil {
			return nil, err
		}
	}
	if lite, ok := c.(*sqlite.Engine); ok {
		r.hook = watch(lite.Conn, r.tables, r.First)
		return r, nil
	}
	return r, c.Exec(`SELECT setval(pg_get_serial_sequence('capture_outbox', 'seq'), ?)`, r.First)
}

// load reads the checkpoint, and reports whether the outbox has every change since.
func (r *Recorder) load(c sqldb.Conn) (intact bool, err error) {
	if lite, ok := c.(*sqlite.Engine); r.Last == 0 || ok && lite.HasWritten() {
		return false, nil
	}
	var then string
	err = c.Row(`SELECT version, position, file, size FROM capture_state`).
		Scan(&then, &r.Start.Position, &r.Start.File, &r.Start.Size)
	if err != nil {
		return false, err
	}
	now, err := r.version(c)
	return then == now, err
}

// Current returns the position of a database, or 0 if its changes are not recorded.
func Current(c sqldb.Conn) (p Position, err error) {
	if has, err := isInstalled(c); !has {
		return 0, err
	}
	err = c.Row(`SELECT COALESCE((SELECT MAX(seq) FROM capture_outbox), position) FROM capture_state`).Scan(&p)
	if errors.Is(err, sql.ErrNoRows) {
		return 0, nil
	}
	return p, err
}

// BeforeCommit adds the open transaction's keys to the outbox, and removes those that have been logged.
func (r *Recorder) BeforeCommit(c sqldb.Conn) error {
	if r == nil {
		return nil
	}
	if r.hook != nil {
		if wrote, err := r.hook.flush(c); !wrote { // a transaction that writes nothing else must work on a full disk
			return err
		}
	}
	at := r.logged.Load()
	if at == r.trimmed {
		return nil
	}
	r.trimming = at
	if err := c.Queue(`DELETE FROM capture_outbox WHERE seq <= ?`, at.Position); err != nil {
		return err
	}
	return c.Queue(`UPDATE capture_state SET position = ?, file = ?, size = ?`, at.Position, at.File, at.Size)
}

// Ended follows each transaction, with the error that has failed it.
func (r *Recorder) Ended(failed error) {
	if r == nil {
		return
	}
	if failed == nil && r.trimming != nil {
		r.trimmed = r.trimming
	}
	if r.trimming = nil; r.hook != nil {
		r.hook.keys = r.hook.keys[:0]
	}
	if r.oldest.Load() == 0 {
		r.oldest.CompareAndSwap(0, time.Now().UnixNano())
	}
	select {
	case r.changed <- struct{}{}:
	default:
	}
}

// Changed returns a channel that has a value after each transaction. Several may make one value.
func (r *Recorder) Changed() <-chan struct{} { return r.changed }

// Unread returns when the first transaction after the last call of MarkRead ended, or the zero time.
func (r *Recorder) Unread() time.Time {
	if at := r.oldest.Load(); at != 0 {
		return time.Unix(0, at)
	}
	return time.Time{}
}

// MarkRead precedes a snapshot that reads the outbox.
func (r *Recorder) MarkRead() { r.oldest.Store(0) }

// Logged lets the next transaction trim the outbox.
func (r *Recorder) Logged(at Checkpoint) { r.logged.Store(&at) }
