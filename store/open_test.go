package store

import (
	"path/filepath"
	"testing"

	"eucad/store/cloud"
	"eucad/store/sql/postgres"
	"eucad/store/sql/postgres/pgtest"
)

// keyPairs borrows a table that a migration makes. These tests import no module, which Go would compile again.
var keyPairs = NewTable(Noun{Kind: "key_pair"},
	func(k *cloud.KeyPair) (id, account string) { return k.ID, k.AccountID },
	Column[cloud.KeyPair]{"name", func(k *cloud.KeyPair) any { return k.Name }})

var testModules = []Module{{Name: "test", Tables: []AnyTable{keyPairs}}}

var template = pgtest.NewTemplate(func(term *postgres.Term) error {
	c, err := term.Writer(postgres.Store)
	if err != nil {
		return err
	}
	defer c.Close()
	return Migrate(c, testModules)
})

// selectedTerm starts a term in a new database if EUCAD_TEST_ENGINE selects PostgreSQL.
func selectedTerm(t testing.TB) *postgres.Term {
	t.Helper()
	if !pgtest.Selected() {
		return nil
	}
	return pgtest.Term(t, template.Database(t))
}

func open(t testing.TB) *DB {
	t.Helper()
	return openOn(t, selectedTerm(t))
}

// openOn opens a new store, in SQLite for a nil term.
func openOn(t testing.TB, term *postgres.Term) *DB {
	t.Helper()
	db, err := Open(filepath.Join(t.TempDir(), "db"), WithModules(testModules...), WithPostgres(term))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	return db
}
