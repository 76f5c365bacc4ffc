package frontend

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"eucad/roles/frontend/pools"
	"eucad/roles/peer"
	"eucad/roles/peer/volume"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/block"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// Only hosts that show the secret of the head's pool become servers, and each gets only its own volumes.
func TestVolumeServers(t *testing.T) {
	t.Parallel()
	ctx, s := t.Context(), newSite(t)
	head, n1, n2 := s.join(peer.Cluster, "az1", "h1"), s.join(peer.Node, "az1", "n1"), s.join(peer.Node, "az1", "n2")
	hello := func(h *host, pool plan.VolumesHello) error {
		in := plan.Hello{Version: testVersion, Volumes: pool}
		if h == head {
			in.Cluster = &plan.ClusterHello{Regime: plan.Edge}
		}
		return h.Call(ctx, "POST", plan.HelloPath, in, nil)
	}
	assign := func(h *host, above uint64) (uint64, error) {
		return volume.Snapshots{Client: h.Client}.Assign(ctx, volume.Assignment{Volume: "vol-1", Host: "h1", Above: above})
	}
	ceph := plan.VolumesHello{Secret: "one"}
	s.write(func(tx store.Tx) error {
		return errors.Join(store.Accounts.Put(ctx, tx, cloud.Account{ID: "a", Name: "a"}),
			ec2.Volumes.Put(ctx, tx, cloud.Volume{ID: "vol-1", AccountID: "a", Zone: "az1", SizeGiB: 1,
				State: cloud.VolumeInUse, Pool: cloud.PoolNetwork,
				VolumeAttachment: cloud.VolumeAttachment{InstanceID: "i-1", Holder: "n1", Epoch: 1}}))
	})
	if err := hello(head, plan.VolumesHello{}); err != nil {
		t.Fatal(err)
	}
	refused(t, hello(n1, ceph), "does not have a pool in Ceph")
	if err := errors.Join(hello(head, ceph), hello(n1, ceph), hello(n2, plan.VolumesHello{})); err != nil {
		t.Fatal(err)
	}
	refused(t, hello(n2, plan.VolumesHello{Secret: "other"}), "another volume pool than h1")
	if pool := new(s.cluster("az1")).Pool(); !slices.Equal(pool.Servers, []string{"h1", "n1"}) {
		t.Errorf("pool = %+v", pool)
	}
	_, err := assign(n2, 0)
	refused(t, err, "may not call")
	if _, err := assign(n1, 0); !errors.Is(err, block.ErrMoved) {
		t.Errorf("a node takes a volume of version 0.9.0 from the head without a handover: %v", err)
	}
	for _, above := range []uint64{0, 7} {
		if epoch, err := assign(head, above); err != nil || epoch != above+1 {
			t.Errorf("the head's epoch above %d is %d, %v", above, epoch, err)
		}
	}
}

// A directory stays with its head, and the empty default directory of another head never replaces it.
func TestDirectoryHasOneServer(t *testing.T) {
	t.Parallel()
	ctx, s := t.Context(), newSite(t)
	gateway := s.join(peer.Cluster, "az1", "h2")
	s.write(func(tx store.Tx) error {
		return errors.Join(store.Accounts.Put(ctx, tx, cloud.Account{ID: "a", Name: "a"}),
			ec2.Clusters.Put(ctx, tx, cloud.Cluster{Zone: "az1", Head: "h1", Heads: []cloud.Head{{Name: "h1"}},
				Volumes: &cloud.VolumePool{Servers: []string{"h1"}}}),
			ec2.Volumes.Put(ctx, tx, cloud.Volume{ID: "vol-1", AccountID: "a", Zone: "az1", Pool: cloud.PoolNetwork}))
	})
	add := func(head string, directory bool) error {
		return s.f.Pools.AddVolumeServer(ctx, "az1", head, true, plan.VolumesHello{Directory: directory})
	}
	want := func(err error, servers string) {
		t.Helper()
		if pool := new(s.cluster("az1")).Pool(); err != nil || fmt.Sprint(pool.Servers) != servers {
			t.Errorf("servers = %v, %v, want %s", pool.Servers, err, servers)
		}
	}
	want(add("h2", false), "[h1]")
	if err := add("h3", true); err == nil || !strings.Contains(err.Error(), "another volume pool than h1") {
		t.Errorf("a second head with a directory: %v", err)
	}
	s.write(func(tx store.Tx) error { return pools.RemoveVolumeServer(ctx, tx, "h1") })
	want(add("h2", false), "[]")
	// Nodes now ask the gateway, whose directory would strand what their guests write.
	_, err := volume.Snapshots{Client: gateway.Client}.MayCreate(ctx, volume.Creation{Spec: block.Spec{ID: "vol-1"}})
	refused(t, err, "h2 is not a volume server")
	want(add("h3", true), "[h3]")
}
