// Package moduletest implements storetest for a given list of modules. It imports none, so that a module's internal
// tests can use it.
package moduletest

import (
	"context"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"eucad/store"
	"eucad/store/sql/postgres"
	"eucad/store/sql/postgres/pgtest"
	"eucad/store/sql/sqldb"
	"eucad/store/sql/sqlite"
)

// Stores opens and checks stores that have the same modules.
type Stores struct {
	modules []store.Module

	// These have the store's tables, which take longer to create than most tests run.
	template *pgtest.Template
	migrated func() ([]byte, error)
}

// New returns Stores with these modules. Keep it in a package variable, so that the migrations run once.
func New(modules ...store.Module) *Stores {
	return &Stores{
		modules:  modules,
		template: pgtest.NewTemplate(func(term *postgres.Term) error { return migratePostgres(term, modules) }),
		migrated: sync.OnceValues(func() ([]byte, error) { return migratedFile(modules) }),
	}
}

func migratePostgres(term *postgres.Term, modules []store.Module) error {
	c, err := term.Writer(postgres.Store)
	if err != nil {
		return err
	}
	defer c.Close()
	return store.Migrate(c, modules)
}

// databases holds a *postgres.Database by the path of each store.
var databases sync.Map

// Database returns a database with the store's tables and no cloud, whichever engine is selected.
func (s *Stores) Database(t testing.TB) *postgres.Database {
	t.Helper()
	return s.template.Database(t)
}

// selected returns the database of a store, or nil on SQLite. The first call creates it, and it lasts as long as t.
func (s *Stores) selected(t testing.TB, file string) *postgres.Database {
	t.Helper()
	if db, ok := databases.Load(file); ok {
		return db.(*postgres.Database)
	}
	if !pgtest.Selected() {
		return nil
	}
	db := s.Database(t)
	databases.Store(file, db)
	t.Cleanup(func() { databases.Delete(file) })
	return db
}

// Term starts a term in the database of a store. It returns nil on SQLite.
func (s *Stores) Term(t testing.TB, file string) *postgres.Term {
	t.Helper()
	if db := s.selected(t, file); db != nil {
		return pgtest.Term(t, db)
	}
	return nil
}

// URL prepares the store of a front end with that directory, and returns the value of --database: "" on SQLite.
func (s *Stores) URL(t testing.TB, dir string) string {
	t.Helper()
	file := filepath.Join(dir, "eucad.db")
	s.Prepare(t, file)
	if db := s.selected(t, file); db != nil {
		return db.String()
	}
	return ""
}

// Open is store.Open on the selected engine.
func (s *Stores) Open(t testing.TB, file string, options ...store.Option) (*store.DB, error) {
	t.Helper()
	s.Prepare(t, file)
	return store.Open(file, slices.Concat([]store.Option{store.WithModules(s.modules...)}, options,
		[]store.Option{store.WithPostgres(s.Term(t, file))})...)
}

// Connect returns a connection to the tables of a store, which the caller closes.
func Connect(t testing.TB, file string) sqldb.Conn {
	t.Helper()
	if db, ok := databases.Load(file); ok {
		c, err := db.(*postgres.Database).Connect(context.Background(), postgres.Store)
		must(t, err)
		return c
	}
	c, err := sqlite.Open(file, time.Minute)
	must(t, err)
	return &sqlite.Engine{Conn: c}
}

// SQLiteOnly skips a test on PostgreSQL.
func SQLiteOnly(t testing.TB, reason string) {
	t.Helper()
	if pgtest.Selected() {
		t.Skip("only on SQLite: " + reason)
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
