// Package store keeps the state of the cloud in an embedded SQLite database, or in PostgreSQL (WithPostgres).
//
// One goroutine writes. It takes as many waiting writes as it can into one
// transaction, each in a savepoint of its own, so that the cost of making them
// durable is shared (group commit) while each still succeeds or fails alone.
// Readers have connections of their own and see the last committed state.
//
// Every row carries its noun as JSON beside the columns that queries need.
// Each write also leaves a line in the change feed (see Changes).
//
// This package is the engine, and knows no service. It has accounts and their keys, quotas, tags, the audit trail and
// the usage ledger. Each service adds its tables and hooks as a Module.
package store

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	sqlite3 "modernc.org/sqlite/lib"

	"eucad/net/stale"
	"eucad/store/base/budget"
	"eucad/store/base/clock"
	"eucad/store/base/crash"
	"eucad/store/base/trouble"
	"eucad/store/cloud"
	"eucad/store/cloud/charge"
	"eucad/store/cloud/usage"
	"eucad/store/sql/capture"
	"eucad/store/sql/postgres"
	"eucad/store/sql/sqlite"
)

const (
	readers   = 4               // connections for Read
	batchMax  = 128             // writes that share one commit
	changeMax = 200_000         // lines of the change feed that are kept
	changeCut = 1000            // they are cut off in pieces of so many
	lockWait  = 5 * time.Second // for another process that holds the database
	cacheTime = 5 * time.Second // for which SQLite keeps its page caches after the last write
)

// A DB is an open store. Its methods may be called at once.
type DB struct {
	file    string
	term    *postgres.Term // nil on SQLite
	modules []Module
	states  []State
	scratch *scratch // nil for a durable store

	captures bool // see WithCapture
	recorder *capture.Recorder

	seal   sealer
	read   idleReaders
	opened openedReaders
	each   seats // of accounts, at the readers
	write  *conn // of the writer
	queue  *queue
	ledger *charge.Ledger
	rev    atomic.Uint64 // of the last committed change
	clock  clock.Clock
	meter  meter
	stop   chan struct{}
	done   chan struct{}

	troubles trouble.List
	failed   atomic.Pointer[time.Time] // when the disk or the memory below the store last did; nil once it is over

	paused atomic.Bool // see Pause

	kindRevs sync.Map // Kind → *atomic.Uint64; see RevOf

	watchMu sync.Mutex
	watch   chan struct{} // closed by the next commit

	watchers []watcher // see Watch; guarded by watchMu

	sweeps sync.RWMutex // see BeginSweep
}

// A write is one call of Write on its way through the writer.
type write struct {
	ctx     context.Context
	account string // whose it is
	payer   *charge.Write
	fn      func(Tx) error
	changes string // its lines of the feed, if its caller wants to know
	err     error
	done    chan struct{}
}

// An Option changes how a store works.
type Option func(*DB)

// WithClock has the store, and all who work on it, go by c; nil is clock.System.
func WithClock(c clock.Clock) Option { return func(db *DB) { db.clock = clock.Or(c) } }

// WithPostgres keeps the store in the database of a term, and only its key beside the name given to Open. When the
// term ends, all reads and writes fail. A nil term selects SQLite.
func WithPostgres(term *postgres.Term) Option { return func(db *DB) { db.term = term } }

// Postgres reports whether the store is in PostgreSQL.
func (db *DB) Postgres() bool { return db.term != nil }

// Open opens the store in the file name and brings its schema up to date. A
// name of ":memory:" is not supported: use a temporary directory.
//
// Production code calls schema.Open, which adds the modules.
func Open(name string, options ...Option) (*DB, error) {
	d := &DB{
		file:  name,
		read:  idleReaders{ready: make(chan struct{}, readers)},
		queue: newQueue(),
		clock: clock.System,
		stop:  make(chan struct{}),
		done:  make(chan struct{}),
		watch: make(chan struct{}),
	}
	for _, o := range options {
		o(d)
	}
	d.ledger = charge.New("the store", d.clock, &d.troubles)
	if d.term != nil {
		name = "the store in " + d.term.Database().String()
	} else {
		// SQLite gives its log the mode of the database: user data is nobody else's.
		f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o600)
		if err != nil {
			return nil, fmt.Errorf("open %s: %w", name, err)
		}
		f.Close()
	}
	if err := d.start(); err != nil {
		return nil, errors.Join(fmt.Errorf("open %s: %w", name, storeFault(err)), d.closeConns())
	}
	return d, nil
}

// start migrates, opens the key, makes the connections and starts the writer.
func (db *DB) start() error {
	ctx := context.Background()
	w, err := db.newWriter()
	if err != nil {
		return err
	}
	db.write, w.writes, w.modules, w.states = w, true, db.modules, db.states
	db.queue.shortWrite = w.dialect.shortWrite
	if err := db.scratch.prepare(ctx, w); err != nil {
		return err
	}
	if err := keyWithout(ctx, w, db.file); err != nil {
		return err
	}
	if err := migrate(ctx, w); err != nil {
		return err
	}
	if db.seal, err = openSealer(ctx, w, db.file); err != nil {
		return err
	}
	w.seal = db.seal
	if err := checkKey(ctx, w, db.file); err != nil {
		return err
	}
	if err := migrateData(ctx, w); err != nil {
		return err
	}
	if err := db.erasePlaintext(ctx, w); err != nil {
		return err
	}
	if err := cmp.Or(beginMarks(ctx, w), db.openMeter(ctx, w)); err != nil {
		return err
	}
	if db.recorder, err = capture.Open(w.Conn, db.captures, "the store", &db.troubles, "migration"); err != nil {
		return err
	}
	var rev sql.NullInt64
	if err := w.queryRow(ctx, `SELECT MAX(rev) FROM change`).Scan(&rev); err != nil {
		return err
	}
	db.rev.Store(uint64(rev.Int64))
	if db.scratch != nil {
		return beginScratch(ctx, w)
	}
	if w.file != nil { // migrations have cached pages of every table; the readers can use that memory
		w.file.FreeCache()
		db.watchDisk(w.file)
	}
	if err := db.startReaders(); err != nil {
		return err
	}
	go db.writer(w)
	return nil
}

// Close ends the writer after what it has begun, waits for readers, and closes
// the database.
func (db *DB) Close() error {
	if db.scratch != nil {
		return db.closeConns()
	}
	close(db.stop)
	<-db.done
	return db.closeConns()
}

// closeConns closes the readers, which it waits for, and the writer.
func (db *DB) closeConns() error {
	var errs []error
	for range db.opened.finish() {
		errs = append(errs, db.read.take().Close())
	}
	if db.write != nil {
		errs = append(errs, db.write.Close())
	}
	return errors.Join(errs...)
}

// Now returns what the clock on the wall says, in UTC: for what people read.
// It may be set at any time. To wait, measure what passes, by Clock.
func (db *DB) Now() time.Time { return db.clock.Wall() }

// Clock returns what the cloud in the store goes by: whoever works on rows and
// waits measures the time with it.
func (db *DB) Clock() clock.Clock { return db.clock }

// Troubles returns what is wrong with single things of the cloud, such as rows
// that cannot be read. Who works on the store adds to it.
func (db *DB) Troubles() *trouble.List { return &db.troubles }

// Rev returns the revision of the last committed change.
func (db *DB) Rev() uint64 { return db.rev.Load() }

// RevOf returns a number that changes with each commit that writes a row of a kind, before that write returns.
// What is read of such rows after the call is current for as long as RevOf returns the same number.
func (db *DB) RevOf(kind Kind) uint64 {
	if rev, ok := db.kindRevs.Load(kind); ok {
		return rev.(*atomic.Uint64).Load()
	}
	return 0
}

// Changed returns a channel that is closed at the next commit.
func (db *DB) Changed() <-chan struct{} {
	db.watchMu.Lock()
	defer db.watchMu.Unlock()
	return db.watch
}

// Read calls fn with a consistent view of the last committed state. fn must not
// call the DB again.
func (db *DB) Read(ctx context.Context, fn func(Rx) error) error {
	if db.scratch != nil {
		return db.fault(fn(Rx{c: db.write, now: db.Now()}))
	}
	if account := cloud.CallFrom(ctx).AccountID; account != "" {
		if err := db.each.take(ctx, account); err != nil {
			return err
		}
		defer db.each.giveBack(account)
	}
	c, err := db.takeReader(ctx)
	if err != nil {
		return err
	}
	defer db.read.put(c)
	if err := c.Begin(); err != nil {
		return db.fault(err)
	}
	defer c.endRead()
	return db.fault(fn(Rx{c: c, now: db.Now()}))
}

var errClosed = cloud.Faultf("Unavailable", "The service is shutting down; try again.")

// Write calls fn with the leave to write, and returns once what it wrote is
// durable. After an error nothing of it stays, unless MayHaveCommitted says so. fn may run later and on another
// goroutine, must be quick, and must not call the DB again.
//
// The account of the Call or the budget.Work in ctx is charged, and may be refused after fn has run (package charge).
//
// When ctx carries a Call that is a dry run, nothing stays and a success is ErrDryRun.
func (db *DB) Write(ctx context.Context, fn func(Tx) error) error {
	if db.scratch != nil {
		return db.writeScratch(&write{ctx: ctx, fn: fn})
	}
	budget.Writing(ctx)
	defer budget.Yield(ctx)
	err := stale.Queue(ctx, func() error { return db.submitCharged(ctx, withinReserve(ctx, fn)) })
	if err == nil {
		stale.Started(ctx)
	}
	return err
}

// submit queues a write, and waits for its result.
func (db *DB) submit(ctx context.Context, payer *charge.Write, fn func(Tx) error) error {
	w := &write{ctx: ctx, payer: payer, fn: fn, done: make(chan struct{})}
	select {
	case <-db.stop:
		return errClosed
	default:
	}
	if err := db.queue.add(w); err != nil {
		return err
	}
	select {
	case <-w.done:
		w.tellChanged()
		return w.err
	case <-db.done:
		select {
		case <-w.done:
			return w.err
		default:
			return errClosed
		}
	}
}

// writer runs the queue until the DB closes.
func (db *DB) writer(c *conn) {
	defer close(db.done)
	c.auditLines = auditLinesOn(db.diskSize())
	idle := time.NewTimer(cacheTime)
	defer idle.Stop()
	for {
		select {
		case <-db.stop:
			return
		default:
		}
		w, rest := db.queue.next(time.Now())
		if w != nil {
			if !db.refusePaused(w) {
				db.batch(c, w)
				c.releaseSpace()
			}
			idle.Reset(cacheTime)
			continue
		}
		var rested <-chan time.Time
		if rest > 0 {
			rested = time.After(rest)
		}
		select {
		case <-db.queue.more:
		case <-rested:
		case <-idle.C:
			c.releaseSpace() // a reader may have prevented it
			if c.file != nil {
				c.file.FreeCache()
				db.read.freeCaches()
			}
		case <-db.stop:
		}
	}
}

// batch runs first and what else waits in one transaction.
func (db *DB) batch(c *conn, first *write) {
	ctx := context.Background()
	err := c.Begin()
	began := db.rev.Load()
	rev := began
	var all []*write
	start, shared, limit := time.Now(), false, roundTime
	for w, now := first, start; w != nil; {
		if w.account != "" && slices.ContainsFunc(all, func(o *write) bool { return o.account == w.account }) {
			limit = batchTime
		}
		all = append(all, w)
		if err == nil {
			if w.err = stale.Check(w.ctx); w.err == nil {
				w.err = db.fault(db.runCharged(c, w))
			}
			if lost(w.err) { // the engine may have rolled back everything by itself
				err = w.err
			}
		}
		before := now
		now = time.Now()
		db.chargeTime(w, now.Sub(before), now)
		shared = shared || w.account != first.account
		if w = nil; len(all) < c.dialect.batchMax && (!shared || now.Sub(start) < limit) {
			w, now = db.more(now)
		}
	}
	var metered usage.Moment
	if err == nil {
		metered, err = db.meter.keep(ctx, c)
	}
	if err == nil {
		rev, err = c.keepChanges(ctx, rev, db.Now())
	}
	if err == nil && rev/changeCut != began/changeCut {
		err = c.exec(ctx, `DELETE FROM change WHERE rev < ?`, int64(rev)-changeMax)
	}
	if err == nil {
		err = db.recorder.BeforeCommit(c.Conn)
	}
	if err == nil {
		crash.Before("commit", "")
		err = c.Commit()
		crash.After("commit", "")
	}
	db.recorder.Ended(err)
	db.ledger.Committed()
	if err == nil {
		db.meter.last = metered
	} else {
		c.resetMemory()
		// A commit of unknown outcome has ended the term, so nothing is ever built on the assumption that it failed.
		c.Rollback()
		err = db.fault(err)
		for _, w := range all {
			w.err = err
		}
	}
	changed := err == nil && rev != began
	if changed {
		db.recovered()
		db.publish(c, rev)
	}
	if err == nil {
		db.wakeWatchers(c)
	}
	c.settled(began, db.rev.Load())
	if changed { // before Write returns, so that its caller's next Changed waits for a later write
		db.watchMu.Lock()
		close(db.watch)
		db.watch = make(chan struct{})
		db.watchMu.Unlock()
	}
	for _, w := range all {
		close(w.done)
	}
}

// publish makes rev the current revision, also of each kind that c has written.
func (db *DB) publish(c *conn, rev uint64) {
	for _, kind := range c.pending {
		stored, ok := db.kindRevs.Load(kind)
		if !ok {
			stored, _ = db.kindRevs.LoadOrStore(kind, new(atomic.Uint64))
		}
		stored.(*atomic.Uint64).Store(rev)
	}
	db.rev.Store(rev)
}

// more returns another write for the open batch, or nil when there is none. Before
// it says so it lets others run once: on busy processors, those who are about to
// write wait for this one, and a commit costs as much as several writes.
func (db *DB) more(now time.Time) (*write, time.Time) {
	if w, _ := db.queue.next(now); w != nil {
		return w, now
	}
	runtime.Gosched()
	now = time.Now() // others ran
	w, _ := db.queue.next(now)
	return w, now
}

// taken reports whether err says that a row with this key is there already.
func taken(err error) bool {
	e, ok := errors.AsType[*sqlite.Error](err)
	return ok && e.Code == sqlite3.SQLITE_CONSTRAINT_PRIMARYKEY
}

// violatesUnique reports whether err says that another row has a value that must be unique.
func violatesUnique(err error) bool {
	e, ok := errors.AsType[*sqlite.Error](err)
	return ok && e.Code == sqlite3.SQLITE_CONSTRAINT_UNIQUE
}
