package store

import (
	"context"
	"errors"
	"fmt"
	"time"

	sqlite3 "modernc.org/sqlite/lib"

	"eucad/store/base/clock"
	"eucad/store/cloud"
	"eucad/store/sql/postgres"
	"eucad/store/sql/sqlite"
)

// A failure is a way in which the disk or the memory below the store fails.
type failure struct {
	codes  []int  // SQLite's
	rolled bool   // SQLite may have rolled back the whole transaction by itself (SQLite docs: "Transactions", 2.3)
	why    string // for callers of the API, who can do nothing
	fix    string // for the operator
}

// failures say what is wrong by its cause: who is told of a full disk deletes files.
var failures = []failure{
	// SHMSIZE means that the WAL's index cannot grow, which is how a start on a full disk fails.
	{[]int{sqlite3.SQLITE_FULL, sqlite3.SQLITE_IOERR_SHMSIZE}, true,
		"its disk is full; its operator must free disk space",
		"free space in its file system; eucad then recovers automatically"},
	{[]int{sqlite3.SQLITE_CORRUPT, sqlite3.SQLITE_NOTADB}, false, "it is damaged; its operator must repair it",
		"do not delete anything; run eucad check to list the damage, and eucad restore to restore a backup"},
	{[]int{sqlite3.SQLITE_IOERR}, true, "its disk is failing; its operator must check the disk",
		"check the kernel log (dmesg) for disk errors; copy the directory to a healthy disk, then run eucad check"},
	{[]int{sqlite3.SQLITE_NOMEM}, true, "its host is out of memory; try again",
		"add memory to the host, or raise eucad's memory limit"},
	{[]int{sqlite3.SQLITE_READONLY, sqlite3.SQLITE_CANTOPEN, sqlite3.SQLITE_PERM}, false,
		"its files cannot be written; its operator must investigate",
		"check who owns the files, and whether the file system is mounted read-only, as happens after a disk error"},
}

// The failures of PostgreSQL.
var (
	commitUnknown = failure{nil, true, "its database did not confirm the request, which may or may not have taken " +
		"effect; try again", databaseFix}
	termEnded = failure{nil, true, "its front end is handing over to another; try again",
		"this front end is now a standby; if no other takes over, " + databaseFix}
	databaseFull = failure{nil, true, "its database's disk is full; its operator must free disk space",
		"free space in the file system of PostgreSQL's data and WAL; eucad then recovers automatically"}
	databaseDown = failure{nil, true, "its database is unavailable; try again", databaseFix}
)

const databaseFix = "check PostgreSQL's log, that it has a primary and a synchronous standby, and that this host " +
	"reaches it; eucad then recovers automatically"

// failureOf returns the failure that err tells of, or nil.
func failureOf(err error) *failure {
	switch {
	case err == nil:
		return nil
	case MayHaveCommitted(err):
		return &commitUnknown
	case postgres.Code(err) == postgres.DiskFull:
		return &databaseFull
	case errors.Is(err, postgres.ErrTermEnded):
		return &termEnded
	case postgres.Unavailable(err):
		return &databaseDown
	}
	e, ok := errors.AsType[*sqlite.Error](err)
	if !ok {
		return nil
	}
	for i := range failures {
		for _, code := range failures[i].codes {
			if e.Code == code || e.Code&0xff == code {
				return &failures[i]
			}
		}
	}
	return nil
}

// MayHaveCommitted reports whether a Write that returned err may have taken effect all the same. Its caller must then
// not remove anything that the rows it wrote refer to.
func MayHaveCommitted(err error) bool {
	// Later writes are refused because the term has ended, and name that commit only as the reason.
	return errors.Is(err, postgres.ErrUnknownOutcome) && !errors.Is(err, postgres.ErrTermEnded)
}

// errNotUndone says that a failed write could not be rolled back alone.
var errNotUndone = errors.New("roll back a write")

// lost reports whether err means that the whole transaction is lost.
func lost(err error) bool {
	f := failureOf(err)
	return f != nil && f.rolled || errors.Is(err, errNotUndone)
}

// storeFault turns a failure of the disk below the store into what a caller may
// be told, with what its operator must do; anything else stays as it is.
func storeFault(err error) error {
	f := failureOf(err)
	if f == nil || cloud.FaultCode(err) != "" {
		return err
	}
	return fmt.Errorf("%w %w; %s", cloud.Faultf("Unavailable", "The cloud's store cannot be used: %s.", f.why), err, f.fix)
}

// What is wrong when the store fails, as eucad doctor names it.
const (
	damagedPage = "a page of the store" // until a backup is brought back
	failingDisk = "the store's disk or memory"

	failingDatabase = "the store's database"
)

// failureOver is how long after a failure it is over, if writes go well: on a disk
// that is nearly full, some do and some don't.
const failureOver = time.Minute

// fault is storeFault, and has the operator know: who called the API is told that
// the operator must act, and nobody else would say so.
func (db *DB) fault(err error) error {
	f := failureOf(err)
	switch {
	case f == nil || cloud.FaultCode(err) != "":
	case Damaged(err):
		db.troubles.Set(damagedPage, err, f.fix)
	default:
		now := db.clock.Now()
		db.failed.Store(&now)
		db.troubles.Set(db.failing(), err, f.fix)
	}
	return storeFault(err)
}

// failing names what is below the store.
func (db *DB) failing() string {
	if db.Postgres() {
		return failingDatabase
	}
	return failingDisk
}

// recovered notes that a write went well.
func (db *DB) recovered() {
	if at := db.failed.Load(); at != nil && clock.Since(db.clock, *at) > failureOver && db.failed.CompareAndSwap(at, nil) {
		db.troubles.Clear(db.failing())
	}
}

// Unusable reports whether err says that the store as a whole is of no use now:
// its disk fails, too much waits for it, or it closes. Any other error has to do
// with what was asked for, and the next thing may go well.
func Unusable(err error) bool {
	return failureOf(err) != nil && !Damaged(err) || cloud.FaultCode(err) == cloud.TooManyCalls ||
		errors.Is(err, errClosed) || errors.Is(err, errPaused) ||
		errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
}

// errBody says that what a row holds is not what it should be.
var errBody = errors.New("its content cannot be decoded")

// Damaged reports whether err says that a row cannot be read, for it lies in a
// page that is damaged, or holds nonsense. The next one may be sound.
func Damaged(err error) bool {
	e, ok := errors.AsType[*sqlite.Error](err)
	return ok && e.Code&0xff == sqlite3.SQLITE_CORRUPT || errors.Is(err, errBody)
}
