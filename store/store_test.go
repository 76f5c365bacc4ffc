package store

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"eucad/store/cloud"
)

func TestWriteIsAllOrNothing(t *testing.T) {
	db, ctx := open(t), t.Context()
	boom := errors.New("boom")
	var wg sync.WaitGroup
	for i := range 64 { // many at once share commits; each stands alone
		wg.Go(func() {
			err := db.Write(ctx, func(tx Tx) error {
				if err := keyPairs.Put(ctx, tx, cloud.KeyPair{ID: fmt.Sprintf("key-%d", i), AccountID: "a",
					Name: fmt.Sprint(i)}); err != nil {
					return err
				}
				if i%2 == 1 {
					return boom
				}
				return nil
			})
			if want := i%2 == 1; errors.Is(err, boom) != want {
				t.Errorf("write %d: %v", i, err)
			}
		})
	}
	wg.Wait()
	db.Read(ctx, func(rx Rx) error {
		k, err := keyPairs.List(ctx, rx, "a")
		if err != nil || len(k) != 32 {
			t.Errorf("%d key pairs, %v; want 32", len(k), err)
		}
		return nil
	})
}

// A store that is closed has nothing open any more: the last one to close it
// puts the log back into the database.
func TestCloseClosesAll(t *testing.T) {
	name := filepath.Join(t.TempDir(), "db")
	db, err := Open(name)
	if err != nil {
		t.Fatal(err)
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(name + "-wal"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the log is still there: %v", err)
	}
}

func TestDryRun(t *testing.T) {
	db := open(t)
	ctx := cloud.WithCall(t.Context(), cloud.Call{DryRun: true})
	rev := db.Rev()
	err := db.Write(ctx, func(tx Tx) error {
		return keyPairs.Put(ctx, tx, cloud.KeyPair{ID: "key-1", AccountID: "a", Name: "k"})
	})
	if !errors.Is(err, cloud.ErrDryRun) || db.Rev() != rev {
		t.Errorf("err = %v, revision %d → %d", err, rev, db.Rev())
	}
}

func TestReaderCannotWrite(t *testing.T) {
	db, ctx := open(t), t.Context()
	err := db.Read(ctx, func(rx Rx) error { return rx.c.Exec(`DELETE FROM instance`) })
	if err == nil {
		t.Error("a reader could write")
	}
}

func TestIdempotent(t *testing.T) {
	db, ctx := open(t), t.Context()
	db.Write(ctx, func(tx Tx) error { return tx.KeepToken(ctx, "a", "RunInstances", "tok", "h1", "r-1") })
	db.Read(ctx, func(rx Rx) error {
		if r, ok, err := rx.Idempotent(ctx, "a", "RunInstances", "tok", "h1"); r != "r-1" || !ok || err != nil {
			t.Errorf("same: %q %v %v", r, ok, err)
		}
		if _, _, err := rx.Idempotent(ctx, "a", "RunInstances", "tok",
			"h2"); cloud.FaultCode(err) != "IdempotentParameterMismatch" {
			t.Errorf("other request: %v", err)
		}
		if _, ok, err := rx.Idempotent(ctx, "b", "RunInstances", "tok", "h2"); ok || err != nil {
			t.Errorf("other account: %v %v", ok, err)
		}
		return nil
	})
}

func TestSecretsAreSealed(t *testing.T) {
	name := filepath.Join(t.TempDir(), "db")
	ctx := context.Background()
	var id, secret string
	for range 2 { // the second time from disk
		db, err := Open(name)
		if err != nil {
			t.Fatal(err)
		}
		err = db.Write(ctx, func(tx Tx) error {
			if id == "" {
				var k cloud.AccessKey
				k, secret, err = tx.NewAccessKey(ctx, "a")
				id = k.ID
				return err
			}
			_, got, ok, err := tx.AccessKey(ctx, id)
			if got != secret || !ok {
				t.Errorf("secret = %q, %v; want %q", got, ok, secret)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		db.Close()
	}
}

// What was read at a revision holds until a row of its kind is written, and also
// while that is not yet durable. What is rolled back counts as written: who read
// it within the transaction must not keep it.
func TestUnchanged(t *testing.T) {
	t.Parallel()
	db := open(t)
	ctx := t.Context()
	unchanged := func(since uint64, kinds ...Kind) (is bool) {
		t.Helper()
		if err := db.Write(ctx, func(tx Tx) error {
			is = tx.Unchanged(since, kinds...)
			return nil
		}); err != nil {
			t.Fatal(err)
		}
		return is
	}
	start := db.Rev()
	if err := db.Write(ctx, func(tx Tx) error {
		err := keyPairs.Put(ctx, tx, cloud.KeyPair{ID: "key-1", AccountID: "a"})
		if tx.Unchanged(db.Rev(), keyPairs.Kind) {
			t.Error("a row that was written, and is not durable, is unchanged")
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	if unchanged(start, KindAccount, keyPairs.Kind) {
		t.Error("a row that was written is unchanged")
	}
	if !unchanged(start, KindAccount, KindAccessKey) {
		t.Error("rows of other kinds have changed")
	}
	if !unchanged(db.Rev(), keyPairs.Kind) {
		t.Error("what was read after the change has changed")
	}
	boom := errors.New("boom")
	now := db.Rev()
	if err := db.Write(ctx, func(tx Tx) error {
		return errors.Join(AccessKeys.Put(ctx, tx, cloud.AccessKey{ID: "AKIA1", AccountID: "a"}), boom)
	}); !errors.Is(err, boom) {
		t.Fatal(err)
	}
	if unchanged(now, KindAccessKey) {
		t.Error("a row that was seen, and rolled back, is unchanged")
	}
}
