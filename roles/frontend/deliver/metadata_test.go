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

// A range that is added to a VPC reaches the metadata of an instance that already runs.
func TestMetadataFollowsVpcRanges(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	db, err := storetest.Open(t, filepath.Join(t.TempDir(), "db"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	vpc := cloud.Vpc{ID: "vpc-1", AccountID: "a", VNI: 1, CIDR: netip.MustParsePrefix("10.0.0.0/16")}
	err = db.Write(ctx, func(tx store.Tx) error {
		return errors.Join(
			ec2.Vpcs.Put(ctx, tx, vpc),
			ec2.Subnets.Put(ctx, tx, cloud.Subnet{ID: "subnet-1", AccountID: "a", VpcID: vpc.ID, CIDR: vpc.CIDR}),
			ec2.Nodes.Put(ctx, tx, cloud.Node{Name: "n1", CPUs: 8, Seen: tx.Now()}),
			ec2.Instances.Put(ctx, tx, cloud.Instance{ID: instance, AccountID: "a", VpcID: vpc.ID, State: cloud.Running,
				Since: tx.Now(), Node: "n1", Boot: 1, CPUs: 1, Interfaces: []string{"eni-1"}}),
			ec2.Interfaces.Add(ctx, tx, cloud.Interface{ID: "eni-1", AccountID: "a", VpcID: vpc.ID, SubnetID: "subnet-1",
				InstanceID: instance, MAC: "02:00:00:00:00:01", PrivateIP: netip.MustParseAddr("10.0.0.4")}))
	})
	s, n := New(db, Options{}), &notebook{}
	s.Join("n1", n, true)
	if err := errors.Join(err, s.follow(ctx)); err != nil {
		t.Fatal(err)
	}
	n.told = nil
	second := netip.MustParsePrefix("100.64.0.0/16")
	vpc.More = []cloud.VpcRange{{CIDR: second}, {CIDR: netip.MustParsePrefix("2001:db8::/56")}}
	err = db.Write(ctx, func(tx store.Tx) error { return ec2.Vpcs.Put(ctx, tx, vpc) })
	if err := errors.Join(err, s.follow(ctx)); err != nil {
		t.Fatal(err)
	}
	if len(n.told) != 1 || len(n.told[0].Machines) != 1 {
		t.Fatalf("the node was sent %+v, want its machine", n.told)
	}
	if got := n.told[0].Machines[0].Metadata.Interfaces[0].VpcSecondary; !slices.Equal(got, []netip.Prefix{second}) {
		t.Errorf("secondary ranges = %v, want %v", got, second)
	}
}
