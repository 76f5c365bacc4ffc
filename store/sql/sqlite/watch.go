package sqlite

import (
	"sync"
	"unsafe"

	"modernc.org/libc"
	sqlite3 "modernc.org/sqlite/lib"
)

// A Change is a row that a statement is about to insert, update or delete. It is valid only during the call that
// gets it, and so is all that it returns.
type Change struct {
	Table string

	c      *Conn
	op     int32
	rowids [2]int64
}

// A Side is one of the two versions of a changed row.
type Side int

// The sides.
const (
	Old Side = iota
	New
)

// RowID selects the rowid in Change.Value.
const RowID = -1

// Has reports whether the row exists on a side of the change.
func (ch *Change) Has(s Side) bool {
	return s == Old && ch.op != sqlite3.SQLITE_INSERT || s == New && ch.op != sqlite3.SQLITE_DELETE
}

// Value returns a column of the row, both as a number and as bytes. The column's type says which of them applies.
func (ch *Change) Value(s Side, column int) (int64, []byte, error) {
	if column == RowID {
		return ch.rowids[s], nil, nil
	}
	c, get := ch.c, sqlite3.Xsqlite3_preupdate_new
	if s == Old {
		get = sqlite3.Xsqlite3_preupdate_old
	}
	if err := c.check(get(c.tls, c.db, int32(column), c.out)); err != nil {
		return 0, nil, err
	}
	v := *at[uintptr](c.out)
	if sqlite3.Xsqlite3_value_type(c.tls, v) == sqlite3.SQLITE_INTEGER {
		return sqlite3.Xsqlite3_value_int64(c.tls, v), nil, nil
	}
	p := sqlite3.Xsqlite3_value_blob(c.tls, v)
	return 0, span(p, int(sqlite3.Xsqlite3_value_bytes(c.tls, v))), nil
}

type watch struct {
	see    func(*Change)
	change Change
}

var watches sync.Map // the address of a sqlite3 → *watch

// Watch calls see for each row that the connection changes, also through triggers and cascades, and even if the change
// is rolled back. see must not use the connection. No statement may be running.
func (c *Conn) Watch(see func(*Change)) {
	// A DELETE that was prepared without the hook may empty its table without visiting the rows.
	for _, s := range c.stmts {
		s.finalize()
	}
	clear(c.stmts)
	watches.Store(c.db, &watch{see, Change{c: c}})
	sqlite3.Xsqlite3_preupdate_hook(c.tls, c.db, pointer(beforeChange), 0)
}

func beforeChange(tls *libc.TLS, _, db uintptr, op int32, _, table uintptr, oldRowID, newRowID int64) {
	found, _ := watches.Load(db)
	w := found.(*watch)
	w.change.Table = unsafe.String(at[byte](table), libc.Xstrlen(tls, table))
	w.change.op, w.change.rowids = op, [2]int64{oldRowID, newRowID}
	w.see(&w.change)
}

// HasWritten reports whether the connection has ever changed a row.
func (c *Conn) HasWritten() bool { return sqlite3.Xsqlite3_total_changes64(c.tls, c.db) > 0 }
