package store

import (
	"errors"
	"path/filepath"
	"slices"
	"testing"

	"eucad/store/cloud"
)

func TestCallLearnsOnlyOfItsAccountsRows(t *testing.T) {
	db, err := Open(filepath.Join(t.TempDir(), "db"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	var changed []string
	ctx := cloud.WithCall(t.Context(), cloud.Call{AccountID: "a", Changed: &changed})
	err = db.Write(ctx, func(tx Tx) error {
		return errors.Join(Accounts.Put(ctx, tx, cloud.Account{ID: "a", Name: "a"}),
			Accounts.Put(ctx, tx, cloud.Account{ID: "b", Name: "b"}))
	})
	if err != nil || !slices.Equal(changed, []string{"a"}) {
		t.Errorf("changed = %v, %v; want only a", changed, err)
	}
}
