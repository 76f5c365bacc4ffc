package control

import (
	"context"
	"errors"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/storetest"
)

// An instance that waits for longer than is usual, on a node that is lost, says so.
func TestLateOnALostNode(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		db, err := storetest.Open(t, filepath.Join(dir, "db"))
		if err != nil {
			t.Fatal(err)
		}
		defer db.Close()
		c := New(db, Options{})
		err = db.Write(ctx, func(tx store.Tx) error {
			i := cloud.Instance{ID: instance, AccountID: "a", State: cloud.ShuttingDown, Since: tx.Now(),
				Node: "n1", Boot: 1, CPUs: 1}
			return errors.Join(
				ec2.Nodes.Put(ctx, tx, cloud.Node{Name: "n1", CPUs: 8, Lost: true}),
				ec2.Instances.Put(ctx, tx, i))
		})
		if err != nil {
			t.Fatal(err)
		}
		for _, want := range []string{"", "its node n1 is unreachable"} {
			rev := uint64(0)
			for range 3 { // it is written once
				if err := c.once(ctx); err != nil {
					t.Fatal(err)
				}
				if now := db.Rev(); rev == 0 {
					rev = now
				} else if rev != now {
					t.Errorf("written again, though nothing changed")
				}
			}
			err := db.Read(ctx, func(rx store.Rx) error {
				i, _, err := ec2.Instances.Find(ctx, rx, instance)
				if i.Late != want {
					t.Errorf("it waits for %q, want %q", i.Late, want)
				}
				return err
			})
			if err != nil {
				t.Fatal(err)
			}
			time.Sleep(usualTime + time.Second)
		}
		if got := history(t, c); got != "waiting its node n1 is unreachable" {
			t.Errorf("history = %s", got)
		}
	})
}

// A pass comes as soon as a wait is at a limit, not with the next routine.
func TestDeadlineWakes(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		db, err := storetest.Open(t, filepath.Join(dir, "db"))
		if err != nil {
			t.Fatal(err)
		}
		defer db.Close()
		c := New(db, Options{})
		var a cloud.Account
		err = db.Write(ctx, func(tx store.Tx) (err error) {
			if a, err = tx.AddAccount(ctx, "alice"); err != nil {
				return err
			}
			return tx.CloseAccount(ctx, &a)
		})
		if err != nil {
			t.Fatal(err)
		}
		var wg sync.WaitGroup
		wg.Go(func() { c.Run(ctx) })
		defer wg.Wait()
		defer cancel()
		time.Sleep(purgeWait + 100*time.Millisecond)
		synctest.Wait()
		db.Read(ctx, func(rx store.Rx) error {
			if now, ok, err := store.Accounts.Find(ctx, rx, a.ID); ok || err != nil {
				t.Errorf("it is still there: %+v, %v", now, err)
			}
			return nil
		})
	})
}

// A change that arrives while passes are throttled does not wait for the routine pass.
func TestThrottledPassIsRepeated(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		db, err := storetest.Open(t, filepath.Join(dir, "db"))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { synctest.Wait(); db.Close() })
		ctx, c := t.Context(), New(db, Options{})
		c.look = look{at: time.Now(), took: 2 * lookLong}
		go c.Run(ctx)
		err = db.Write(ctx, func(tx store.Tx) error {
			a, err := tx.AddAccount(ctx, "leaving")
			return errors.Join(err, tx.CloseAccount(ctx, &a))
		})
		time.Sleep(routine / 2)
		var left []cloud.Account
		err = errors.Join(err, db.Read(ctx, func(rx store.Rx) (err error) {
			left, err = rx.AccountsMoving(ctx)
			return err
		}))
		if err != nil || len(left) > 0 {
			t.Errorf("still being deleted: %v, %v", left, err)
		}
	})
}
