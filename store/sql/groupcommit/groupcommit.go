// Package groupcommit lets concurrent writes share one transaction, and so one wait for the disk. Each runs in its own
// savepoint and fails alone. The object index and store/traffic use it.
package groupcommit

import (
	"errors"
	"fmt"
	"runtime"
	"strconv"

	sqlite3 "modernc.org/sqlite/lib"

	"eucad/store/sql/postgres"
	"eucad/store/sql/sqldb"
	"eucad/store/sql/sqlite"
)

// The most writes in one transaction. PostgreSQL caches 64 savepoints.
const (
	sqliteMax   = 128
	postgresMax = 60
)

// Next returns another write for a transaction that has n, or nil. It yields first, because on busy processors the
// goroutines that are about to write wait for this one.
func Next[W any](c sqldb.Conn, waiting <-chan *W, n int) *W {
	limit := sqliteMax
	if c.Dialect() == sqldb.PostgreSQL {
		limit = postgresMax
	}
	for try := 0; try < 2 && n < limit; try++ {
		if try > 0 {
			runtime.Gosched()
		}
		select {
		case w := <-waiting:
			return w
		default:
		}
	}
	return nil
}

// Run calls fn as the nth write of c's open transaction. If fn fails or panics, Run undoes it and returns that as own.
// If fatal is not nil, the whole transaction must be rolled back.
func Run(c sqldb.Conn, n int, fn func() error) (own, fatal error) {
	if lite, ok := c.(*sqlite.Engine); ok {
		return runSQLite(lite, fn)
	}
	// fn may meet the error of a statement that an earlier write has queued. Its savepoint then does not exist, because
	// each has its own name, and so the whole transaction fails.
	savepoint := "w" + strconv.Itoa(n)
	if err := c.Queue(`SAVEPOINT ` + savepoint); err != nil {
		return nil, err
	}
	if own = call(fn); own != nil {
		if err := c.Exec(`ROLLBACK TO ` + savepoint); err != nil {
			if postgres.Code(own) != "" { // it is the cause; any other error is about fn alone
				return own, own
			}
			return own, err
		}
	}
	return own, c.Queue(`RELEASE ` + savepoint)
}

func runSQLite(c *sqlite.Engine, fn func() error) (own, fatal error) {
	if err := c.Exec(`SAVEPOINT w`); err != nil {
		return nil, err
	}
	if own = call(fn); own == nil {
		return nil, c.Exec(`RELEASE w`)
	}
	if e, ok := errors.AsType[*sqlite.Error](own); ok && e.Code&0xff != sqlite3.SQLITE_CORRUPT {
		return own, own
	}
	err := c.Exec(`ROLLBACK TO w`)
	c.WriteOn() // the other writes have not met the damaged page
	return own, errors.Join(err, c.Exec(`RELEASE w`))
}

func call(fn func() error) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic in a write: %v", p)
		}
	}()
	return fn()
}
