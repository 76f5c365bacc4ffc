package store

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"testing"

	"eucad/store/cloud"
)

// A module gets quotas, write hooks and sealing. This one borrows a table that a migration makes.
func TestModule(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	type secret struct {
		ID, Account string
		Sealed      []byte
	}
	var writes []Writing
	secrets := BuildTable(
		Noun{Kind: "iam_account_alias", Uses: []Use{{Kind: "'secrets'", N: "1"}}},
		func(s *secret) (id, account string) { return s.ID, s.Account },
		Column[secret]{Name: "alias", Value: func(s *secret) any { return s.ID }},
	).AfterWriting(func(_ context.Context, _ Tx, w Writing, _ *secret) error {
		writes = append(writes, w)
		return nil
	}).Table()
	file := filepath.Join(t.TempDir(), "db")
	db, err := Open(file, WithPostgres(selectedTerm(t)), WithModules(Module{
		Name: "test", Tables: []AnyTable{secrets},
		Quotas: []cloud.Quota{{Kind: "secrets", Default: 1, Per: "account", Fault: "LimitExceeded"}},
	}))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	write := func(f func(Tx) error) {
		t.Helper()
		if err := db.Write(ctx, f); err != nil {
			t.Fatal(err)
		}
	}
	var a cloud.Account
	write(func(tx Tx) (err error) {
		a, err = tx.AddAccount(ctx, "alice")
		return err
	})
	add := func(id string) func(Tx) error {
		return func(tx Tx) error {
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
	write(func(tx Tx) error {
		return errors.Join(a.Limits.ChangeAmong(tx.Quotas(), "secrets=2"), Accounts.Put(ctx, tx, a))
	})
	write(add("two"))
	write(func(tx Tx) error {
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
	if want := []Writing{Adding, Adding, Deleting, Adding}; !slices.Equal(writes, want) {
		t.Errorf("the hook saw %v, want %v", writes, want)
	}
}
