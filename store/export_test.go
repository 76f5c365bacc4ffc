package store

import (
	"path/filepath"
	"testing"

	"eucad/store/sql/postgres"
	"eucad/store/sql/postgres/pgtest"
)

// What tests in this package need of store/schema and store/storetest, which they cannot import.
// module_test.go sets them.
var (
	AllModules   []Module
	TestDatabase func(testing.TB) *postgres.Database
	TestTerm     func(t testing.TB, file string) *postgres.Term
	TestCheckAny func(t testing.TB, file string) ([]Problem, error)
)

// openSelected is Open on the engine that EUCAD_TEST_ENGINE selects.
func openSelected(t testing.TB, file string, options ...Option) (*DB, error) {
	return Open(file, append(options, WithPostgres(TestTerm(t, file)))...)
}

// openOn opens a new store with all modules, in SQLite for a nil term.
func openOn(t testing.TB, term *postgres.Term) *DB {
	t.Helper()
	db, err := Open(filepath.Join(t.TempDir(), "db"), WithModules(AllModules...), WithPostgres(term))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	return db
}

// sqliteOnly is storetest.SQLiteOnly.
func sqliteOnly(t testing.TB, reason string) {
	t.Helper()
	if pgtest.Selected() {
		t.Skip("only on SQLite: " + reason)
	}
}
