// Package storetest runs tests on the engine that EUCAD_TEST_ENGINE selects: SQLite, or PostgreSQL for "postgres".
// On both, a test names a store by the path of its file.
package storetest

import (
	"testing"

	"eucad/store"
	"eucad/store/schema"
	"eucad/store/sql/postgres"
	"eucad/store/sql/sqldb"
	"eucad/store/storetest/moduletest"
)

var stores = moduletest.New(schema.Modules()...)

// Database returns a database with the store's tables and no cloud, whichever engine is selected.
func Database(t testing.TB) *postgres.Database {
	t.Helper()
	return stores.Database(t)
}

// Term starts a term in the database of a store. It returns nil on SQLite.
func Term(t testing.TB, file string) *postgres.Term {
	t.Helper()
	return stores.Term(t, file)
}

// URL prepares the store of a front end with that directory, and returns the value of --database: "" on SQLite.
func URL(t testing.TB, dir string) string {
	t.Helper()
	return stores.URL(t, dir)
}

// Open is schema.Open on the selected engine.
func Open(t testing.TB, file string, options ...store.Option) (*store.DB, error) {
	t.Helper()
	return stores.Open(t, file, options...)
}

// Connect returns a connection to the tables of a store, which the caller closes.
func Connect(t testing.TB, file string) sqldb.Conn {
	t.Helper()
	return moduletest.Connect(t, file)
}

// SQLiteOnly skips a test on PostgreSQL.
func SQLiteOnly(t testing.TB, reason string) {
	t.Helper()
	moduletest.SQLiteOnly(t, reason)
}

// Prepare creates the tables of a new store on SQLite by copying a file, which is far cheaper than migrating.
// It leaves an existing store alone, and also a lost one whose key remains.
func Prepare(t testing.TB, file string) {
	t.Helper()
	stores.Prepare(t, file)
}

// Check is schema.Check. On PostgreSQL it checks a copy in SQLite, as eucad check does.
func Check(t testing.TB, file string) ([]store.Problem, error) {
	t.Helper()
	return stores.Check(t, file)
}
