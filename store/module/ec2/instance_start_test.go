package ec2

import (
	"context"
	"testing"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
)

// addStarted adds the nodes n1, n2 and n3, and the instance i with a volume of
// the pool; the node full takes nothing, and strays may have a copy of i.
func addStarted(ctx context.Context, tx store.Tx, i cloud.Instance, pool, full string, strays ...string) error {
	for _, name := range []string{"n1", "n2", "n3"} {
		n := cloud.Node{Name: name, Zone: "z", Arch: "x86_64", Kind: "sim", CPUs: 4, MemoryMiB: 4096, DiskGiB: 100,
			Cordoned: name == full}
		if err := Nodes.Put(ctx, tx, n); err != nil {
			return err
		}
	}
	v := cloud.Volume{ID: "vol-1", AccountID: "a", State: cloud.VolumeInUse, Pool: pool, SizeGiB: 1,
		VolumeAttachment: cloud.VolumeAttachment{InstanceID: i.ID}}
	if pool == cloud.PoolNetwork {
		v.Holder, v.Epoch = i.Node, 1
	} else {
		v.Node = i.Node
	}
	for _, s := range strays {
		if err := Strays.Put(ctx, tx, cloud.Stray{InstanceID: i.ID, Node: s}); err != nil {
			return err
		}
	}
	if err := Volumes.Put(ctx, tx, v); err != nil {
		return err
	}
	return AddInstance(ctx, tx, i)
}

func TestPlaceAgainAndStart(t *testing.T) {
	for _, tt := range []struct {
		name      string
		node      string
		pool      string
		state     cloud.InstanceState
		full      string
		strays    []string
		elsewhere bool   // its node is lost
		want      string // the node; "": refused
	}{
		{name: "where its disks are", node: "n2", pool: cloud.PoolNode, state: cloud.Stopped, want: "n2"},
		{name: "its disks' node takes none", node: "n2", pool: cloud.PoolNode, state: cloud.Stopped, full: "n2"},
		{name: "where it was", node: "n2", pool: cloud.PoolNetwork, state: cloud.Stopped, want: "n2"},
		{name: "its node is full, another has a copy", node: "n2", pool: cloud.PoolNetwork, state: cloud.Stopped,
			full: "n2", strays: []string{"n1"}, want: "n3"},
		{name: "it left its node", pool: cloud.PoolNetwork, state: cloud.Stopped, strays: []string{"n1", "n2"},
			want: "n3"},
		{name: "lost while it ran", node: "n2", pool: cloud.PoolNetwork, state: cloud.Running, full: "n1",
			elsewhere: true, want: "n3"},
		{name: "lost while it started", node: "n2", pool: cloud.PoolNetwork, state: cloud.Pending,
			strays: []string{"n3"}, elsewhere: true, want: "n1"},
		{name: "lost, and copies everywhere", node: "n2", pool: cloud.PoolNetwork, state: cloud.Running,
			strays: []string{"n1", "n3"}, elsewhere: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			db, ctx := open(t), t.Context()
			i := cloud.Instance{ID: "i-1", AccountID: "a", Node: tt.node, State: tt.state, Boot: 4, Zone: "z",
				Arch: "x86_64", Hypervisor: cloud.KVM, CPUs: 1, MemoryMiB: 512,
				Cut: true, Impaired: true, Late: "it waits", Reason: new(cloud.UserInitiated)}
			err := db.Write(ctx, func(tx store.Tx) error {
				if err := addStarted(ctx, tx, i, tt.pool, tt.full, tt.strays...); err != nil {
					return err
				}
				find := PlaceAgain
				if tt.elsewhere {
					find = PlaceElsewhere
				}
				c, err := find(ctx, tx, &i, place.DefaultPolicy)
				if tt.want == "" {
					if code := cloud.FaultCode(err); code != "InsufficientInstanceCapacity" {
						t.Errorf("placed on %q, %v", c.Node, err)
					}
					return nil
				}
				if err != nil {
					return err
				}
				if err := StartAgain(ctx, tx, &i, c, "because"); err != nil {
					return err
				}
				checkStarted(ctx, t, tx, i.ID, tt.node, tt.want)
				return nil
			})
			if err != nil {
				t.Error(err)
			}
		})
	}
}

// checkStarted looks at all that belongs to an instance that begins its fifth
// boot on want and was on the node was.
func checkStarted(ctx context.Context, t *testing.T, tx store.Tx, id, was, want string) {
	t.Helper()
	i, _, err := Instances.Find(ctx, tx, id)
	if err != nil || i.Node != want || i.State != cloud.Pending || i.Boot != 5 || i.Late != "" || i.Cut || i.Impaired ||
		i.Reason != nil || !i.Since.Equal(tx.Now()) || !i.Launched.Equal(tx.Now()) || i.Fencing != (was != want) {
		t.Errorf("instance = %+v, %v", i, err)
	}
	v, _, err := Volumes.Find(ctx, tx, "vol-1")
	if v.Pool == cloud.PoolNetwork && (v.Holder != want || (v.Epoch == 2) != (was != want)) || err != nil {
		t.Errorf("volume = %+v, %v", v, err)
	}
	_, stray, err := Strays.Find(ctx, tx, cloud.StrayKey(id, was))
	if stray != (was != "" && was != want) || err != nil {
		t.Errorf("a copy is left on %q: %t, %v", was, stray, err)
	}
	h, err := History(ctx, tx.Rx, id)
	if len(h) != 2 || h[0].Kind != cloud.EventAccepted || h[0].Text != "because" || h[0].Boot != 5 ||
		h[1].Kind != cloud.EventPlaced || h[1].Choice == nil || h[1].Choice.Node != want || err != nil {
		t.Errorf("history = %+v, %v", h, err)
	}
}
