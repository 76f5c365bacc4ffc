package ec2

import (
	"errors"
	"slices"
	"testing"

	"eucad/store"
	"eucad/store/cloud"
)

func TestTasks(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	var got []Task
	err := open(t).Write(ctx, func(tx store.Tx) (err error) {
		put := errors.Join(
			Snapshots.Put(ctx, tx, cloud.Snapshot{ID: "snap-1", AccountID: "a", State: cloud.SnapshotCompleted}),
			Snapshots.Put(ctx, tx, cloud.Snapshot{ID: "snap-2", AccountID: "a", State: cloud.SnapshotPending,
				VolumeID: "vol-1", Percent: 40}),
			Images.Put(ctx, tx, cloud.Image{ID: "ami-1", AccountID: "a", Name: "web", State: cloud.ImagePending,
				Mappings: []cloud.ImageMapping{{SnapshotID: "snap-1"}, {SnapshotID: "snap-2"}}}),
			Transfers.Put(ctx, tx, cloud.Transfer{ID: "export-ami-1", AccountID: "b", State: cloud.TransferActive,
				Bucket: "disks", Percent: 70}),
			Instances.Put(ctx, tx, cloud.Instance{ID: "i-1", AccountID: "b", State: cloud.Running, Node: "n1",
				MemoryMiB: 512, Relocation: &cloud.Relocation{To: "n2", Sent: 128}}))
		got, err = Tasks(ctx, tx.Rx)
		return errors.Join(put, err)
	})
	want := []Task{{"snap-2", "a", "snapshot of vol-1", 40}, {"ami-1", "a", "image web", 40},
		{"export-ami-1", "b", "export to the bucket disks", 70}, {"i-1", "b", "move from n1 to n2", 25}}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("tasks = %v, %v; want %v", got, err, want)
	}
}
