package traffic

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"eucad/store/sql/sqldb"
	"eucad/store/sql/sqlite"
)

// lockWait is how long a statement waits for another process that has locked the file.
const lockWait = 5 * time.Second

const (
	writerPragmas = `PRAGMA auto_vacuum = INCREMENTAL; PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL;
		PRAGMA journal_size_limit = 67108864; PRAGMA cache_size = -8192; PRAGMA temp_store = MEMORY`
	readerPragmas = `PRAGMA query_only = 1; PRAGMA temp_store = MEMORY`
)

// find reports whether the database has been created.
func (db *DB) find() (bool, error) {
	if db.opt.Term == nil {
		_, err := os.Lstat(db.path())
		if errors.Is(err, fs.ErrNotExist) {
			return false, nil
		}
		return err == nil, err
	}
	return db.opt.Term.HadSchema(db.Name.Schema()), nil
}

// connectWriter returns the connection that writes, after creating or upgrading the tables.
func (db *DB) connectWriter() (c sqldb.Conn, err error) {
	if db.opt.Term != nil {
		c, err = db.opt.Term.Writer(db.Name.Schema())
	} else {
		c, err = db.openFile()
	}
	if err != nil {
		return nil, err
	}
	if err = c.Begin(); err == nil {
		err = db.upgrade(c, !db.opt.Created)
	}
	if err == nil {
		err = cmp.Or(db.bind(Rx{c}), db.catchUp(Rx{c}))
	}
	if err == nil {
		err = c.Commit()
	}
	if err != nil {
		return nil, errors.Join(err, c.Close())
	}
	if db.opt.Term == nil {
		_ = c.Exec(`PRAGMA wal_checkpoint`) // so that its generation outlasts the log; it fails on a full disk
	}
	return c, nil
}

func (db *DB) openFile() (_ *sqlite.Engine, err error) {
	if !db.opt.Created {
		if err := createPrivate(db.path()); err != nil {
			return nil, err
		}
	}
	db.file, _ = os.Stat(db.path()) // connectFile reports the error
	c, err := connectFile(db.path(), false)
	if err != nil {
		return nil, err
	}
	if err := db.limitLog(c); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	if err := db.keepCopy(c); err != nil {
		return nil, errors.Join(fmt.Errorf("save a copy before migrating (the database is unchanged): %w", err), c.Close())
	}
	return c, nil
}

// keepCopy saves a file that is about to be migrated as FILE.before-N, which the previous release can open. N counts
// the schemas of all modules, and so grows with each release that has a new one.
func (db *DB) keepCopy(c *sqlite.Engine) error {
	versions, err := db.readVersions(c)
	if err != nil {
		return nil // it is new, or upgrade reports the error
	}
	applied, known := 0, 0
	for _, m := range db.modules() {
		applied, known = applied+versions[m.Name], known+len(m.Schemas)
	}
	if applied == known {
		return nil
	}
	return c.KeepCopy(fmt.Sprintf("%s.before-%d", db.path(), applied+1))
}

// checkFile keeps the writer from acknowledging writes to a file that somebody has deleted or replaced.
func (db *DB) checkFile() error {
	if db.opt.Term != nil {
		return nil
	}
	if now, err := os.Stat(db.path()); errors.Is(err, fs.ErrNotExist) || err == nil && !os.SameFile(now, db.file) {
		return ErrMissing
	}
	return nil
}

// createPrivate creates an empty file unless there is one. SQLite would let other users read it.
func createPrivate(name string) error {
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return f.Close()
}

func (db *DB) connectReader() (sqldb.Conn, error) {
	if db.opt.Term != nil {
		return db.opt.Term.Reader(db.Name.Schema())
	}
	return connectFile(db.path(), true)
}

func connectFile(name string, readOnly bool) (*sqlite.Engine, error) {
	if _, err := os.Stat(name); errors.Is(err, fs.ErrNotExist) { // opening would create it
		return nil, ErrMissing
	}
	c, err := sqlite.Open(name, lockWait)
	if err != nil {
		return nil, err
	}
	pragmas := writerPragmas
	if c.Polite = readOnly; readOnly {
		pragmas = readerPragmas
	}
	if err := errors.Join(c.KeepPlans(), c.Script(pragmas)); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return &sqlite.Engine{Conn: c, ReadOnly: readOnly}, nil
}
