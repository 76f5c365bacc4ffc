package schema

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"eucad/store"
)

// A site is a store with its backups and the stores that restores have replaced.
type site struct {
	*testing.T
	modules []store.Module
	dir     string
	files   int

	db       *store.DB
	file     string
	replaced []string // newest first
}

func newSite(t *testing.T, modules []store.Module) *site {
	s := &site{T: t, modules: modules, dir: t.TempDir()}
	s.open(s.newName())
	t.Cleanup(func() { s.must(s.db.Close()) })
	s.write(func(ctx context.Context, tx store.Tx) error { return tx.PutSetting(ctx, "page-key", s.dir) })
	return s
}

func (s *site) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *site) newName() string {
	s.files++
	return filepath.Join(s.dir, fmt.Sprint(s.files))
}

func (s *site) open(name string) {
	db, err := store.Open(name, store.WithModules(s.modules...))
	s.must(err)
	s.db, s.file = db, name
}

func (s *site) write(fn func(context.Context, store.Tx) error) {
	s.Helper()
	s.must(s.db.Write(s.Context(), func(tx store.Tx) error { return fn(s.Context(), tx) }))
}

func (s *site) backUp() string {
	name := s.newName()
	s.must(store.Copy(s.file, name))
	return name
}

// tryRestore replaces the store. mishap, unless it is nil, gets the file of the replaced one first.
func (s *site) tryRestore(backup string, mishap func(string) error, bringBack ...string) (store.RestoreReport, error) {
	name, old := s.newName(), s.file
	data, err := os.ReadFile(backup)
	s.must(errors.Join(err, os.WriteFile(name, data, 0o600), os.Link(old+store.KeySuffix, name+store.KeySuffix),
		s.db.Close()))
	s.open(name)
	if mishap != nil {
		s.must(mishap(old))
	}
	replaced := slices.Insert(slices.Clone(s.replaced), 0, old)
	report, err := s.db.Restore(s.Context(), store.RestoreOptions{Recent: store.ReplacedFiles(replaced),
		BringBack: bringBack, LacksSnapshot: func(string) bool { return false }})
	if err != nil {
		s.must(s.db.Close())
		s.open(old)
	} else {
		s.replaced = replaced
	}
	return report, err
}

func (s *site) restore(backup string, bringBack ...string) store.RestoreReport {
	s.Helper()
	report, err := s.tryRestore(backup, nil, bringBack...)
	s.must(err)
	return report
}

func (s *site) column(query string, args ...any) (values []string) {
	s.Helper()
	s.must(s.db.Read(s.Context(), func(rx store.Rx) (err error) {
		values, err = rx.Column(s.Context(), query, args...)
		return err
	}))
	return values
}

func (s *site) want(query string, want ...string) {
	s.Helper()
	if got := s.column(query); !slices.Equal(got, want) {
		s.Errorf("%s: got %q, want %q", query, got, want)
	}
}
