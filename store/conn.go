package store

import (
	"context"
	"errors"
	"fmt"
	"time"

	"eucad/store/base/trouble"
	"eucad/store/cloud"
	"eucad/store/sql/postgres"
	"eucad/store/sql/rowjson"
	"eucad/store/sql/sqldb"
	"eucad/store/sql/sqlite"
)

// A conn is one connection. Its statements run to their end whatever becomes of
// the caller: each is short, and an interrupted one would take the whole batch
// with it.
type conn struct {
	sqldb.Conn
	dialect *dialect
	file    *sqlite.Conn // the same connection, for what only SQLite does; nil on PostgreSQL

	seal    sealer
	modules []Module
	quotas  []cloud.Quota // of modules; nil before Rx.Quotas
	scratch *scratch

	troubles *trouble.List // rows that cannot be read
	writes   bool          // it is the writer's

	preloaded Preloaded // of a reader

	states     []State // of the writer
	depth      int     // open calls of Tx.Try
	writeCount uint64  // see Tx.WriteCount

	changes []byte // lines of the change feed, of the open batch
	changed int    // how many
	used    []byte // its events of usage
	mark    bool   // it is to note the meter's reading

	marker marker
	tally  tally

	audited, auditLines int64 // of the writer; see Tx.trimAudit

	countQuery string // of a reader; see DB.countRows

	written map[Kind]uint64 // revision of the last change of each kind, pendingRev while it is not durable
	pending []Kind          // those at pendingRev

	buffer []byte // for encode

	owners map[Kind]map[string]bool // see Tx.HasRows
}

// pragmas are what each connection begins with.
var pragmas = []string{
	"journal_mode = WAL", "synchronous = FULL", "foreign_keys = 1",
	"journal_size_limit = 67108864", "cache_size = -4096", "wal_autocheckpoint = 4000",
	"temp_store = MEMORY", // savepoints journal there: a file costs a fifth of a launch
}

func newConn(file string, seal sealer, troubles *trouble.List) (*conn, error) {
	c, err := sqlite.Open(file, lockWait)
	if err != nil {
		return nil, err
	}
	if err := c.KeepPlans(); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	for _, p := range pragmas {
		if err := c.Exec("PRAGMA " + p); err != nil {
			return nil, errors.Join(fmt.Errorf("%s: %w", p, err), c.Close())
		}
	}
	return wrapConn(&sqlite.Engine{Conn: c}, seal, troubles), nil
}

func wrapConn(engine sqldb.Conn, seal sealer, troubles *trouble.List) *conn {
	c := &conn{Conn: engine, dialect: &dialects[engine.Dialect()], seal: seal, troubles: troubles,
		written: map[Kind]uint64{}, owners: map[Kind]map[string]bool{}}
	if e, ok := engine.(*sqlite.Engine); ok {
		c.file = e.Conn
	}
	return c
}

// newWriter connects the writer.
func (db *DB) newWriter() (*conn, error) {
	if db.term == nil {
		return newConn(db.file, sealer{}, &db.troubles)
	}
	c, err := db.term.Writer(postgres.Store)
	if err != nil {
		return nil, err
	}
	return wrapConn(c, sealer{}, &db.troubles), nil
}

// newReader connects a reader.
func (db *DB) newReader() (*conn, error) {
	if db.term != nil {
		c, err := db.term.Reader(postgres.Store)
		if err != nil {
			return nil, err
		}
		return wrapConn(c, db.seal, &db.troubles), nil
	}
	c, err := newConn(db.file, db.seal, &db.troubles)
	if err != nil {
		return nil, err
	}
	c.Conn, c.file.Polite = &sqlite.Engine{Conn: c.file, ReadOnly: true}, true
	if err := c.Exec(`PRAGMA query_only = 1`); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

// exec runs a statement that writes. On PostgreSQL it is queued, and a later call may return its error.
func (c *conn) exec(_ context.Context, query string, args ...any) error {
	c.writeCount++
	c.tally.Written += sizeOf(args)
	return c.Queue(query, args...)
}

// encode returns the JSON of the row that v points to.
func (c *conn) encode(v any) (string, error) {
	const maxKept = 64 << 10
	b, err := rowjson.Append(c.buffer[:0], v)
	if cap(b) <= maxKept {
		c.buffer = b
	}
	return string(b), err
}

// writeOn lets the transaction write again after it has read a damaged page.
func (c *conn) writeOn() {
	if c.file != nil {
		c.file.WriteOn()
	}
}

// transaction commits what fn does, or rolls it back.
func (c *conn) transaction(fn func() error) error {
	err := c.Begin()
	if err == nil {
		err = fn()
	}
	if err == nil {
		err = c.Commit()
	}
	if err != nil {
		c.Rollback() // SQLite may have done so already
	}
	return err
}

// endRead ends a reader's transaction.
func (c *conn) endRead() {
	c.preloaded = nil
	c.Rollback()
}

func (c *conn) query(_ context.Context, query string, args ...any) (sqldb.Rows, error) {
	return c.Query(query, args...)
}

func (c *conn) queryRow(_ context.Context, query string, args ...any) sqldb.Row {
	return c.Row(query, args...)
}

// savepoint runs w alone within the open transaction.
func (c *conn) savepoint(w *write, now time.Time) error {
	if err := c.exec(w.ctx, `SAVEPOINT w`); err != nil {
		return err
	}
	c.tally.Written = 0
	saved := c.saveMemory()
	c.marker.audited, c.marker.owners = false, c.marker.owners[:0]
	tx := Tx{Rx{c: c, now: now}}
	err := w.run(tx)
	if err == nil {
		err = tx.markChanges(w.ctx)
	}
	if err == nil {
		err = tx.charge(w.ctx)
	}
	if err == nil && cloud.CallFrom(w.ctx).DryRun {
		err = cloud.ErrDryRun
	}
	if err == nil {
		err = c.Exec(`RELEASE w`) // not queued: it returns the error of any statement that was
	}
	if err == nil {
		if cloud.CallFrom(w.ctx).Changed != nil {
			w.changes = string(c.changes[saved.changes:])
		}
		return nil
	}
	c.rollBackMemory(saved)
	if lost(err) {
		return err
	}
	if undone := c.undo(`ROLLBACK TO w`, `RELEASE w`); undone != nil {
		return undone // not the Fault of w, since the whole batch gets it
	}
	if Damaged(err) { // the others of the batch have not met it
		c.writeOn()
	}
	return err
}

// withoutSavepoint runs fn outside the savepoint of the open write, so a failure does not undo it. Inside one, SQLite
// walks the savepoint's whole journal after each statement, and a very large write takes quadratic time.
func (c *conn) withoutSavepoint(fn func() error) (err error) {
	if err := c.Exec(`RELEASE w`); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Exec(`SAVEPOINT w`)) }() // also after a panic, whose message would be lost
	return fn()
}

// undo rolls back to a savepoint and releases it. If that fails, the whole transaction is lost.
func (c *conn) undo(rollBack, release string) error {
	err := c.Exec(rollBack)
	if err != nil && c.dialect.remote && !lost(err) { // a queued statement failed before it, and is undone too
		err = c.Exec(rollBack)
	}
	if err == nil {
		err = c.Queue(release)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errNotUndone, err)
	}
	return nil
}

// run calls w.fn; a panic in it becomes its error, for the other writes of
// the batch must not suffer.
func (w *write) run(tx Tx) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic in a write: %v", p)
		}
	}()
	return w.fn(tx)
}
