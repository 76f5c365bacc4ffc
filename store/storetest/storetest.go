// Package storetest runs tests on the engine that EUCAD_TEST_ENGINE selects: SQLite, or PostgreSQL for "postgres".
// On both, a test names a store by the path of its file.
package storetest

import (
	"context"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"eucad/store"
	"eucad/store/schema"
	"eucad/store/sql/postgres"
	"eucad/store/sql/postgres/pgtest"
	"eucad/store/sql/sqldb"
	"eucad/store/sql/sqlite"
)

// template has the store's tables, which take longer to create than most tests run.
var template = pgtest.NewTemplate(func(term *postgres.Term) error {
	c, err := term.Writer(postgres.Store)
	if err != nil {
		return err
	}
	defer c.Close()
	return store.Migrate(c, schema.Modules())
})

// databases holds a *postgres.Database by the path of each store.
var databases sync.Map

// Database returns a database with the store's tables and no cloud, whichever engine is selected.
func Database(t testing.TB) *postgres.Database {
	t.Helper()
	return template.Database(t)
}

// selected returns the database of a store, or nil on SQLite. The first call creates it, and it lasts as long as t.
func selected(t testing.TB, file string) *postgres.Database {
	t.Helper()
	if db, ok := databases.Load(file); ok {
		return db.(*postgres.Database)
	}
	if !pgtest.Selected() {
		return nil
	}
	db := Database(t)
	databases.Store(file, db)
	t.Cleanup(func() { databases.Delete(file) })
	return db
}

// Term starts a term in the database of a store. It returns nil on SQLite.
func Term(t testing.TB, file string) *postgres.Term {
	t.Helper()
	if db := selected(t, file); db != nil {
		return pgtest.Term(t, db)
	}
	return nil
}

// URL prepares the store of a front end with that directory, and returns the value of --database: "" on SQLite.
func URL(t testing.TB, dir string) string {
	t.Helper()
	file := filepath.Join(dir, "eucad.db")
	Prepare(t, file)
	if db := selected(t, file); db != nil {
		return db.String()
	}
	return ""
}

// Open is schema.Open on the selected engine.
func Open(t testing.TB, file string, options ...store.Option) (*store.DB, error) {
	t.Helper()
	Prepare(t, file)
	return schema.Open(file, append(options, store.WithPostgres(Term(t, file)))...)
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
