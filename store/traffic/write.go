package traffic

import (
	"cmp"
	"context"
	"time"

	"eucad/net/stale"
	"eucad/store/base/budget"
	"eucad/store/base/crash"
	"eucad/store/sql/groupcommit"
	"eucad/store/sql/sqldb"
	"eucad/store/sql/sqlite"
)

// A Tx changes a database.
type Tx struct {
	Rx
	*batch
	notice bool // see AsNotice
}

// A batch is the writes that share a transaction.
type batch struct {
	db       *DB
	onCommit []func()
	onUndo   []func()
	hasSpace bool // CheckSpace has passed
	bytes    int  // of the statements' arguments
}

// A write is one call of DB.Write.
type write struct {
	ctx  context.Context
	fn   func(Tx) error
	err  error
	done chan struct{}
}

// Write calls fn at most once, and returns when its changes are durable. If fn fails, they are undone.
//
// Calls run one at a time on the writer's goroutine, so fn must be quick and must not wait for another database. A
// statement that fails may fail the other calls in its transaction: use ON CONFLICT instead of provoking an error.
func (db *DB) Write(ctx context.Context, fn func(Tx) error) error {
	budget.Writing(ctx)
	defer budget.Yield(ctx)
	err := db.ready()
	if err == nil {
		err = stale.Queue(ctx, func() error { return db.submit(ctx, fn) })
	}
	if err == nil {
		stale.Started(ctx)
	}
	return db.fault(err)
}

func (db *DB) submit(ctx context.Context, fn func(Tx) error) error {
	w := &write{ctx: ctx, fn: fn, done: make(chan struct{})}
	if err := db.handOver(w); err != nil {
		return err
	}
	<-w.done
	return w.err
}

// A write waits for at most accountWrites of each other account, and shares its commit with about batchBytes.
const (
	accountWrites = 4
	batchBytes    = 1 << 20
)

// handOver gives w to the writer. Accounts take turns.
func (db *DB) handOver(w *write) error {
	ctx, account := w.ctx, budget.Account(w.ctx)
	stored, ok := db.queued.Load(account)
	if !ok {
		stored, _ = db.queued.LoadOrStore(account, make(chan struct{}, accountWrites))
	}
	queued := stored.(chan struct{})
	select {
	case queued <- struct{}{}:
		defer func() { <-queued }()
	case <-ctx.Done():
		return ctx.Err()
	}
	select {
	case db.writes <- w:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-db.life.Done():
		return errClosed
	}
}

// Pause refuses all writes with a retryable fault until resume is called. When it returns, the last commit is complete.
func (db *DB) Pause() (resume func()) {
	db.opening.Lock()
	db.paused.Store(true)
	db.opening.Unlock()
	_ = db.Write(context.Background(), func(Tx) error { return nil }) // ends with the open batch, or is refused
	return func() { db.paused.Store(false) }
}

// idleTime is how long after the last write SQLite keeps its caches. Many clouds write only their instances' metrics,
// once a minute.
const idleTime = 5 * time.Second

func (db *DB) serve(c sqldb.Conn) {
	defer c.Close() // what was written is durable already
	idle := time.NewTimer(idleTime)
	defer idle.Stop()
	for {
		select {
		case w := <-db.writes:
			if db.paused.Load() {
				w.err = errPaused
				close(w.done)
				continue
			}
			db.commit(c, w)
			idle.Reset(idleTime)
		case work := <-db.between:
			work(c.(*sqlite.Engine))
		case <-idle.C:
			db.freeMemory(c)
		case <-db.life.Done():
			return
		}
	}
}

func (db *DB) freeMemory(writer sqldb.Conn) {
	if writer.Dialect() != sqldb.SQLite {
		return
	}
	_ = writer.Script(`PRAGMA shrink_memory`) // the next write reports a failure
	for range cap(db.idle) {
		select {
		case reader := <-db.idle:
			reader.Close()
		default:
		}
	}
}

// commit runs first, and all writes that wait, in one transaction.
func (db *DB) commit(c sqldb.Conn, first *write) {
	tx := Tx{Rx: Rx{c}, batch: &batch{db: db}}
	err := tx.begin()
	var all []*write
	for w := first; w != nil; w = groupcommit.Next(c, db.writes, len(all)) {
		if all = append(all, w); err == nil {
			err = tx.run(w, len(all))
		}
		if tx.bytes >= batchBytes {
			break
		}
	}
	if err == nil {
		crash.Before("commit", string(db.Name))
		err = c.Commit()
		crash.After("commit", string(db.Name))
	}
	if err != nil {
		_ = c.Rollback() // SQLite may have done so by itself
		tx.undo(0, 0)
		if c.Dialect() == sqldb.SQLite && failureOf(err) == &diskFull {
			_ = c.Exec(`PRAGMA wal_checkpoint`) // if it succeeds, deletions can reuse the space of the log
		}
	} else if tx.hasSpace {
		db.recovered()
	}
	for _, f := range tx.onCommit {
		f()
	}
	for _, w := range all {
		if err != nil {
			w.err = err
		}
		close(w.done)
	}
}

// writtenCounter holds the second of the last commit, by which a restore tells the newer of two copies.
const writtenCounter = "traffic-written"

func (tx Tx) begin() error {
	if err := cmp.Or(tx.db.checkFile(), tx.c.Begin()); err != nil {
		return err
	}
	now := tx.Now().Unix()
	if now == tx.db.written {
		return nil
	}
	tx.db.written = now
	if err := tx.Exec(raiseCounter, writtenCounter, now); err != nil {
		return err
	}
	return tx.advanceGeneration()
}

const raiseCounter = `INSERT INTO traffic_counter (name, value) VALUES (?, ?)
	ON CONFLICT (name) DO UPDATE SET value = excluded.value WHERE traffic_counter.value < excluded.value`

// run does the nth write. The error that it returns ends the whole transaction.
func (tx Tx) run(w *write, n int) (fatal error) {
	if w.err = stale.Check(w.ctx); w.err != nil {
		return nil
	}
	tx.notice = w.ctx.Value(noticeKey{}) != nil
	commits, undos := len(tx.onCommit), len(tx.onUndo)
	if w.err, fatal = groupcommit.Run(tx.c, n, func() error { return w.fn(tx) }); w.err != nil {
		tx.undo(commits, undos)
	}
	return fatal
}

// undo follows a rollback to the point at which the batch had so many functions of each kind.
func (b *batch) undo(commits, undos int) {
	for _, f := range b.onUndo[undos:] {
		f()
	}
	b.onCommit, b.onUndo = b.onCommit[:commits], b.onUndo[:undos]
}

// Exec runs a statement. On PostgreSQL it waits for the next query or the commit, which then returns its error.
func (tx Tx) Exec(query string, args ...any) error {
	for _, arg := range args {
		if b, ok := arg.([]byte); ok {
			tx.bytes += len(b)
		}
	}
	return tx.c.Queue(query, args...)
}

// Now returns the wall time of the store's clock.
func (tx Tx) Now() time.Time { return tx.db.opt.Clock.Wall() }

// OnCommit calls f on the writer's goroutine once the write is durable, before Write returns.
func (tx Tx) OnCommit(f func()) { tx.onCommit = append(tx.onCommit, f) }

// Next reserves n consecutive numbers of a counter that starts at 1, and returns the first. Counters are never deleted.
func (tx Tx) Next(counter string, n int) (first int64, err error) {
	err = tx.Row(`INSERT INTO traffic_counter (name, value) VALUES (?, ?)
		ON CONFLICT (name) DO UPDATE SET value = traffic_counter.value + excluded.value RETURNING value`,
		counter, n).Scan(&first)
	return first - int64(n) + 1, err
}
