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
	"eucad/store/cloud"
)

// A site is a store with its backups.
type site struct {
	*testing.T
	modules []store.Module
	dir     string
	files   int

	db   *store.DB
	file string
}

func newSite(t *testing.T, modules []store.Module) *site {
	s := &site{T: t, modules: modules, dir: t.TempDir()}
	s.open(s.newName())
	t.Cleanup(func() { s.must(s.db.Close()) })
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

// rewind replaces the store. mishaps get the file of the replaced one first.
func (s *site) rewind(backup string, mishaps ...func(string) error) store.RestoreReport {
	s.Helper()
	name, old := s.newName(), s.file
	data, err := os.ReadFile(backup)
	s.must(errors.Join(err, os.WriteFile(name, data, 0o600), os.Link(old+store.KeySuffix, name+store.KeySuffix),
		s.db.Close()))
	s.open(name)
	for _, mishap := range mishaps {
		s.must(mishap(old))
	}
	report, err := s.db.Restore(s.Context(), store.RestoreOptions{Newest: store.ReplacedFile(old), Last: true})
	s.must(err)
	return report
}

func ruin(name string) error { return os.WriteFile(name, []byte("damaged"), 0o600) }

// call writes as an audited call of an account, or of the operator for "".
func (s *site) call(account string, fn func(context.Context, store.Tx) error) {
	s.Helper()
	ctx := cloud.WithCall(s.Context(), cloud.Call{AccountID: account, Service: "test", Action: "Change"})
	s.must(s.db.Write(ctx, func(tx store.Tx) error { return errors.Join(fn(ctx, tx), tx.Audit(ctx)) }))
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
