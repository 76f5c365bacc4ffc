package deliver

import (
	"errors"
	"net/netip"
	"path/filepath"
	"slices"
	"testing"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/storetest"
)

// A node forgets an instance once it has removed its copy, unless the same batch brings the instance back.
func TestRemovedCopyIsForgotten(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		node      string
		migration *cloud.Relocation
		forgotten bool
	}{
		"it stays away":    {node: "n2", forgotten: true},
		"it is back":       {node: "n1"},
		"it migrates back": {node: "n2", migration: &cloud.Relocation{To: "n1"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx := t.Context()
			db, err := storetest.Open(t, filepath.Join(t.TempDir(), "db"))
			if err != nil {
				t.Fatal(err)
			}
			defer db.Close()
			s, n := New(db, Options{}), &notebook{}
			s.Join("n1", n, true)
			deliver := func(write func(tx store.Tx) error) {
				t.Helper()
				n.told = nil
				if err := errors.Join(db.Write(ctx, write), s.follow(ctx)); err != nil {
					t.Fatal(err)
				}
			}
			vpc := cloud.Vpc{ID: "vpc-1", AccountID: "a", VNI: 1, CIDR: netip.MustParsePrefix("10.0.0.0/16")}
			i := cloud.Instance{ID: instance, AccountID: "a", VpcID: vpc.ID, State: cloud.Running, Since: db.Now(),
				Node: "n2", Boot: 1, CPUs: 1}
			stray := cloud.Stray{InstanceID: i.ID, Node: "n1", VpcID: vpc.ID}
			deliver(func(tx store.Tx) error {
				return errors.Join(ec2.Vpcs.Put(ctx, tx, vpc),
					ec2.Nodes.Put(ctx, tx, cloud.Node{Name: "n1", CPUs: 8, Seen: tx.Now()}),
					ec2.Nodes.Put(ctx, tx, cloud.Node{Name: "n2", CPUs: 8, Seen: tx.Now()}),
					ec2.Instances.Put(ctx, tx, i), ec2.Strays.Put(ctx, tx, stray))
			})

			i.Node, i.Relocation = c.node, c.migration
			deliver(func(tx store.Tx) error {
				return errors.Join(ec2.Strays.Delete(ctx, tx, stray), ec2.Instances.Put(ctx, tx, i))
			})
			if len(n.told) != 1 {
				t.Fatalf("the node was sent %+v, want one batch", n.told)
			}
			b := n.told[0]
			if slices.Contains(b.Forget, i.ID) != c.forgotten || (len(b.Machines) == 0) != c.forgotten {
				t.Errorf("the batch has %d machines and forgets %v, want forgotten = %v", len(b.Machines), b.Forget, c.forgotten)
			}
		})
	}
}
