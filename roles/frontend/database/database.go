// Package database moves a front end's cloud between SQLite and PostgreSQL, and keeps it from starting on an
// outdated copy.
//
// A migration has one commit point: the source is marked as moved, with the migration's id. Until then the source is
// the valid copy, and afterwards the target is. A journal in the state directory is written first, so that the next
// start can look up the mark and finish or forget the migration (journal.go).
package database

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"eucad/roles/config"
	"eucad/store/backup"
	"eucad/store/sql/postgres"
)

// Prepare finishes an interrupted migration in c.Dir, and gives c the database from which a front end must start.
// The caller holds the directory's lock.
func Prepare(ctx context.Context, c *config.Config) error {
	if err := backup.Finish(c.Dir); err != nil {
		return err
	}
	if err := finish(ctx, c.Dir); err != nil {
		return fmt.Errorf("finish the migration of the database: %w", err)
	}
	return resolve(c)
}

// Find returns the database of the cloud in c.Dir, whose front end may be running, or nil for SQLite.
func Find(c config.Config) (*postgres.Database, error) {
	j, err := readJournal(c.Dir)
	if err != nil {
		return nil, err
	}
	if j.ID != "" && !j.ToSQLite { // in the other direction, PostgreSQL itself refuses to be copied
		switch moved, err := j.storeMoved(c.Dir); {
		case err != nil:
			return nil, err
		case moved:
			return nil, fmt.Errorf("the migration of %s to PostgreSQL is not finished; start eucad to finish it", c.Dir)
		}
	}
	if err := resolve(&c); err != nil || c.Database == "" {
		return nil, err
	}
	return postgres.Parse(c.Database, c.DatabasePasswordFile)
}

// resolve is c.ResolveDatabase that refuses a directory which has a cloud in SQLite too.
func resolve(c *config.Config) error {
	if err := c.ResolveDatabase(); err != nil || c.Database == "" {
		return err
	}
	if !hasStore(c.Dir) {
		return nil
	}
	name := filepath.Join(c.Dir, backup.StoreFile)
	if isRecorded(c.Dir) {
		return fmt.Errorf("%s says that the cloud is in PostgreSQL, but %s holds one too; if eucad restore was "+
			"interrupted, repeat it, and otherwise move the wrong one of these files away",
			filepath.Join(c.Dir, config.DatabaseFile), name)
	}
	if left, _ := os.ReadFile(filepath.Join(c.Dir, leftFile)); string(left) == c.Database { // usually there is none
		slog.Warn("ignoring --database, because the cloud has moved from there to SQLite; remove the option")
		c.Database, c.DatabasePasswordFile = "", ""
		return nil
	}
	return fmt.Errorf("--database is set, but the cloud is in %s; start eucad without --database, and run: "+
		"eucad database migrate --to URL", name)
}

// RefuseEmpty keeps a front end from creating a new cloud in db when its directory belongs to an existing one.
func RefuseEmpty(ctx context.Context, dir string, db *postgres.Database) error {
	if !isRecorded(dir) {
		return nil
	}
	if has, err := db.HasCloud(ctx); has || err != nil {
		return err
	}
	return fmt.Errorf("the database %s is empty, but %s says that this front end has a cloud; correct the URL, or "+
		"restore a backup with eucad restore", db, filepath.Join(dir, config.DatabaseFile))
}

// HasFrontEnd reports whether dir belongs to a front end, on either engine.
func HasFrontEnd(dir string) bool { return isRecorded(dir) || exists(backup.Databases(dir).Store) }

func isRecorded(dir string) bool { return exists(filepath.Join(dir, config.DatabaseFile)) }

// exists is true if in doubt, so that the caller's next step reports the error.
func exists(path string) bool {
	_, err := os.Lstat(path)
	return !errors.Is(err, fs.ErrNotExist)
}
