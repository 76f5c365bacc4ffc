// Package traffic keeps what flows through the cloud: messages, deliveries, metrics and log events. They are not in the
// store, which has one writer for all launches and is copied every hour.
//
// There are two databases, Messages and Telemetry. Each is a SQLite file or a PostgreSQL schema with its own writer,
// and is created by its first use. Its failures reach only its own callers, as the fault Unavailable.
//
// No transaction spans two databases. So a module keys its rows by the unique ID of a resource in the store, and
// sweeps the rows of resources that are gone, unless store/module/deletion has paused deletions.
// roles/frontend/upkeep does the background work that all modules need.
//
// A database is bound to its cloud (identity.go), and tenants' data has checksums (checksum.go). A repair drops what is
// damaged and keeps the rest (repair.go).
package traffic

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"sync"
	"sync/atomic"

	"eucad/store/base/clock"
	"eucad/store/base/trouble"
	"eucad/store/sql/postgres"
	"eucad/store/sql/sqldb"
	"eucad/store/sql/sqlite"
)

// A Name identifies one of the databases.
type Name string

// The databases.
const (
	Messages  Name = "messages"
	Telemetry Name = "telemetry"
)

// File returns the name of the SQLite file in a state directory.
func (n Name) File() string { return string(n) + ".db" }

// Schema returns the PostgreSQL schema.
func (n Name) Schema() postgres.Schema { return postgres.Schema("eucad_" + n) }

// Setting returns the key of the store's setting that is not empty once the database has been created.
func (n Name) Setting() string { return "database-" + string(n) }

// Title returns what messages call the database.
func (n Name) Title() string { return "the " + string(n) + " database" }

// A Layout is a database with its modules. store/schema has those of production.
type Layout struct {
	Name    Name
	Modules []Module
}

// Options say where a database is.
type Options struct {
	Dir      string         // the state directory
	Term     *postgres.Term // nil for SQLite
	Clock    clock.Clock
	Troubles *trouble.List

	Cloud      string               // its ID; "" accepts any cloud's database
	HasAccount func(id string) bool // optional; identifies a database that records no cloud

	Limit   int64 // on its size in bytes; 0 for none
	Created bool  // it has been created before, so an absent one is lost
	Archive Archive
	Wake    chan<- struct{} // gets a value, if it has space, when the database is opened or has a new chunk
}

// Readers are connected as they are needed. PostgreSQL gets fewer, because it allows only 100 connections by default.
const (
	sqliteReaders   = 4
	postgresReaders = 2
)

// A DB is one of the databases. Its methods may be called concurrently.
type DB struct {
	Layout
	opt  Options
	life context.Context
	end  context.CancelFunc

	opening sync.Mutex
	opened  atomic.Bool
	exists  atomic.Bool
	paused  atomic.Bool

	writes  chan *write
	between chan func(*sqlite.Engine) // work for the writer that needs no transaction
	queued  sync.Map                  // account → semaphore; see handOver
	writer  sync.WaitGroup
	reading chan struct{}   // a semaphore
	idle    chan sqldb.Conn // readers

	outage atomic.Pointer[outage]
	size   atomic.Int64

	// Only the writer uses these.
	file    fs.FileInfo
	space   space
	shares  shares
	written int64 // see writtenCounter
}

// Open returns a database without creating it or keeping a connection. It cannot fail: Read and Write report what is
// wrong, and try again at each call.
func Open(l Layout, opt Options) *DB {
	readers := sqliteReaders
	if opt.Term != nil {
		readers = postgresReaders
	}
	db := &DB{Layout: l, opt: opt, writes: make(chan *write), between: make(chan func(*sqlite.Engine)),
		reading: make(chan struct{}, readers), idle: make(chan sqldb.Conn, readers)}
	db.life, db.end = context.WithCancel(context.Background())
	found, err := db.find()
	db.exists.Store(opt.Created || found || err != nil)
	return db
}

// Exists reports whether the database may have rows. Loops ask before their first Read, which would create it.
func (db *DB) Exists() bool { return db.exists.Load() }

// Clock returns the store's clock.
func (db *DB) Clock() clock.Clock { return db.opt.Clock }

func (db *DB) path() string { return filepath.Join(db.opt.Dir, db.Name.File()) }

// ready creates or upgrades the database and starts its writer, unless that was done.
func (db *DB) ready() error {
	if db.opened.Load() {
		return nil
	}
	db.opening.Lock()
	defer db.opening.Unlock()
	switch {
	case db.opened.Load():
		return nil
	case db.life.Err() != nil:
		return errClosed
	case db.paused.Load():
		return errPaused
	}
	c, err := db.connectWriter()
	if err != nil {
		return &openError{err}
	}
	db.writer.Go(func() { db.serve(c) })
	db.exists.Store(true)
	db.opened.Store(true)
	db.wake()
	return nil
}

func (db *DB) wake() {
	select {
	case db.opt.Wake <- struct{}{}:
	default:
	}
}

// Close waits for open transactions, and closes the connections. It may be called again.
func (db *DB) Close() (err error) {
	db.opening.Lock()
	defer db.opening.Unlock()
	if db.life.Err() != nil {
		return nil
	}
	db.end()
	db.writer.Wait()
	for range cap(db.reading) {
		db.reading <- struct{}{}
	}
	for len(db.idle) > 0 {
		err = errors.Join(err, (<-db.idle).Close())
	}
	return err
}
