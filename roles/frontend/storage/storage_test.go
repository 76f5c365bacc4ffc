package storage

import (
	"context"
	"path/filepath"
	"testing"
	"time"

	"eucad/hyper"
	"eucad/roles/peer/volume"
	"eucad/store"
	"eucad/store/block"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/storetest"
)

// A server has copied its volume to a snapshot, and says so as long as it has the volume.
type server struct {
	volume.Server // of which nothing else is asked
	deleted       chan struct{}
}

func (s server) Make(context.Context, hyper.Disk) error              { return nil }
func (s server) Fence(context.Context, string, string, uint64) error { return nil }
func (s server) Delete(context.Context, string) error                { close(s.deleted); return nil }
func (s server) Progress(context.Context, string, string) (_, _ int64, _ error) {
	select {
	case <-s.deleted:
		return 0, 0, block.ErrNoVolume
	case <-time.After(50 * time.Millisecond): // whoever deletes it may be quicker
		return 1, 1, nil
	}
}

// A volume that is deleted goes once its snapshot is known to be complete, which nobody could
// tell afterwards.
func TestDeleteAfterSnapshot(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	db, err := storetest.Open(t, filepath.Join(t.TempDir(), "db"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if err := db.Write(ctx, func(tx store.Tx) error {
		v := cloud.Volume{ID: "vol-1", AccountID: "a", State: cloud.VolumeDeleting, SizeGiB: 1, Pool: cloud.PoolNetwork}
		if err := ec2.Volumes.Put(ctx, tx, v); err != nil {
			return err
		}
		return ec2.Snapshots.Put(ctx, tx, cloud.Snapshot{ID: "snap-1", AccountID: "a", State: cloud.SnapshotPending,
			VolumeID: v.ID, SizeGiB: 1, Frozen: true})
	}); err != nil {
		t.Fatal(err)
	}
	s := server{deleted: make(chan struct{})}
	k := New(db, Options{Zones: func() []string { return nil },
		Server: func(context.Context, string) (volume.Server, error) { return s, nil }})
	for range 2 {
		if err := k.look(ctx); err != nil {
			t.Fatal(err)
		}
		k.running.Wait()
	}
	if err := db.Read(ctx, func(rx store.Rx) error {
		snap, _, err := ec2.Snapshots.Find(ctx, rx, "snap-1")
		if err != nil {
			return err
		}
		_, left, err := ec2.Volumes.Find(ctx, rx, "vol-1")
		if snap.State != cloud.SnapshotCompleted || left {
			t.Errorf("the snapshot is %s, and its volume is there: %v", snap.State, left)
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
}
