// Package sqlite is the store's way to SQLite: a connection, the statements it
// has prepared, and the rows they yield. It does what package database/sql
// would do for one connection that one goroutine uses at a time, for a third
// of the price: nothing is allocated for a statement that runs again, nothing
// waits for a context, and no lock is taken. It also writes SQLite's log in
// few pieces (see log.go), and keeps space for a full disk (see reserve.go).
package sqlite

import (
	"errors"
	"fmt"
	"time"

	"modernc.org/libc"
	sqlite3 "modernc.org/sqlite/lib"
)

// An Error is a refusal of SQLite's.
type Error struct {
	Code int    // the extended result code
	Msg  string // for people
}

func (e *Error) Error() string { return fmt.Sprintf("%s (%d)", e.Msg, e.Code) }

// A Conn is a connection to a database. It is for one goroutine at a time.
type Conn struct {
	Polite bool // long queries let other goroutines go first, now and then

	rows  uint // that queries had
	tls   *libc.TLS
	db    uintptr
	out   uintptr // room for a pointer that SQLite returns
	stmts map[string]*stmt

	largeBytes int // see Engine.Commit

	reserve *reserve // nil unless the database has one
	writer  writer
}

// Open opens the database in the file name, which it makes if there is none.
// A statement that finds it locked by another process waits so long.
func Open(name string, wait time.Duration) (*Conn, error) {
	if err := register(); err != nil {
		return nil, err
	}
	c := &Conn{tls: libc.NewTLS(), stmts: map[string]*stmt{}}
	c.out = allocate[uintptr](c.tls)
	err := c.open(name)
	if err == nil {
		c.useReserve(name)
		err = c.check(sqlite3.Xsqlite3_busy_timeout(c.tls, c.db, int32(wait.Milliseconds())))
	}
	if err == nil {
		err = c.Script(`PRAGMA fullfsync = 1`) // affects only macOS, whose fsync leaves data in the drive's cache
	}
	if err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

func (c *Conn) open(name string) error {
	path, err := libc.CString(name)
	if err != nil {
		return err
	}
	defer libc.Xfree(c.tls, path)
	vfs, err := libc.CString(fileSystem)
	if err != nil {
		return err
	}
	defer libc.Xfree(c.tls, vfs)
	const flags = sqlite3.SQLITE_OPEN_READWRITE | sqlite3.SQLITE_OPEN_CREATE | sqlite3.SQLITE_OPEN_NOMUTEX
	rc := sqlite3.Xsqlite3_open_v2(c.tls, path, c.out, flags, vfs)
	c.db = *at[uintptr](c.out) // there for the message also when it could not be opened
	if err := c.check(rc); err != nil {
		return err
	}
	return c.check(sqlite3.Xsqlite3_extended_result_codes(c.tls, c.db, 1))
}

// Close closes the connection, with its statements.
func (c *Conn) Close() error {
	for _, s := range c.stmts {
		s.finalize()
	}
	watches.Delete(c.db)
	err := c.check(sqlite3.Xsqlite3_close_v2(c.tls, c.db))
	if c.reserve != nil {
		c.reserve.close()
	}
	libc.Xfree(c.tls, c.out)
	c.tls.Close()
	return err
}

// FreeCache empties the page cache of a connection that has no transaction.
func (c *Conn) FreeCache() { sqlite3.Xsqlite3_db_release_memory(c.tls, c.db) }

// IgnoreTriggers keeps the connection's writes from firing the database's triggers.
func (c *Conn) IgnoreTriggers() error { return c.configure(sqlite3.SQLITE_DBCONFIG_ENABLE_TRIGGER, 0) }

func (c *Conn) configure(option, value int32) error {
	args := libc.NewVaList(value, uintptr(0))
	defer libc.Xfree(c.tls, args)
	return c.check(sqlite3.Xsqlite3_db_config(c.tls, c.db, option, args))
}

// check makes an error of a result code.
func (c *Conn) check(rc int32) error {
	if rc == sqlite3.SQLITE_OK {
		return nil
	}
	msg := libc.GoString(sqlite3.Xsqlite3_errstr(c.tls, rc))
	if c.db != 0 && sqlite3.Xsqlite3_extended_errcode(c.tls, c.db) == rc {
		if more := libc.GoString(sqlite3.Xsqlite3_errmsg(c.tls, c.db)); more != msg {
			msg += ": " + more
		}
	}
	return &Error{int(rc), msg}
}

// Script runs statements without arguments, one after the other.
func (c *Conn) Script(text string) error {
	p, err := libc.CString(text)
	if err != nil {
		return err
	}
	defer libc.Xfree(c.tls, p)
	return c.check(sqlite3.Xsqlite3_exec(c.tls, c.db, p, 0, 0, 0))
}

// Exec runs a statement to its end.
func (c *Conn) Exec(query string, args ...any) error {
	rows, err := c.Query(query, args...)
	if err != nil {
		return err
	}
	for rows.Next() {
	}
	rows.Close()
	return rows.err
}

// Query begins a statement that yields rows, which the caller must close
// before it uses the statement again.
func (c *Conn) Query(query string, args ...any) (*Rows, error) {
	s := c.stmts[query]
	if s == nil || s.busy {
		made, err := c.prepare(query)
		if err != nil {
			return nil, err
		}
		if s == nil {
			c.stmts[query] = made
		} else { // one of its rows asks the same again
			made.once = true
		}
		s = made
	}
	if err := s.bind(args); err != nil {
		if s.once {
			s.finalize()
		}
		return nil, err
	}
	s.busy, s.rows = true, Rows{stmt: s}
	return &s.rows, nil
}

// A Row is the answer of Conn.Row.
type Row struct {
	rows *Rows
	err  error
}

// Row runs a statement that yields one row at most.
func (c *Conn) Row(query string, args ...any) Row {
	rows, err := c.Query(query, args...)
	return Row{rows, err}
}

// readOnlyByDamage is SQLITE_CorruptRdOnly (sqliteInt.h): the transaction met a
// damaged page, and may not write any more.
const readOnlyByDamage = 0x2 << 32

// WriteOn lets the open transaction write again though it met a damaged page.
// SQLite forbids that, for a change that met one halfway may have left a page
// half changed. So it is for a caller who has only read since, or has rolled back
// to a savepoint from before.
func (c *Conn) WriteOn() { at[sqlite3.Tsqlite3](c.db).Fflags &^= readOnlyByDamage }
