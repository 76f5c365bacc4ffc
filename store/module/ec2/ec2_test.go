package ec2

import (
	"errors"
	"testing"

	"eucad/store"
	"eucad/store/cloud"
)

func TestUseFollowsInstances(t *testing.T) {
	db, ctx := open(t), t.Context()
	i := cloud.Instance{ID: "i-1", AccountID: "a", State: cloud.Pending, Node: "n1", CPUs: 2, MemoryMiB: 512}
	step := func(want cloud.Use) {
		t.Helper()
		var got map[string]cloud.Use
		err := db.Write(ctx, func(tx store.Tx) error {
			if err := Instances.Put(ctx, tx, i); err != nil {
				return err
			}
			var err error
			got, err = NodeUse(ctx, tx.Rx)
			return err
		})
		if err != nil || got["n1"] != want {
			t.Errorf("%s: use = %+v, %v; want %+v", i.State, got["n1"], err, want)
		}
	}
	step(cloud.Use{Instances: 1, CPUs: 2, MemoryMiB: 512})
	i.State = cloud.Running
	step(cloud.Use{Instances: 1, CPUs: 2, MemoryMiB: 512})
	i.State = cloud.Stopped
	step(cloud.Use{})
	i.State, i.CPUs = cloud.Pending, 4
	step(cloud.Use{Instances: 1, CPUs: 4, MemoryMiB: 512})
	i.State = cloud.Terminated
	step(cloud.Use{})
}

// A restore deletes the accounts that were deleted since its backup, whatever their instances were doing.
func TestUseOfMigrationEndsWithAccount(t *testing.T) {
	ctx := t.Context()
	i := cloud.Instance{ID: "i-1", AccountID: "a", State: cloud.Running, Node: "n1", CPUs: 2, MemoryMiB: 512,
		Relocation: &cloud.Relocation{To: "n2"}}
	err := open(t).Write(ctx, func(tx store.Tx) error {
		expect := func(want cloud.Use) error {
			got, err := NodeUse(ctx, tx.Rx)
			if got["n2"] != want {
				t.Errorf("the destination's use = %+v, want %+v", got["n2"], want)
			}
			return err
		}
		return errors.Join(Nodes.Put(ctx, tx, cloud.Node{Name: "n2"}), Instances.Put(ctx, tx, i),
			expect(cloud.Use{CPUs: 2, MemoryMiB: 512}), tx.DeleteAccount(ctx, cloud.Account{ID: "a"}), expect(cloud.Use{}))
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestChanges(t *testing.T) {
	db, ctx := open(t), t.Context()
	woken := db.Changed()
	n := cloud.NewDefaultNetwork("a", []string{"z1", "z2"})
	if err := db.Write(ctx, func(tx store.Tx) error { return AddNetwork(ctx, tx, &n) }); err != nil {
		t.Fatal(err)
	}
	select {
	case <-woken:
	default:
		t.Fatal("Write returned before it woke the watchers")
	}
	db.Read(ctx, func(rx store.Rx) error {
		c, err := rx.Changes(ctx, 0, 100)
		if err != nil || len(c) != 8 || c[1].Kind != "vpc" || c[1].ID != n.Vpc.ID || c[7].Rev != db.Rev() {
			t.Errorf("changes = %+v, %v; rev %d", c, err, db.Rev())
		}
		v, err := DefaultVpc(ctx, rx, "a")
		if err != nil || v.VNI != 1 {
			t.Errorf("default VPC %+v, %v", v, err)
		}
		return nil
	})
}
