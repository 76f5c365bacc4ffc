package moduletest

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"eucad/store"
	"eucad/store/sql/postgres/pgtest"
	"eucad/store/sql/sqlite"
)

// migratedFile returns an SQLite file with the store's tables and no cloud.
func migratedFile(modules []store.Module) ([]byte, error) {
	dir, err := os.MkdirTemp("", "eucad-store-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	file := filepath.Join(dir, "db")
	c, err := sqlite.Open(file, time.Minute)
	if err != nil {
		return nil, err
	}
	err = errors.Join(c.Script("PRAGMA synchronous = OFF"), store.Migrate(&sqlite.Engine{Conn: c}, modules))
	if err := errors.Join(err, c.Close()); err != nil {
		return nil, err
	}
	return os.ReadFile(file)
}

// Prepare creates the tables of a new store on SQLite by copying a file, which is far cheaper than migrating.
// It leaves an existing store alone, and also a lost one whose key remains.
func (s *Stores) Prepare(t testing.TB, file string) {
	t.Helper()
	if pgtest.Selected() {
		return
	}
	for _, name := range []string{file, file + store.KeySuffix} {
		if _, err := os.Stat(name); !errors.Is(err, fs.ErrNotExist) {
			return
		}
	}
	content, err := s.migrated()
	must(t, err)
	must(t, os.MkdirAll(filepath.Dir(file), 0o711))
	must(t, os.WriteFile(file, content, 0o600))
}
