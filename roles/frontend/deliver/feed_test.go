package deliver

import (
	"errors"
	"net/netip"
	"path/filepath"
	"testing"
	"time"

	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/storetest"
)

// A notebook is a node that notes what it is told, apart from DNS.
type notebook struct{ told []plan.Batch }

func (n *notebook) Deliver(b plan.Batch) error {
	if b.DNS == nil {
		n.told = append(n.told, b)
	}
	return nil
}

// A front end that fell so far behind that the change feed does not reach back
// to it tells all anew, also of VPCs that it knew before.
func TestFeedIsCutOff(t *testing.T) {
	name := filepath.Join(t.TempDir(), "db")
	db, err := storetest.Open(t, name)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	group := cloud.Group{ID: "sg-1", AccountID: "a", VpcID: "vpc-1", Name: "g"}
	ctx := t.Context()
	write := func(f func(tx store.Tx) error) {
		t.Helper()
		if err := db.Write(ctx, f); err != nil {
			t.Fatal(err)
		}
	}
	write(func(tx store.Tx) error {
		n := cloud.Interface{ID: "eni-1", AccountID: "a", VpcID: "vpc-1", SubnetID: "subnet-1",
			InstanceID: instance, MAC: "02:00:00:00:00:01",
			PrivateIP: netip.MustParseAddr("10.0.0.4"), Groups: []string{"sg-1"}}
		return errors.Join(
			ec2.Vpcs.Put(ctx, tx, cloud.Vpc{ID: "vpc-1", AccountID: "a", VNI: 1, CIDR: netip.MustParsePrefix("10.0.0.0/16")}),
			ec2.Subnets.Put(ctx, tx, cloud.Subnet{ID: "subnet-1", AccountID: "a", VpcID: "vpc-1",
				CIDR: netip.MustParsePrefix("10.0.0.0/24")}),
			ec2.Groups.Put(ctx, tx, group),
			ec2.Nodes.Put(ctx, tx, cloud.Node{Name: "n1", CPUs: 8, Seen: tx.Now()}),
			ec2.Instances.Put(ctx, tx, cloud.Instance{ID: instance, AccountID: "a", VpcID: "vpc-1", State: cloud.Pending,
				Since: tx.Now(), Node: "n1", Boot: 1, CPUs: 1, Interfaces: []string{"eni-1"}}),
			ec2.Interfaces.Add(ctx, tx, n))
	})
	s, n := New(db, Options{}), &notebook{}
	s.Join("n1", n, true)
	// rules returns how many rules the node was last told that the group has.
	rules := func() int {
		t.Helper()
		n.told = nil
		if err := s.follow(ctx); err != nil {
			t.Fatal(err)
		}
		for _, b := range n.told {
			for _, u := range b.Vpcs {
				if u.Whole != nil {
					return len(u.Whole.Groups["sg-1"].Ingress)
				}
			}
		}
		t.Fatalf("the node was told nothing of the VPC: %+v", n.told)
		return 0
	}
	if got := rules(); got != 0 {
		t.Errorf("%d rules at first", got)
	}
	group.Rules = append(group.Rules,
		cloud.Rule{ID: "sgr-1", Protocol: 6, From: 22, To: 22, CIDR: netip.MustParsePrefix("0.0.0.0/0")})
	write(func(tx store.Tx) error { return ec2.Groups.Put(ctx, tx, group) })
	write(func(tx store.Tx) error {
		return ec2.Nodes.Put(ctx, tx, cloud.Node{Name: "n2", CPUs: 8, Seen: tx.Now()})
	})
	cutFeed(t, name)
	if got := rules(); got != 1 {
		t.Errorf("%d rules after the feed was cut off, want 1", got)
	}
}

// A node that joins while the feed is far ahead is told its whole plan and then
// what the feed has, in stretches. It must not take any of these for an older plan.
func TestWholePlanIsNotAhead(t *testing.T) {
	db, err := storetest.Open(t, filepath.Join(t.TempDir(), "db"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	ctx := t.Context()
	s, old, fresh := New(db, Options{}), &notebook{}, &notebook{}
	s.Join("n1", old, true)
	if err := s.follow(ctx); err != nil {
		t.Fatal(err)
	}
	err = db.Write(ctx, func(tx store.Tx) error {
		errs := []error{
			ec2.Vpcs.Put(ctx, tx, cloud.Vpc{ID: "vpc-1", AccountID: "a"}),
			ec2.Nodes.Put(ctx, tx, cloud.Node{Name: "n1"}), ec2.Nodes.Put(ctx, tx, cloud.Node{Name: "n2"}),
		}
		for n := range 2 * changesMax {
			node := []string{"n1", "n2"}[n%2]
			errs = append(errs, ec2.Instances.Put(ctx, tx, cloud.Instance{ID: "i-0000000000000000" + node[1:],
				AccountID: "a", VpcID: "vpc-1", State: cloud.Pending, Since: tx.Now(), Node: node, Boot: 1, CPUs: 1}))
		}
		return errors.Join(errs...)
	})
	if err != nil {
		t.Fatal(err)
	}
	s.Join("n2", fresh, true)
	if err := s.follow(ctx); err != nil {
		t.Fatal(err)
	}
	for name, n := range map[string]*notebook{"that was there": old, "that joined": fresh} {
		if len(n.told) < 3 { // whole, and two stretches
			t.Fatalf("the node %s was told %d batches", name, len(n.told))
		}
		for k, b := range n.told[1:] {
			if was := n.told[k]; b.Rev < was.Rev {
				t.Errorf("the node %s was told revision %d after %d", name, b.Rev, was.Rev)
			}
		}
		if got := n.told[len(n.told)-1].Rev; got != db.Rev() {
			t.Errorf("the node %s was told up to %d of %d", name, got, db.Rev())
		}
	}
}

// A host that comes again while a pass is under way is told its whole plan first:
// it would refuse what was meant for its last stream.
func TestWholePlanIsFirst(t *testing.T) {
	db, err := storetest.Open(t, filepath.Join(t.TempDir(), "db"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	ctx := t.Context()
	var s *Sender
	was, is := &notebook{}, &notebook{}
	again := false
	s = New(db, Options{Started: func(starts map[string]uint64, _ time.Time) {
		if len(starts) > 0 && !again { // what it is to be told is ready
			again = true
			s.Join("n1", is, true)
		}
	}})
	s.Join("n1", was, true)
	if err := s.follow(ctx); err != nil {
		t.Fatal(err)
	}
	err = db.Write(ctx, func(tx store.Tx) error {
		return errors.Join(
			ec2.Vpcs.Put(ctx, tx, cloud.Vpc{ID: "vpc-1", AccountID: "a"}),
			ec2.Nodes.Put(ctx, tx, cloud.Node{Name: "n1"}),
			ec2.Instances.Put(ctx, tx, cloud.Instance{ID: instance, AccountID: "a", VpcID: "vpc-1", State: cloud.Pending,
				Since: tx.Now(), Node: "n1", Boot: 1, CPUs: 1}))
	})
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if err := s.follow(ctx); err != nil {
			t.Fatal(err)
		}
	}
	if len(was.told) != 1 {
		t.Errorf("the old stream was told %d batches, want 1", len(was.told))
	}
	if len(is.told) == 0 || !is.told[0].Full || len(is.told[0].Machines) != 1 {
		t.Errorf("the new stream was told %d batches, and not the whole plan first", len(is.told))
	}
}

// cutFeed leaves nothing of the change feed but its last line.
func cutFeed(t *testing.T, name string) {
	t.Helper()
	raw := storetest.Connect(t, name)
	defer raw.Close()
	if err := raw.Exec(`DELETE FROM change WHERE rev < (SELECT MAX(rev) FROM change)`); err != nil {
		t.Fatal(err)
	}
}
