package storage

import (
	"context"
	"errors"
	"testing"

	"eucad/roles/peer/volume"
	"eucad/store"
	"eucad/store/block"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// A handover that a takeover has interrupted must not leave a volume without a server.
func TestInterruptedMoveWithoutTarget(t *testing.T) {
	t.Parallel()
	ctx, s := t.Context(), newSite(t)
	pool := cloud.VolumePool{Shared: "x", Servers: []string{"a", "b"}}
	v := cloud.Volume{ID: "vol-1", AccountID: "a", Zone: "az1", Pool: cloud.PoolNetwork, SizeGiB: 1,
		State: cloud.VolumeAvailable, Server: "a", ServerEpoch: 1, NextServer: "b"}
	s.write(func(ctx context.Context, tx store.Tx) error {
		return errors.Join(ec2.Volumes.Put(ctx, tx, v),
			ec2.Clusters.Put(ctx, tx, cloud.Cluster{Zone: "az1", Head: "a", Heads: []cloud.Head{{Name: "a"}},
				Volumes: &pool}))
	})
	unreachable := errors.New("unreachable")
	pools := NewPools(s.db, func(context.Context, string, string) (volume.Server, error) { return nil, unreachable })
	if err := (router{pools, "az1", pool}).move(ctx, move{[]cloud.Volume{v}, "b"}); !errors.Is(err, unreachable) {
		t.Fatalf("the move: %v", err)
	}
	if _, err := Assign(ctx, s.db, "az1", volume.Assignment{Volume: v.ID, Host: "a"}); err != nil {
		t.Errorf("its server cannot take it back: %v", err)
	}
}

// A move disconnects QEMU, which fails a hot-plug that is under way.
func TestVolumeMovesOnlyAfterAttach(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	r := router{NewPools(s.db, nil), "az1", cloud.VolumePool{Shared: "x", Servers: []string{"a", "b"}}}
	s.write(func(ctx context.Context, tx store.Tx) error {
		err := ec2.Instances.Put(ctx, tx, cloud.Instance{ID: "i-1", AccountID: "a", State: cloud.Running})
		for _, state := range []string{cloud.Attaching, cloud.Attached} {
			v := cloud.Volume{ID: "vol-1", Server: "a",
				VolumeAttachment: cloud.VolumeAttachment{InstanceID: "i-1", Holder: "b", Attachment: state}}
			if stays, err := r.mustStay(ctx, tx.Rx, []cloud.Volume{v}, nil); err != nil || stays != (state == cloud.Attaching) {
				t.Errorf("a volume that is %s stays: %t, %v", state, stays, err)
			}
		}
		return err
	})
}

// A newMember has taken nothing of a pool whose one volume was made from snap-1.
type newMember struct{ volume.Member }

func (newMember) Keeps(context.Context, string) (bool, error) { return false, nil }
func (newMember) List(context.Context) (block.Listing, error) {
	return block.Listing{Others: []string{"vol-1"}}, nil
}
func (newMember) Describe(_ context.Context, id string) (block.Info, error) {
	return block.Info{ID: id, Size: 1 << 30, Base: "snap-1"}, nil
}

// A single host that was restored elsewhere keeps the base of a volume that is newer than the backup.
func TestBaseOfUntakenVolume(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	k := New(s.db, Options{Contents: s, Zones: func() []string { return []string{"az1"} },
		Server: func(context.Context, string) (volume.Server, error) { return volume.Shared{Member: newMember{}}, nil }})
	if err := k.doGone(t.Context(), "snap-1"); err == nil {
		t.Error("the blocks of the base were deleted")
	}
	s.must(k.doGone(t.Context(), "snap-2"))
}
