package ec2

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"eucad/store"
	"eucad/store/sql/postgres"
	"eucad/store/storetest/moduletest"
)

var stores = moduletest.New(Module)

func tempFile(t testing.TB) string { return filepath.Join(t.TempDir(), "db") }

func open(t testing.TB) *store.DB {
	t.Helper()
	return openFile(t, tempFile(t))
}

// openFile opens a store on the engine that EUCAD_TEST_ENGINE selects.
func openFile(t testing.TB, file string) *store.DB {
	t.Helper()
	db, err := stores.Open(t, file)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	return db
}

// openOn opens a new store, in SQLite for a nil term.
func openOn(t testing.TB, term *postgres.Term) *store.DB {
	t.Helper()
	db, err := store.Open(tempFile(t), store.WithModules(Module), store.WithPostgres(term))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	return db
}

// runScript runs statements that are separated by semicolons.
func runScript(ctx context.Context, tx store.Tx, script string) (err error) {
	for statement := range strings.SplitSeq(script, ";") {
		err = errors.Join(err, tx.Exec(ctx, statement))
	}
	return err
}
