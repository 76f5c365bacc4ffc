package store

import (
	"testing"

	"eucad/store/postgres"
	"eucad/store/postgres/pgtest"
)

// AllModules are those of store/schema, which tests in this package cannot import.
// module_test.go sets them.
var AllModules []Module

// TestTerm is storetest.Term, which tests in this package cannot import either.
var TestTerm func(t testing.TB, file string) *postgres.Term

// openSelected is Open on the engine that EUCAD_TEST_ENGINE selects.
func openSelected(t testing.TB, file string, options ...Option) (*DB, error) {
	return Open(file, append(options, WithPostgres(TestTerm(t, file)))...)
}

// sqliteOnly is storetest.SQLiteOnly.
func sqliteOnly(t testing.TB, reason string) {
	t.Helper()
	if pgtest.Selected() {
		t.Skip("only on SQLite: " + reason)
	}
}
