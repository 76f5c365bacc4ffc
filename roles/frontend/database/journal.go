package database

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"eucad/roles/config"
	"eucad/store"
	"eucad/store/backup"
	"eucad/store/base/file"
	"eucad/store/sql/postgres"
	"eucad/store/sql/sqldb"
)

// A journal describes a migration that may or may not have been committed.
type journal struct {
	ID           string `json:"id"`
	ToSQLite     bool   `json:"toSQLite,omitempty"`
	URL          string `json:"url"` // of the target or, with ToSQLite, of the source
	PasswordFile string `json:"passwordFile,omitempty"`
	MovedDir     string `json:"movedDir,omitempty"` // in the state directory, for the outdated files
}

// readJournal returns the zero journal if dir has none.
func readJournal(dir string) (j journal, err error) {
	name := filepath.Join(dir, journalFile)
	b, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return j, nil
	}
	if err != nil {
		return j, err
	}
	if err := json.Unmarshal(b, &j); err != nil {
		return j, fmt.Errorf("%s is damaged: %w", name, err)
	}
	return j, nil
}

func (j journal) write(dir string) error {
	b, err := json.Marshal(j)
	if err != nil {
		return err
	}
	return file.Write(filepath.Join(dir, journalFile), append(b, '\n'))
}

// finish completes the migration in dir if it was committed. Every step can be repeated. No front end may be open.
func finish(ctx context.Context, dir string) error {
	j, err := readJournal(dir)
	switch {
	case err != nil:
		return err
	case j.ID == "":
		return os.RemoveAll(filepath.Join(dir, stagingDir))
	case j.ToSQLite:
		return j.finishToSQLite(ctx, dir)
	}
	return j.finishToPostgres(dir)
}

// storeMoved reports whether a migration to PostgreSQL was committed.
func (j journal) storeMoved(dir string) (moved bool, err error) {
	if !hasStore(dir) {
		return exists(filepath.Join(dir, j.MovedDir)), nil
	}
	err = withStore(dir, func(c sqldb.Conn) error {
		id, err := store.Moved(c)
		moved = id == j.ID
		return err
	})
	return moved, err
}

// finishToPostgres keeps the journal of a migration that was not committed: its id lets the next attempt recognize
// the abandoned copy.
func (j journal) finishToPostgres(dir string) error {
	if moved, err := j.storeMoved(dir); !moved {
		return err
	}
	c := config.Config{Dir: dir, Database: j.URL, DatabasePasswordFile: j.PasswordFile}
	if err := c.RecordDatabase(); err != nil {
		return err
	}
	if err := backup.MoveDatabases(dir, filepath.Join(dir, j.MovedDir)); err != nil {
		return err
	}
	slog.Info("the cloud has moved to PostgreSQL", "database", j.URL)
	return errors.Join(remove(dir, leftFile), remove(dir, journalFile))
}

func (j journal) finishToSQLite(ctx context.Context, dir string) error {
	db, err := postgres.Parse(j.URL, j.PasswordFile)
	if err != nil {
		return err
	}
	moved, err := db.Moved(ctx)
	if err != nil {
		return fmt.Errorf("ask PostgreSQL whether the cloud has moved to SQLite: %w", err)
	}
	if staged := filepath.Join(dir, stagingDir); moved == j.ID {
		if exists(backup.Databases(staged).Store) { // the last file to move, so the one in dir is not ours
			if err := os.RemoveAll(backup.Databases(dir).Store); err != nil {
				return err
			}
		}
		if err := backup.MoveDatabases(staged, dir); err != nil {
			return err
		}
		if err := leave(dir, j.URL); err != nil {
			return err
		}
		slog.Info("the cloud has moved to SQLite")
	}
	if err := remove(dir, journalFile); err != nil {
		return err
	}
	return remove(dir, stagingDir)
}

// leave records that the cloud in dir no longer lives in the database at url.
func leave(dir, url string) error {
	if err := file.Write(filepath.Join(dir, leftFile), []byte(url)); err != nil {
		return err
	}
	return remove(dir, config.DatabaseFile)
}
