package deliver

import (
	"errors"
	"net/netip"
	"path/filepath"
	"reflect"
	"testing"

	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/storetest"
)

// After a change to any cached row, a machine is delivered as a Sender with an empty cache delivers it.
func TestCachedRowsFollowChanges(t *testing.T) {
	t.Parallel()
	db, err := storetest.Open(t, filepath.Join(t.TempDir(), "db"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	ctx := t.Context()
	vpc := cloud.Vpc{ID: "vpc-1", AccountID: "a", CIDR: netip.MustParsePrefix("10.0.0.0/16")}
	subnet := cloud.Subnet{ID: "subnet-1", AccountID: "a", VpcID: vpc.ID, CIDR: netip.MustParsePrefix("10.0.0.0/24")}
	group := cloud.Group{ID: "sg-1", AccountID: "a", VpcID: vpc.ID, Name: "g"}
	iface := cloud.Interface{ID: "eni-1", AccountID: "a", VpcID: vpc.ID, SubnetID: subnet.ID, InstanceID: instance,
		PrivateIP: netip.MustParseAddr("10.0.0.4"), Groups: []string{group.ID}}
	address := cloud.Address{AccountID: "a", IP: netip.MustParseAddr("192.0.2.1"), InterfaceID: iface.ID}
	volume := cloud.Volume{ID: "vol-1", AccountID: "a", SizeGiB: 1,
		VolumeAttachment: cloud.VolumeAttachment{InstanceID: instance}}
	i := cloud.Instance{ID: instance, AccountID: "a", VpcID: vpc.ID, State: cloud.Running, Node: "n1", Boot: 1, CPUs: 1,
		Interfaces: []string{iface.ID}, Volumes: []cloud.Mapping{{VolumeID: volume.ID, Device: "/dev/sda"}}}

	machine := func(s *Sender, n *recorder) plan.Machine {
		t.Helper()
		*n = nil
		if err := s.follow(ctx); err != nil {
			t.Fatal(err)
		}
		if len(*n) != 1 || len((*n)[0].Machines) != 1 {
			t.Fatalf("delivered %+v, want one machine; problems: %v", *n, db.Troubles().All())
		}
		return (*n)[0].Machines[0]
	}
	warm, n := New(db, Options{}), &recorder{}
	warm.Join("n1", n, true)
	if err := warm.follow(ctx); err != nil {
		t.Fatal(err)
	}
	var previous plan.Machine
	for _, step := range []struct {
		name   string
		change func(store.Tx) error
	}{
		{"launch", func(tx store.Tx) error {
			return errors.Join(ec2.Vpcs.Put(ctx, tx, vpc), ec2.Subnets.Put(ctx, tx, subnet),
				ec2.Groups.Put(ctx, tx, group), ec2.Nodes.Put(ctx, tx, cloud.Node{Name: "n1"}),
				ec2.Instances.Put(ctx, tx, i), ec2.Interfaces.Add(ctx, tx, iface), ec2.Volumes.Put(ctx, tx, volume))
		}},
		{"instance", func(store.Tx) error { i.Boot++; return nil }},
		{"volume", func(tx store.Tx) error { volume.SizeGiB++; return ec2.Volumes.Put(ctx, tx, volume) }},
		{"interface", func(tx store.Tx) error { iface.DeviceIndex++; return ec2.Interfaces.Put(ctx, tx, iface) }},
		{"group", func(tx store.Tx) error { group.Name = "h"; return ec2.Groups.Put(ctx, tx, group) }},
		{"subnet", func(tx store.Tx) error {
			subnet.IPv6 = netip.MustParsePrefix("2001:db8::/64")
			return ec2.Subnets.Put(ctx, tx, subnet)
		}},
		{"VPC", func(tx store.Tx) error {
			vpc.CIDR = netip.MustParsePrefix("10.0.0.0/17")
			return ec2.Vpcs.Put(ctx, tx, vpc)
		}},
		{"new address", func(tx store.Tx) error { return ec2.Addresses.Put(ctx, tx, address) }},
		{"address", func(tx store.Tx) error {
			address.PrivateIP = netip.MustParseAddr("10.0.0.5")
			return ec2.Addresses.Put(ctx, tx, address)
		}},
		{"detached volume", func(tx store.Tx) error { volume.Free(); return ec2.Volumes.Put(ctx, tx, volume) }},
	} {
		err := db.Write(ctx, func(tx store.Tx) error { return errors.Join(step.change(tx), ec2.Instances.Put(ctx, tx, i)) })
		if err != nil {
			t.Fatalf("%s: %v", step.name, err)
		}
		cold, fresh := New(db, Options{}), &recorder{}
		cold.Join("n1", fresh, true)
		got, want := machine(warm, n), machine(cold, fresh)
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s: delivered %+v with %+v, want %+v with %+v", step.name, got, got.Metadata, want, want.Metadata)
		}
		if reflect.DeepEqual(want, previous) {
			t.Errorf("%s: the change does not show in the machine", step.name)
		}
		previous = want
	}
}
