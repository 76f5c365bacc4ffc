package object

import (
	"context"
	"errors"
	"time"

	sqlite3 "modernc.org/sqlite/lib"

	"eucad/net/stale"
	"eucad/store/base/crash"
	"eucad/store/base/file"
	"eucad/store/cloud"
	"eucad/store/sql/groupcommit"
	"eucad/store/sql/sqldb"
	"eucad/store/sql/sqlite"
)

// A write is one call of Store.write on its way through the writer.
type write struct {
	ctx  context.Context
	fn   func(*tx) error
	err  error
	done chan struct{}
}

// A tx is the leave to change the index.
type tx struct {
	sqldb.Conn
	s    *Store
	now  time.Time
	gone []int64  // files that nothing names once this is committed
	then []func() // is called then

	notifier Notifier        // of the current write, or nil
	bill     *bill           // likewise
	priority sqlite.Priority // of the current write; see removes
}

// Exec may wait for the next query or the commit, which then returns the error.
func (t *tx) Exec(query string, args ...any) error {
	t.bill.noteStatement(query, args)
	return t.Queue(query, args...)
}

// write calls fn with the leave to write, and returns once that is durable. When fn
// fails nothing of it stays. It runs on another goroutine, and must be quick.
func (s *Store) write(ctx context.Context, fn func(*tx) error) error {
	// It does not call stale.Started: an upload may reserve IDs long before it replaces an object.
	return stale.Queue(ctx, func() error { return s.submitCharged(ctx, fn) })
}

// submit queues a write, and waits for its result.
func (s *Store) submit(ctx context.Context, fn func(*tx) error) error {
	w := &write{ctx: ctx, fn: fn, done: make(chan struct{})}
	select {
	case s.writes <- w:
		<-w.done
		return w.err
	case <-ctx.Done():
		return ctx.Err()
	case <-s.life.Done():
		return errClosed
	}
}

func (s *Store) writer(c sqldb.Conn) {
	defer c.Close() // what was written is durable already
	trim := time.NewTicker(trimEvery)
	defer trim.Stop()
	for {
		select {
		case w := <-s.writes:
			if !s.refusePaused(w) {
				s.batch(c, w)
			}
		case <-trim.C:
			s.troubles.Note("the size of the object index", trimIndex(c), "")
		case <-s.life.Done():
			return
		}
	}
}

// batch commits first with all that waits: they share the price of making it
// durable, and each fails alone.
func (s *Store) batch(c sqldb.Conn, first *write) {
	t := &tx{Conn: c, s: s, now: time.Now()}
	last := s.last
	err := t.Begin()
	var all []*write
	for w := first; w != nil; w = groupcommit.Next(c, s.writes, len(all)) {
		all = append(all, w)
		if err == nil {
			err = t.run(w, len(all))
		}
	}
	if err == nil {
		err = t.recordLastID(last)
	}
	if err == nil {
		err = s.recorder.BeforeCommit(c)
	}
	if err == nil {
		crash.Before("commit", "objects")
		err = t.Commit()
		crash.After("commit", "objects")
	}
	s.recorder.Ended(err)
	s.ledger.Committed()
	if err != nil {
		_ = t.Rollback() // SQLite may have done so by itself
		for _, w := range all {
			w.err = &lostError{err}
		}
	} else {
		s.rev.Add(1)
		for _, f := range t.then {
			f()
		}
		s.reads.discard(t.gone)
	}
	for _, w := range all {
		close(w.done)
	}
}

// room refuses rows of which there may be any number, once the rest of the disk is for others.
func (t *tx) room() error { return t.s.checkIndexSpace(0) }

// checkIndexSpace refuses to add n bytes to an index on a disk that is nearly full.
func (s *Store) checkIndexSpace(n int64) error {
	if s.term != nil {
		return nil
	}
	return full(file.CheckRoom(s.dir, n))
}

// removes lets the current write use the index's reserve on a full disk.
func (t *tx) removes() { t.priority = sqlite.Essential }

// withinReserve calls fn, and fails if that has used more of the reserve than it may.
func (t *tx) withinReserve(fn func(*tx) error) error {
	lite, ok := t.Conn.(*sqlite.Engine)
	if !ok {
		return fn(t)
	}
	t.priority = sqlite.Ordinary
	err := lite.Admit(func() error { return fn(t) }, func() sqlite.Priority { return t.priority })
	if errors.Is(err, sqlite.ErrReserved) {
		return errFull
	}
	return err
}

// run does w as the nth write of the open transaction. What it returns is wrong with all of that.
func (t *tx) run(w *write, n int) (fatal error) {
	if w.err = stale.Check(w.ctx); w.err != nil {
		return nil
	}
	t.notifier, _ = w.ctx.Value(notifierKey{}).(Notifier)
	gone, then := len(t.gone), len(t.then)
	if w.err, fatal = groupcommit.Run(t.Conn, n, func() error { return retryable(t.withinReserve(w.fn)) }); w.err != nil {
		t.gone, t.then = t.gone[:gone], t.then[:then]
	}
	return fatal
}

// A lostError says that a commit failed. What was in it may still be there after a
// crash or a takeover, so files that it names must stay until the next start.
type lostError struct{ err error }

func (e *lostError) Error() string { return "write the object index: " + e.err.Error() }

// Unwrap returns what callers may be told, and why.
func (e *lostError) Unwrap() []error {
	if s, ok := errors.AsType[*sqlite.Error](e.err); ok && s.Code&0xff == sqlite3.SQLITE_FULL {
		return []error{errFull, e.err}
	}
	return []error{retryable(e.err)}
}

// errFull says that there is no room for more.
var errFull = cloud.Faultf(Unavailable,
	"The cloud's disk for objects is full. Delete some objects, or ask the operator to add space.")
