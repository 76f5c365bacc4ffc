package ec2

import (
	"errors"
	"testing"

	"eucad/store"
	"eucad/store/cloud"
)

// As on EC2, a volume can have five pending snapshots, and a hard disk volume one.
func TestPendingSnapshotLimit(t *testing.T) {
	t.Parallel()
	ctx, db := t.Context(), open(t)
	for kind, limit := range map[string]int{"gp3": 5, "io2": 5, "st1": 1, "sc1": 1} {
		err := db.Write(ctx, func(tx store.Tx) error {
			v := cloud.Volume{ID: cloud.NewID("vol"), AccountID: "a", State: cloud.VolumeAvailable, SizeGiB: 125,
				Pool: cloud.PoolNetwork, Type: kind}
			err := errors.Join(store.Accounts.Put(ctx, tx, cloud.Account{ID: "a", Name: "a"}), Volumes.Put(ctx, tx, v))
			var last cloud.Snapshot
			for n := 0; n < limit && err == nil; n++ {
				last, err = AddSnapshot(ctx, tx, v, "", "")
			}
			if err != nil {
				return err
			}
			if _, err := AddSnapshot(ctx, tx, v, "", ""); cloud.FaultCode(err) != "ConcurrentSnapshotLimitExceeded" {
				t.Errorf("%s: snapshot %d: %v", kind, limit+1, err)
			}
			last.State = cloud.SnapshotCompleted
			if err := Snapshots.Put(ctx, tx, last); err != nil {
				return err
			}
			_, err = AddSnapshot(ctx, tx, v, "", "")
			return err
		})
		if err != nil {
			t.Errorf("%s: %v", kind, err)
		}
	}
}
