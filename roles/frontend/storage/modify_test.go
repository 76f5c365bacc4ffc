package storage

import (
	"context"
	"errors"
	"testing"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// A volume's growth is complete when its guest sees the new size, or does not run.
func TestGrowthWaitsForGuest(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name  string
		state cloud.InstanceState
		disks []string // that the node reports
		sizes []int64
		want  string
	}{
		{"no report", cloud.Running, nil, nil, cloud.Modifying},
		{"the old size", cloud.Running, []string{"vol-0", "vol-1"}, []int64{2 << 30, 1 << 30}, cloud.Modifying},
		{"the new size", cloud.Running, []string{"vol-0", "vol-1"}, []int64{1 << 30, 2 << 30}, cloud.Modified},
		{"no size", cloud.Running, []string{"vol-1"}, nil, cloud.Modifying},
		{"a stopped instance", cloud.Stopped, nil, nil, cloud.Modified},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t)
			s.write(func(ctx context.Context, tx store.Tx) error {
				v := cloud.Volume{ID: "vol-1", AccountID: "a", State: cloud.VolumeInUse, SizeGiB: 2, Pool: cloud.PoolNetwork,
					VolumeAttachment: cloud.VolumeAttachment{InstanceID: "i-1"}}
				v.Change = &cloud.VolumeChange{State: cloud.Modifying, From: cloud.VolumeKind{SizeGiB: 1}, To: v.Kind()}
				return errors.Join(ec2.Instances.Put(ctx, tx, cloud.Instance{ID: "i-1", AccountID: "a", State: tt.state}),
					ec2.Volumes.Put(ctx, tx, v), ec2.NoteDiskSizes(ctx, tx, "i-1", tt.disks, tt.sizes))
			})
			s.settle()
			s.write(func(ctx context.Context, tx store.Tx) error {
				v, _, err := ec2.Volumes.Find(ctx, tx, "vol-1")
				if err == nil && v.Change.State != tt.want {
					t.Errorf("the modification is %s, want %s", v.Change.State, tt.want)
				}
				return err
			})
		})
	}
}
