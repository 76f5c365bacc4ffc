package ec2

import (
	"errors"
	"testing"

	"eucad/store"
	"eucad/store/cloud"
)

// An image whose instance was shut down for it waits while a volume is at its limit of pending snapshots.
func TestImageWaitsForSnapshot(t *testing.T) {
	t.Parallel()
	ctx, db := t.Context(), open(t)
	for _, other := range []string{cloud.SnapshotPending, cloud.SnapshotCompleted} {
		err := db.Write(ctx, func(tx store.Tx) error {
			put := errors.Join(
				store.Accounts.Put(ctx, tx, cloud.Account{ID: "a", Name: "a"}),
				Instances.Put(ctx, tx, cloud.Instance{ID: "i-1", AccountID: "a", State: cloud.Stopped}),
				Volumes.Put(ctx, tx, cloud.Volume{ID: "vol-00000001", AccountID: "a", State: cloud.VolumeInUse,
					Pool: cloud.PoolNetwork, Type: "st1"}),
				Snapshots.Put(ctx, tx, cloud.Snapshot{ID: "snap-1", AccountID: "a", State: other, VolumeID: "vol-00000001"}),
				Images.Put(ctx, tx, cloud.Image{ID: "ami-1", AccountID: "a", State: cloud.ImagePending, Instance: "i-1",
					Mappings: []cloud.ImageMapping{{VolumeID: "vol-00000001"}}}))
			_, step := StepImage(ctx, tx, "ami-1")
			m, _, err := Images.Find(ctx, tx, "ami-1")
			if m.State != cloud.ImagePending || (m.Mappings[0].SnapshotID == "") != (other == cloud.SnapshotPending) {
				t.Errorf("beside a snapshot that is %s the image is %+v", other, m)
			}
			return errors.Join(put, step, err)
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	changed := db.Changed()
	if err := db.Write(ctx, func(tx store.Tx) error { _, err := StepImage(ctx, tx, "ami-1"); return err }); err != nil {
		t.Fatal(err)
	}
	select {
	case <-changed:
		t.Error("an image that waits for its own snapshot wakes whoever steps it")
	default:
	}
}
