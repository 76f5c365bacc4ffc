package sqlite

import (
	"errors"
	"fmt"

	sqlite3 "modernc.org/sqlite/lib"
)

// A Priority says how much of a database's reserve a change may use.
type Priority int

// The priorities.
const (
	Ordinary  Priority = iota // none
	Cleanup                   // three quarters: a client can repeat it without end, and each call may leave a record
	Essential                 // all
)

// ErrReserved refuses a change because the disk is full. Unlike SQLITE_FULL, it leaves the transaction intact.
var ErrReserved = errors.New("the remaining disk space is reserved for deletions and the operator's commands")

// A writer is what a connection that writes knows of its disk, if the database has a reserve.
type writer struct {
	pageSize int64 // 0 before the first transaction
	space    space // when the last transaction began
	low      bool  // the log is kept short

	// While space is low: by how many bytes the database may grow, with its reserve, from so many used pages.
	room, used int64

	released      int64 // free pages that take no space; see ReleaseFreePages
	releaseFailed bool
}

// keptLog is the size to which SQLite truncates the log while there is plenty of space.
const keptLog = 64 << 20

// begin starts a transaction that writes.
func (c *Conn) begin() error {
	if c.reserve == nil {
		return c.Exec(`BEGIN IMMEDIATE`)
	}
	w := &c.writer
	w.space = c.reserve.measure()
	if err := c.limitLog(); err != nil {
		return err
	}
	var pending int64
	if w.low { // so the transaction reuses the log's space, and the measurement includes all earlier ones
		pending = c.checkpoint()
		w.space = c.reserve.measure()
	}
	if err := c.Exec(`BEGIN IMMEDIATE`); err != nil || !w.low {
		return err
	}
	used, free, err := c.countPages()
	w.released = min(w.released, free)
	w.room, w.used = w.space.free+w.space.held+(free-w.released-pending)*w.pageSize, used
	if err != nil {
		_ = c.Exec(`ROLLBACK`) // SQLite may have done so by itself
	}
	return err
}

// limitLog keeps what the next checkpoint may add to the database within half of the reserve. While space is low, it
// also has SQLite give back most of the space of a long log.
func (c *Conn) limitLog() error {
	w := &c.writer
	if w.pageSize == 0 {
		var pages int64
		err := errors.Join(c.Row(`PRAGMA page_size`).Scan(&w.pageSize), c.Row(`PRAGMA wal_autocheckpoint`).Scan(&pages))
		if err == nil {
			err = c.Script(fmt.Sprintf(`PRAGMA wal_autocheckpoint = %d`, max(1, min(pages, w.space.size/2/w.pageSize))))
		}
		if err != nil {
			w.pageSize = 0
			return err
		}
	}
	if w.low == w.space.low() {
		return nil
	}
	w.low = w.space.low()
	limit := int64(keptLog)
	if w.low {
		limit = w.space.size / 8
	}
	return c.Script(fmt.Sprintf(`PRAGMA journal_size_limit = %d`, limit))
}

// checkpoint copies the log to the database without waiting for readers, and returns how many pages are left. If it
// fails, it returns the most that a log usually has.
func (c *Conn) checkpoint() (pending int64) {
	var busy, frames, copied int64
	if err := c.Row(`PRAGMA wal_checkpoint`).Scan(&busy, &frames, &copied); err != nil || busy != 0 {
		return c.writer.space.size / 2 / c.writer.pageSize
	}
	return frames - copied
}

func (c *Conn) countPages() (used, free int64, err error) {
	var all int64
	err = errors.Join(c.Row(`PRAGMA page_count`).Scan(&all), c.Row(`PRAGMA freelist_count`).Scan(&free))
	return all - free, free, err
}

// ended follows a transaction that writes.
func (c *Conn) ended() {
	if c.reserve != nil {
		c.reserve.restore()
	}
}

// Admit calls change in the open transaction. If that has written more than its priority permits, Admit returns
// ErrReserved, and the caller must roll the change back. What frees pages is always admitted. c may be nil.
func (c *Conn) Admit(change func() error, priority func() Priority) error {
	if c == nil || !c.writer.low {
		return change()
	}
	before, _, err := c.countPages()
	if err != nil {
		return err
	}
	rows := sqlite3.Xsqlite3_total_changes64(c.tls, c.db)
	if err := change(); err != nil || rows == sqlite3.Xsqlite3_total_changes64(c.tls, c.db) {
		return err
	}
	after, _, err := c.countPages()
	if err != nil || after < before {
		return err
	}
	w := &c.writer
	room := w.room - (after-w.used)*w.pageSize
	if room >= w.space.size+w.space.margin() {
		return nil
	}
	if p := priority(); p == Essential || p == Cleanup && room >= w.space.size/4 {
		return nil
	}
	return ErrReserved
}
