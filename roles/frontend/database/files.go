package database

import (
	"errors"
	"os"
	"path/filepath"
	"time"

	"eucad/store/backup"
	"eucad/store/base/crash"
	"eucad/store/base/file"
	"eucad/store/sql/sqldb"
	"eucad/store/sql/sqlite"
)

// Names in the state directory.
const (
	journalFile = "database.migration"
	leftFile    = "database.left" // the URL of the database from which the cloud has moved to SQLite
	stagingDir  = ".migrating"    // SQLite files that are not yet valid
	movedPrefix = "moved-"        // begins the name of a directory with outdated SQLite files
)

// lockWait is how long a statement waits for the running front end to unlock its store.
const lockWait = 5 * time.Second

// withStore calls fn with a connection to the SQLite store in dir, which must exist.
func withStore(dir string, fn func(sqldb.Conn) error) error {
	c, err := sqlite.Open(backup.Databases(dir).Store, lockWait)
	if err != nil {
		return err
	}
	if err = c.Exec(`PRAGMA synchronous = FULL`); err == nil {
		err = fn(&sqlite.Engine{Conn: c})
	}
	return errors.Join(err, c.Close())
}

// hasStore reports whether dir has a store in SQLite. A damaged one counts. One without tables does not: an earlier
// release leaves that when it refuses to start in a migrated directory.
func hasStore(dir string) (has bool) {
	if !exists(backup.Databases(dir).Store) {
		return false
	}
	err := withStore(dir, func(c sqldb.Conn) error {
		return c.Row(`SELECT EXISTS (SELECT 1 FROM sqlite_schema)`).Scan(&has)
	})
	return has || err != nil
}

// newMovedDir returns an unused name for a directory of outdated files.
func newMovedDir(dir string) string {
	for now := time.Now().UTC(); ; now = now.Add(time.Second) {
		if name := movedPrefix + now.Format("20060102T150405Z"); !exists(filepath.Join(dir, name)) {
			return name
		}
	}
}

// remove removes a file of dir durably, if it exists.
func remove(dir, name string) error {
	crash.Before("remove", name)
	if err := os.RemoveAll(filepath.Join(dir, name)); err != nil {
		return err
	}
	return file.SyncDir(dir)
}
