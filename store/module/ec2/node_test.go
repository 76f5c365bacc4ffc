package ec2

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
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

// A node that is stolen leaves the cloud with all that only it has, and with nothing else.
func TestBury(t *testing.T) {
	const local, network = cloud.PoolNode, cloud.PoolNetwork
	for name, tt := range map[string]struct {
		state, want cloud.InstanceState
		pools       []string // of its volumes, root first
		listed      string
	}{
		"stopped":      {cloud.Stopped, cloud.Stopped, []string{network}, "stays stopped"},
		"without root": {cloud.Stopped, cloud.Stopped, nil, "stays stopped"},
		"running":      {cloud.Running, cloud.Stopped, []string{network}, "is stopped"},
		"pending":      {cloud.Pending, cloud.Stopped, []string{network}, "is stopped"},
		"stopping":     {cloud.Stopping, cloud.Stopped, []string{network}, "is stopped"},
		"scratch disk": {cloud.Running, cloud.Stopped, []string{network, local, network}, "vol-1 a is deleted"},
		"local root":   {cloud.Running, cloud.Terminated, []string{local, network}, "is terminated"},
	} {
		t.Run(name, func(t *testing.T) {
			db, ctx := open(t), t.Context()
			write := func(f func(store.Tx) error) {
				t.Helper()
				if err := db.Write(ctx, f); err != nil {
					t.Fatal(err)
				}
			}
			write(func(tx store.Tx) (err error) {
				i := cloud.Instance{ID: "i-1", AccountID: "a", State: tt.state, Node: "n1", CPUs: 1, RootDevice: "0"}
				for n, pool := range tt.pools {
					v := cloud.Volume{ID: fmt.Sprint("vol-", n), AccountID: "a", State: cloud.VolumeInUse, Pool: pool}
					if v.InstanceID, v.Device = i.ID, fmt.Sprint(n); pool == local {
						v.Node = "n1"
					} else {
						v.Holder, v.Epoch = "n1", 1
					}
					i.Volumes = append(i.Volumes, cloud.Mapping{Device: v.Device, VolumeID: v.ID})
					err = errors.Join(err, Volumes.Put(ctx, tx, v))
				}
				alone := cloud.Volume{ID: "vol-alone", AccountID: "a", Node: "n1", State: cloud.VolumeAvailable}
				return errors.Join(err, Nodes.Put(ctx, tx, cloud.Node{Name: "n1"}), Instances.Put(ctx, tx, i),
					Volumes.Put(ctx, tx, alone))
			})
			err := db.Write(ctx, func(tx store.Tx) error { return Bury(ctx, tx, "n1") })
			if cloud.FaultCode(err) != "IncorrectState" {
				t.Errorf("a node that is reachable: %v", err)
			}
			write(func(tx store.Tx) error { return Nodes.Put(ctx, tx, cloud.Node{Name: "n1", Lost: true}) })
			write(func(tx store.Tx) error {
				losses, err := Losses(ctx, tx.Rx, "n1")
				if got := fmt.Sprint(losses); !strings.Contains(got, tt.listed) || !strings.Contains(got, "vol-alone") {
					t.Errorf("losses = %s, want %q and vol-alone", got, tt.listed)
				}
				return errors.Join(err, Bury(ctx, tx, "n1"))
			})
			write(func(tx store.Tx) error {
				i, _, err := Instances.Find(ctx, tx, "i-1")
				if i.State != tt.want || i.State == cloud.Stopped && (i.Node != "" || !i.Fencing) {
					t.Errorf("the instance is %s on %q, fencing: %t; want %s", i.State, i.Node, i.Fencing, tt.want)
				}
				for n, pool := range tt.pools {
					v, kept, _ := Volumes.Find(ctx, tx, fmt.Sprint("vol-", n))
					mapped := slices.ContainsFunc(i.Volumes, func(m cloud.Mapping) bool { return m.Device == fmt.Sprint(n) })
					if kept != (pool == network) || v.Holder != "" || mapped != (kept && i.State == cloud.Stopped) {
						t.Errorf("volume %d: kept %t, mapped %t, held by %q", n, kept, mapped, v.Holder)
					}
				}
				return errors.Join(err, Nodes.Delete(ctx, tx, cloud.Node{Name: "n1"}))
			})
		})
	}
}

func TestLossesOfVolumeServer(t *testing.T) {
	db, ctx := open(t), t.Context()
	for want, servers := range [][]string{{"h1", "h2"}, {"h1"}} {
		err := db.Write(ctx, func(tx store.Tx) error {
			v := cloud.Volume{ID: "vol-1", AccountID: "a", Zone: "z", State: cloud.VolumeAvailable, Pool: cloud.PoolNetwork}
			err := errors.Join(Volumes.Put(ctx, tx, v),
				Clusters.Put(ctx, tx, cloud.Cluster{Zone: "z", Volumes: &cloud.VolumePool{Servers: servers}}))
			losses, listErr := Losses(ctx, tx.Rx, "h1")
			if len(losses) != want {
				t.Errorf("with the servers %v, the losses are %v", servers, losses)
			}
			return errors.Join(err, listErr)
		})
		if err != nil {
			t.Fatal(err)
		}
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
