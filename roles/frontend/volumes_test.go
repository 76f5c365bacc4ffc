package frontend

import (
	"errors"
	"io"
	"net"
	"testing"

	"eucad/hyper"
	"eucad/roles/cluster"
	"eucad/roles/frontend/hosts"
	"eucad/roles/peer"
	"eucad/roles/peer/volume"
	"eucad/store"
	"eucad/store/block"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// A node gets the volumes that the cloud has given it, as the cloud has them, whatever it says.
func TestNodeClaimsVolumes(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	b, err := block.Open(block.Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	here := &volume.Here{Server: b}
	head := cluster.NewLeases(nil, here)
	s := newSite(t, func(o *Options) { o.Head = func(string) hosts.Head { return head } })
	here.Cloud = volume.Snapshots{Client: s.join(peer.Cluster, "az1", "h1").Client}
	s.write(func(tx store.Tx) error {
		return errors.Join(store.Accounts.Put(ctx, tx, cloud.Account{ID: "a", Name: "a"}),
			ec2.Volumes.Put(ctx, tx, cloud.Volume{ID: "vol-1", AccountID: "a", Zone: "az1", SizeGiB: 1,
				State: cloud.VolumeInUse, Pool: cloud.PoolNetwork, Unprovisioned: true,
				VolumeAttachment: cloud.VolumeAttachment{InstanceID: "i-1", Holder: "n1", Epoch: 2}}))
	})
	n1, n2 := volume.There{Client: s.join(peer.Node, "az1", "n1").Client},
		volume.There{Client: s.join(peer.Node, "az1", "n2").Client}
	const no = "does not match the cloud's records"
	refused(t, n1.Make(ctx, hyper.Disk{ID: "vol-2", SizeBytes: 1 << 30}), no)
	refused(t, n1.Make(ctx, hyper.Disk{ID: "vol-1", SizeBytes: 1 << 30, Base: "snap-of-others"}), no)
	refused(t, n1.Make(ctx, hyper.Disk{ID: "vol-1", SizeBytes: 2 << 30}), no)
	if err := n1.Make(ctx, hyper.Disk{ID: "vol-1", SizeBytes: 1 << 30}); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		name  string
		node  volume.There
		lease string
		epoch uint64
		want  bool
	}{
		{"another node", n2, "", 2, false},
		{"another node with a later epoch", n2, "", 3, false},
		{"another node, as if it were shared", n2, "vol-1/i-2", 3, false},
		{"its node with an epoch that no fence would reach", n1, "", 1 << 60, false},
		{"its node", n1, "", 2, true},
	} {
		qemu, socket := net.Pipe()
		go tt.node.Serve(ctx, socket, "", hyper.Disk{ID: "vol-1", Lease: tt.lease, Epoch: tt.epoch})
		if _, err := io.ReadFull(qemu, make([]byte, len("NBDMAGIC"))); (err == nil) != tt.want {
			t.Errorf("%s is greeted: %v, want %v", tt.name, err == nil, tt.want)
		}
		qemu.Close()
	}
	refused(t, n1.Lend(ctx, "vol-1", "", 2, "n2", "x"), no)
}
