package formername_test

import (
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/formername"
	"eucad/store/storetest"
)

func TestNameLastsAsLongAsUsage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const day = 24 * time.Hour
		ctx := t.Context()
		db, err := storetest.Open(t, filepath.Join(t.TempDir(), "db"))
		if err != nil {
			t.Fatal(err)
		}
		defer db.Close()
		a := cloud.Account{ID: "123456789012", Name: "alice"}
		if err := db.Write(ctx, func(tx store.Tx) error { return formername.Record(ctx, tx, a) }); err != nil {
			t.Fatal(err)
		}
		for days, want := range []string{"alice", "alice", "alice", ""} {
			var got string
			err := db.Write(ctx, func(tx store.Tx) (err error) {
				if err = formername.Prune(ctx, tx, 2*day); err == nil {
					got, err = formername.Of(ctx, tx.Rx, a.ID)
				}
				return err
			})
			if got != want || err != nil {
				t.Errorf("after %d days: %q, %v, want %q", days, got, err, want)
			}
			time.Sleep(day)
		}
	})
}
