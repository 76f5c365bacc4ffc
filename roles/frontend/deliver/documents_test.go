package deliver

import (
	"errors"
	"net/netip"
	"path/filepath"
	"testing"

	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/storetest"
)

const instance = "i-00000000000000001"

// A recorder is a node that keeps what it is told, apart from DNS.
type recorder []plan.Batch

func (r *recorder) Deliver(b plan.Batch) error {
	if b.DNS == nil {
		*r = append(*r, b)
	}
	return nil
}

// After a restart of the front end, a head that comes before the nodes of its
// zone is told of their VPCs at once: else it would stop passing packets on.
func TestHeadIsFirst(t *testing.T) {
	db, err := storetest.Open(t, filepath.Join(t.TempDir(), "db"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	ctx := t.Context()
	err = db.Write(ctx, func(tx store.Tx) error {
		return errors.Join(
			ec2.Vpcs.Put(ctx, tx, cloud.Vpc{ID: "vpc-1", AccountID: "a"}),
			ec2.Clusters.Put(ctx, tx, cloud.Cluster{Zone: "z", Head: "h", Heads: []cloud.Head{{Name: "h"}}, Regime: "head"}),
			ec2.Nodes.Put(ctx, tx, cloud.Node{Name: "n1", Zone: "z"}),
			ec2.Instances.Put(ctx, tx, cloud.Instance{ID: instance, AccountID: "a", State: cloud.Running, Node: "n1", Boot: 1,
				CPUs: 1, VpcID: "vpc-1"}),
			ec2.Interfaces.Add(ctx, tx, cloud.Interface{ID: "eni-1", AccountID: "a", VpcID: "vpc-1", SubnetID: "subnet-1",
				PrivateIP: netip.MustParseAddr("10.0.0.4"), InstanceID: instance}),
		)
	})
	if err != nil {
		t.Fatal(err)
	}
	s, head := New(db, Options{}), &recorder{}
	s.Join("h", head, true)
	if err := s.follow(ctx); err != nil {
		t.Fatal(err)
	}
	if len(*head) != 1 || !(*head)[0].Full || len((*head)[0].Vpcs) != 1 || (*head)[0].Vpcs[0].Whole == nil ||
		(*head)[0].Vpcs[0].Whole.Ifaces["eni-1"].Host != "n1" {
		t.Errorf("the head was told %+v", *head)
	}
}

// A subnet or a gateway that is deleted goes from what hosts know of its VPC.
func TestPartIsDeleted(t *testing.T) {
	db, err := storetest.Open(t, filepath.Join(t.TempDir(), "db"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	ctx := t.Context()
	gateway := cloud.EgressGateway{ID: "eigw-1", AccountID: "a", VpcID: "vpc-1"}
	other := cloud.Subnet{ID: "subnet-2", AccountID: "a", VpcID: "vpc-1", CIDR: netip.MustParsePrefix("10.0.1.0/24")}
	err = db.Write(ctx, func(tx store.Tx) error {
		return errors.Join(
			ec2.Vpcs.Put(ctx, tx, cloud.Vpc{ID: "vpc-1", AccountID: "a"}),
			ec2.Subnets.Put(ctx, tx, cloud.Subnet{ID: "subnet-1", AccountID: "a", VpcID: "vpc-1",
				CIDR: netip.MustParsePrefix("10.0.0.0/24")}),
			ec2.Subnets.Put(ctx, tx, other),
			ec2.EgressGateways.Put(ctx, tx, gateway),
			ec2.Nodes.Put(ctx, tx, cloud.Node{Name: "n1", Zone: "z"}),
			ec2.Instances.Put(ctx, tx, cloud.Instance{ID: instance, AccountID: "a", State: cloud.Running, Node: "n1", Boot: 1,
				CPUs: 1, VpcID: "vpc-1"}),
			ec2.Interfaces.Add(ctx, tx, cloud.Interface{ID: "eni-1", AccountID: "a", VpcID: "vpc-1", SubnetID: "subnet-1",
				PrivateIP: netip.MustParseAddr("10.0.0.4"), InstanceID: instance}),
		)
	})
	if err != nil {
		t.Fatal(err)
	}
	s, n := New(db, Options{}), &recorder{}
	s.Join("n1", n, true)
	var v plan.Vpc
	for _, tt := range []struct {
		subnets int
		egress  string
		end     func(store.Tx) error
	}{
		{2, "eigw-1", func(tx store.Tx) error { return ec2.EgressGateways.Delete(ctx, tx, gateway) }},
		{2, "", func(tx store.Tx) error { return ec2.Subnets.Delete(ctx, tx, other) }},
		{1, "", func(store.Tx) error { return nil }},
	} {
		if err := s.follow(ctx); err != nil {
			t.Fatal(err)
		}
		for _, b := range *n {
			for _, u := range b.Vpcs {
				if err := v.Update(u); err != nil {
					t.Fatal(err)
				}
			}
		}
		if *n = nil; len(v.Subnets) != tt.subnets || v.Egress != tt.egress {
			t.Errorf("the node knows %d subnets and the gateway %q, want %d and %q", len(v.Subnets), v.Egress, tt.subnets,
				tt.egress)
		}
		if err := db.Write(ctx, tt.end); err != nil {
			t.Fatal(err)
		}
	}
}
