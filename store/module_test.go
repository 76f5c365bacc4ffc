package store_test

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"testing"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/schema"
	"eucad/store/storetest"
)

func init() {
	store.AllModules = schema.Modules()
	store.TestDatabase, store.TestTerm, store.TestCheckAny = storetest.Database, storetest.Term, storetest.Check
}

// A module gets quotas, write hooks and sealing. This one borrows a table that a migration makes.
func TestModule(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	type secret struct {
		ID, Account string
		Sealed      []byte
	}
	var writes []store.Writing
	secrets := store.BuildTable(
		store.Noun{Kind: "iam_account_alias", Uses: []store.Use{{Kind: "'secrets'", N: "1"}}},
		func(s *secret) (id, account string) { return s.ID, s.Account },
		store.Column[secret]{Name: "alias", Value: func(s *secret) any { return s.ID }},
	).AfterWriting(func(_ context.Context, _ store.Tx, w store.Writing, _ *secret) error {
		writes = append(writes, w)
		return nil
	}).Table()
	file := filepath.Join(t.TempDir(), "db")
	db, err := store.Open(file, store.WithPostgres(storetest.Term(t, file)), store.WithModules(store.Module{
		Name: "test", Tables: []store.AnyTable{secrets},
		Quotas: []cloud.Quota{{Kind: "secrets", Default: 1, Per: "account", Fault: "LimitExceeded"}},
	}))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	write := func(f func(store.Tx) error) {
		t.Helper()
		if err := db.Write(ctx, f); err != nil {
			t.Fatal(err)
		}
	}
	var a cloud.Account
	write(func(tx store.Tx) (err error) {
		a, err = tx.AddAccount(ctx, "alice")
		return err
	})
	add := func(id string) func(store.Tx) error {
		return func(tx store.Tx) error {
			if err := tx.Allow(ctx, a.ID, "secrets", 1); err != nil {
				return err
			}
			return secrets.Add(ctx, tx, secret{id, a.ID, tx.Seal([]byte("text of "+id), id)})
		}
	}
	write(add("one"))
	if err := db.Write(ctx, add("two")); cloud.FaultCode(err) != "LimitExceeded" {
		t.Errorf("a row over the quota: %v", err)
	}
	write(func(tx store.Tx) error {
		return errors.Join(a.Limits.ChangeAmong(tx.Quotas(), "secrets=2"), store.Accounts.Put(ctx, tx, a))
	})
	write(add("two"))
	write(func(tx store.Tx) error {
		s, _, err := secrets.First(ctx, tx, secrets.Where("alias = ?"), "two")
		if text, err := tx.Unseal(s.Sealed, "two"); string(text) != "text of two" {
			t.Errorf("Unseal = %q, %v", text, err)
		}
		if _, err := tx.Unseal(s.Sealed, "one"); err == nil {
			t.Error("a secret opens with the label of another row")
		}
		return errors.Join(err, secrets.Delete(ctx, tx, s))
	})
	write(add("three")) // the deletion has freed the quota
	if want := []store.Writing{store.Adding, store.Adding, store.Deleting, store.Adding}; !slices.Equal(writes, want) {
		t.Errorf("the hook saw %v, want %v", writes, want)
	}
}
