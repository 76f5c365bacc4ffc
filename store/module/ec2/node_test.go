package ec2

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/cloud"
)

// The numbers of fences grow, for nodes that are forgotten too, though the
// clock was set back; and from the clock on, for a store that is restored.
func TestFencesGrow(t *testing.T) {
	now := time.UnixMilli(1e12)
	db, err := stores.Open(t, filepath.Join(t.TempDir(), "db"),
		store.WithClock(clock.WithWall(nil, func() time.Time { return now })))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	last := uint64(1e12)
	for _, back := range []time.Duration{0, 0, time.Hour} {
		now = now.Add(-back)
		n := cloud.Node{Name: "n1"} // another one each time
		err := db.Write(t.Context(), func(tx store.Tx) error { return TurnFence(t.Context(), tx, &n, true) })
		if err != nil || n.Fence.Number <= last || !n.Fence.On || n.Fence.Lift {
			t.Errorf("fence %+v, %v; want a number above %d", n.Fence, err, last)
		}
		last = n.Fence.Number
	}
}

// A node that is stolen leaves the cloud with all that only it has.
func TestBury(t *testing.T) {
	db, ctx := open(t), t.Context()
	i := cloud.Instance{ID: "i-1", AccountID: "a", State: cloud.Running, Node: "n1", CPUs: 1}
	kept := cloud.Volume{ID: "vol-1", AccountID: "a", Node: "n1", State: cloud.VolumeAvailable}
	bury := func(lost bool) error {
		return db.Write(ctx, func(tx store.Tx) error {
			return errors.Join(Nodes.Put(ctx, tx, cloud.Node{Name: "n1", Lost: lost}), Instances.Put(ctx, tx, i),
				Volumes.Put(ctx, tx, kept), Bury(ctx, tx, "n1"))
		})
	}
	if err := bury(false); cloud.FaultCode(err) != "IncorrectState" {
		t.Errorf("a node that is heard of: %v", err)
	}
	if err := bury(true); err != nil {
		t.Fatal(err)
	}
	err := db.Write(ctx, func(tx store.Tx) error {
		if got, _, err := Instances.Find(ctx, tx, "i-1"); err != nil || got.State != cloud.Terminated {
			t.Errorf("its instance is %s, %v", got.State, err)
		}
		return Nodes.Delete(ctx, tx, cloud.Node{Name: "n1"})
	})
	if err != nil {
		t.Error(err)
	}
}

// A node is not forgotten while an instance is on it, however late that came.
func TestNodeInUseStays(t *testing.T) {
	db, ctx := open(t), t.Context()
	i := cloud.Instance{ID: "i-1", AccountID: "a", State: cloud.Pending, Node: "n1", CPUs: 1}
	remove := func() error {
		return db.Write(ctx, func(tx store.Tx) error { return Nodes.Delete(ctx, tx, cloud.Node{Name: "n1"}) })
	}
	err := db.Write(ctx, func(tx store.Tx) error {
		return errors.Join(Nodes.Put(ctx, tx, cloud.Node{Name: "n1"}), Instances.Put(ctx, tx, i))
	})
	if err != nil {
		t.Fatal(err)
	}
	var fault *cloud.Fault
	if err := remove(); !errors.As(err, &fault) || fault.Code != "DependencyViolation" {
		t.Errorf("a node with an instance: %v", err)
	}
	i.State = cloud.Terminated
	kept := cloud.Volume{ID: "vol-1", AccountID: "a", Node: "n1", State: cloud.VolumeAvailable}
	if err := db.Write(ctx, func(tx store.Tx) error {
		return errors.Join(Instances.Put(ctx, tx, i), Volumes.Put(ctx, tx, kept))
	}); err != nil {
		t.Fatal(err)
	}
	if err := remove(); cloud.FaultCode(err) != "DependencyViolation" || !strings.Contains(err.Error(), kept.ID) {
		t.Errorf("a node with a volume that outlived its instance: %v", err)
	}
	if err := db.Write(ctx, func(tx store.Tx) error { return EndVolume(ctx, tx, kept) }); err != nil {
		t.Fatal(err)
	}
	if err := remove(); err != nil {
		t.Error(err)
	}
}
