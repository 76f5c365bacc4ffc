// Package dbcopy copies a cloud's databases (list.go) between SQLite and PostgreSQL.
//
// Tables and columns come from SQLite's schema, so a new table needs nothing here. Rows are streamed, and every table
// is read back from the target and compared with the source before the copy is committed.
package dbcopy

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"eucad/store/base/crash"
	"eucad/store/sql/capture"
	"eucad/store/sql/postgres"
	"eucad/store/sql/sqldb"
	"eucad/store/sql/sqlite"
	"eucad/store/traffic"
)

// lockWait is how long a statement waits for another process that has locked a file.
const lockWait = 5 * time.Second

// A Summary counts what was copied and verified.
type Summary struct {
	Tables int
	Rows   int64
}

// Import replaces the content of db by that of the files, in one transaction; see postgres.Database.Replace.
// Nothing may write to the files meanwhile. If the index is "", the cloud gets an empty one.
func Import(
	ctx context.Context, from Files, db *postgres.Database, seen postgres.Leader, id string,
) (sum Summary, err error) {
	err = db.Replace(ctx, seen, id, func(to *postgres.Conn) error {
		for _, p := range parts(from, true) {
			if err := p.importFile(ctx, to, &sum); err != nil && !errors.Is(err, traffic.ErrMissing) {
				return fmt.Errorf("copy %s: %w", p.name, err)
			}
		}
		crash.Before("commit the copy in", db.String())
		return nil
	})
	return sum, err
}

func (p Part) importFile(ctx context.Context, to *postgres.Conn, sum *Summary) error {
	if err := to.Use(p.Schema); err != nil {
		return err
	}
	if p.File == "" {
		return p.load(to, func() error { return nil })
	}
	if _, err := os.Stat(p.File); err != nil { // opening would create it
		if p.Traffic != "" && errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	}
	c, err := sqlite.Open(p.File, lockWait)
	if err != nil {
		return err
	}
	defer c.Close()
	from := &sqlite.Engine{Conn: c, ReadOnly: true}
	if err := from.Begin(); err != nil {
		return err
	}
	defer from.Rollback()
	return p.copy(ctx, from, to, sum)
}

// Export writes one snapshot of db to new files, as a copy that may run beside the original. It does not sync them.
// After an error other than Unreadable the caller removes them.
func Export(ctx context.Context, db *postgres.Database, to Files) (Summary, error) {
	return export(ctx, db, parts(to, false))
}

// ExportOriginal is Export for files that take the place of db.
func ExportOriginal(ctx context.Context, db *postgres.Database, to Files) (Summary, error) {
	return export(ctx, db, parts(to, true))
}

func export(ctx context.Context, db *postgres.Database, all []Part) (sum Summary, err error) {
	switch has, err := db.HasCloud(ctx); {
	case err != nil:
		return sum, err
	case !has:
		return sum, fmt.Errorf("the database %s holds no cloud", db)
	}
	from, err := db.Reader(ctx, postgres.Control)
	if err != nil {
		return sum, err
	}
	defer from.Close()
	var moved bool
	if err = from.Begin(); err == nil {
		err = from.Row(`SELECT moved <> '' FROM leader`).Scan(&moved)
	}
	if err != nil {
		return sum, err
	}
	if moved {
		return sum, postgres.ErrMoved
	}
	return exportParts(ctx, from, all)
}

func exportParts(ctx context.Context, from *postgres.Conn, all []Part) (sum Summary, err error) {
	unreadable := Unreadable{}
	for _, p := range all {
		if err := from.Exec(`SAVEPOINT part`); err != nil {
			return sum, err
		}
		switch err := p.exportFile(ctx, from, &sum); {
		case err == nil:
			continue
		case p.Traffic == "" || errors.Is(err, fs.ErrExist) || from.Script(`ROLLBACK TO part`) != nil:
			return sum, fmt.Errorf("copy %s from PostgreSQL: %w", p.name, err)
		case !errors.Is(err, traffic.ErrMissing):
			unreadable[p.Traffic] = err
		}
		if err := os.RemoveAll(p.File); err != nil {
			return sum, err
		}
	}
	if len(unreadable) > 0 {
		return sum, unreadable
	}
	return sum, nil
}

func (p Part) exportFile(ctx context.Context, from *postgres.Conn, sum *Summary) (err error) {
	if err := from.Use(p.Schema); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(p.File), 0o700); err != nil {
		return err
	}
	f, err := os.OpenFile(p.File, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	f.Close()
	c, err := sqlite.Open(p.File, lockWait)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	to := &sqlite.Engine{Conn: c}
	// An unfinished file is discarded, so it needs no journal.
	if err := to.Script(p.pragmas + `PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF`); err != nil {
		return err
	}
	if err := to.Begin(); err != nil {
		return err
	}
	if err := p.copy(ctx, from, to, sum); err != nil {
		return err
	}
	if err := capture.CopyPosition(from, to); err != nil {
		return err
	}
	return to.Commit()
}

// copy creates the part's schema in an empty database, and fills and verifies it. Both have an open transaction.
func (p Part) copy(ctx context.Context, from, to sqldb.Conn, sum *Summary) error {
	if err := p.checkVersion(from); err != nil {
		return err
	}
	var tables []table
	var want []checksum
	err := p.load(to, func() (err error) {
		if tables, err = readTables(from, to); err != nil {
			return err
		}
		want = make([]checksum, len(tables))
		for n, t := range tables {
			if want[n], err = t.copy(ctx, from, to); err != nil {
				return fmt.Errorf("table %s: %w", t.name, err)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	for n, t := range tables { // only now, because a trigger or the end of load could have changed any table
		if err := t.verify(ctx, to, want[n]); err != nil {
			return fmt.Errorf("verify table %s: %w", t.name, err)
		}
		sum.Tables++
		sum.Rows += want[n].rows
	}
	if p.adjust == nil {
		return nil
	}
	return p.adjust(to)
}
