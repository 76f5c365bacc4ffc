package rescue

import (
	"errors"
	"path/filepath"
	"testing"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
	"eucad/store/module/ec2"
	"eucad/store/storetest"
)

func TestHeard(t *testing.T) {
	db, err := storetest.Open(t, filepath.Join(t.TempDir(), "db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	err = db.Write(t.Context(), func(tx store.Tx) error {
		return ec2.Nodes.Put(t.Context(), tx, cloud.Node{Name: "n1", CPUs: 8, Seen: tx.Now()})
	})
	if err != nil {
		t.Fatal(err)
	}
	r := New(db, Options{})
	places := func() bool {
		err := db.Write(t.Context(), func(tx store.Tx) error {
			f, err := ec2.Fleet(t.Context(), tx)
			if err == nil {
				_, err = f.Place(place.DefaultPolicy, place.Need{})
			}
			return err
		})
		return err == nil
	}
	for _, heard := range []bool{true, false, false, true} {
		if err := r.Heard(t.Context(), "n1", heard); err != nil {
			t.Fatal(err)
		}
		if got := places(); got != heard {
			t.Errorf("heard of: %v, placed on: %v", heard, got)
		}
	}
	if err := r.Heard(t.Context(), "n2", true); err == nil {
		t.Error("heard of a node that there is not")
	}
}

// What an instance waits for on a lost node is said until the node is heard of
// again, and not by who has seen it lost before.
func TestHeardAgain(t *testing.T) {
	db, err := storetest.Open(t, filepath.Join(t.TempDir(), "db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	const why = "its node n1 is unreachable"
	r, ctx := New(db, Options{}), t.Context()
	write := func(f func(tx store.Tx) error) {
		t.Helper()
		if err := db.Write(ctx, f); err != nil {
			t.Fatal(err)
		}
	}
	write(func(tx store.Tx) error {
		ends := cloud.Instance{ID: "i-1", AccountID: "a", State: cloud.ShuttingDown, Node: "n1", CPUs: 1, Late: why}
		runs := cloud.Instance{ID: "i-2", AccountID: "a", State: cloud.Running, Node: "n1", CPUs: 1}
		return errors.Join(ec2.Nodes.Put(ctx, tx, cloud.Node{Name: "n1", CPUs: 8, Seen: tx.Now()}),
			ec2.Instances.Put(ctx, tx, ends), ec2.Instances.Put(ctx, tx, runs))
	})
	for _, heard := range []bool{false, true} {
		if err := r.Heard(ctx, "n1", heard); err != nil {
			t.Fatal(err)
		}
		write(func(tx store.Tx) error { // the rescue goes by what it read before
			return noteWait(ctx, tx, "i-1", "for its node n1")
		})
		write(func(tx store.Tx) error {
			ends, _, err := ec2.Instances.Find(ctx, tx, "i-1")
			want := "it is waiting for its node n1"
			if heard {
				want = ""
			}
			if ends.Late != want {
				t.Errorf("heard of %t: it waits %q, want %q", heard, ends.Late, want)
			}
			runs, _, err2 := ec2.Instances.Find(ctx, tx, "i-2")
			if runs.Impaired != !heard || runs.Late != "" {
				t.Errorf("heard of %t: impaired %t, late %q", heard, runs.Impaired, runs.Late)
			}
			return errors.Join(err, err2)
		})
	}
}

// When a node was last heard of is noted, though the clock was set back.
func TestSeenIsNoted(t *testing.T) {
	now := time.Unix(1e9, 0)
	for age, want := range map[time.Duration]bool{0: false, seenStep: true, -time.Hour: true} {
		if got := old(now.Add(-age), now); got != want {
			t.Errorf("seen %v ago: to be noted %v, want %v", age, got, want)
		}
	}
}
