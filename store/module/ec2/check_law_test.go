package ec2

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"testing"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/storetest/moduletest"
)

// Each law is broken by a change of the store, and found.
func TestLaws(t *testing.T) {
	moduletest.SQLiteOnly(t, "the checks run on a copy in SQLite")
	t.Parallel()
	file := tempFile(t)
	db, ctx := openFile(t, file), t.Context()
	n := cloud.NewDefaultNetwork("a", []string{"z1", "z2"})
	other := cloud.NewNetwork("a", netip.MustParsePrefix("10.0.0.0/16"))
	if err := db.Write(ctx, func(tx store.Tx) error { return lawful(ctx, tx, &n, &other) }); err != nil {
		t.Fatal(err)
	}
	if wrong := check(t, file); len(wrong) > 0 {
		t.Fatalf("wrong with a store that is sound: %v", wrong)
	}
	broken := map[law]bool{}
	set := func(table, path, value string) string {
		return `UPDATE ` + table + ` SET body = json_set(body, '$.` + path + `', ` + value + `)`
	}
	for _, tt := range []struct{ script, want string }{
		{`DELETE FROM route_table WHERE body ->> '$.Main'`, "has 0 main route tables"},
		{set("acl", "Default", "json('false')"), "has 0 default network ACLs"},
		{`UPDATE security_group SET name = 'x' WHERE name = 'default'`, "has no default security group"},
		{`INSERT INTO gateway SELECT 'igw-2', account_id, vpc_id, body FROM gateway`, "several internet gateways"},
		{`INSERT INTO egress_gateway SELECT 'eigw-2', account_id, vpc_id, body FROM egress_gateway`,
			"several egress-only internet gateways"},
		{`INSERT INTO site_association VALUES ('lgw-vpc-assoc-1', 'a', 'vpc-1', '{}')`, "lgw-vpc-assoc-1 has no grant"},
		{`INSERT INTO site_network VALUES ('lgw-1', '', '{"Name": "lab", "Ranges": ["10.0.0.0/8"]}');
			INSERT INTO site_grant VALUES ('grant-1', 'a', '', '{"VpcID": "` + other.Vpc.ID + `"}')`,
			"overlaps 10.0.0.0/8 of the site network lab"},
		{`UPDATE vpc SET is_default = 1`, "several default VPCs"},
		{`DELETE FROM dhcp_options`, "uses the DHCP options"},
		{`DELETE FROM route_table WHERE id = 'rtb-1'`, "uses the route table rtb-1, which is not in its VPC"},
		{set("acl", "Associations", "json('null')"), "is not associated with exactly its own network ACL"},
		{`DELETE FROM subnet WHERE zone = 'z2'`, "which is not in its VPC"},
		{`DELETE FROM prefix_list`, "the route table rtb-1 references the prefix list pl-1"},
		{`DELETE FROM prefix_list`, "the security group sg-1 references the prefix list pl-1"},
		{`DELETE FROM security_group WHERE id = 'sg-2'`, "the security group sg-1 references the group sg-2"},
		{set("interface", "Zone", "'z9'"), "differs from its subnet in VPC, zone or account"},
		{`UPDATE security_group SET vpc_id = '` + other.Vpc.ID + `' WHERE id = 'sg-1'`,
			"is in the group sg-1 of another VPC"},
		{`DELETE FROM private_address`, "has the address 172.31.0.9, which is not recorded as allocated"},
		{set("interface", "Secondary", "json('[]')"), "is allocated to the interface"},
		{set("instance", "Interfaces", "json('[]')"), "does not list the interface eni-1"},
		{`UPDATE interface SET instance_id = ''`, "lists the interface eni-1, which is not attached to it"},
		{set("address", "PrivateIP", "'172.31.0.99'"), "maps to an address that is not on the interface eni-1"},
		{`INSERT INTO address SELECT 'eipalloc-3', account_id, '192.0.2.3', 'eipassoc-3', interface_id, instance_id, body, elastic
			FROM address LIMIT 1`, "several public addresses map to"},
		{`UPDATE address SET association_id = ''`, "an incomplete association"},
		{`DELETE FROM interface WHERE id <> 'eni-1'`, "has no interface"},
		{`DELETE FROM nat_gateway`, "which does not exist"},
		{`INSERT INTO vpc_endpoint VALUES ('vpce-9', 'a', '` + n.Vpc.ID + `', '{"Interfaces": ["eni-9"]}')`,
			"the VPC endpoint vpce-9 is missing its interface eni-9"},
		{`DELETE FROM launch_template_version`, "the launch template lt-1 has no default version"},
		{`DELETE FROM launch_template`, "a version belongs to the launch template lt-1"},
		{`UPDATE instance SET placement_group = 'pg-1'`, "is in the placement group pg-1"},
		{set("instance", "Hibernation.Image.VolumeID", "'vol-1'"), "the memory image of the instance i-1 has no volume"},
		{`INSERT INTO volume (id, account_id, instance_id, node, size_gib, hash, type, body)
			VALUES ('vol-1', 'a', 'i-1', '', 1, '', 'hibernation', '{"State": "in-use"}')`, "vol-1 belongs to no instance"},

		{set("vpc", "More", `json('[{"AssociationID": "x", "CIDR": "10.0.0.0/8"}]')`) + ` WHERE NOT is_default`,
			"overlapping CIDR blocks 10.0.0.0/8 and 10.0.0.0/16"},
		{set("vpc", "More", `json('[{"AssociationID": "x", "CIDR": "10.9.0.0/16"}]')`),
			"no route to its VPC's CIDR block 10.9.0.0/16"},
		{set("subnet", "CIDR", "'10.9.0.0/24'"), "has 10.9.0.0/24, which is outside its VPC"},
		{set("subnet", "CIDR", "'172.31.0.0/24'"), "subnets of the VPC " + n.Vpc.ID +
			" have the overlapping CIDR blocks 172.31.0.0/24 and 172.31.0.0/24"},
		{set("interface", "PrivateIP", "'172.31.0.1'"), "the interface eni-1 has 172.31.0.1"},
		{set("vpc", "CIDR", "'10.0.0.0/16'"),
			"the peering pcx-1 joins the overlapping CIDR blocks 10.0.0.0/16 and 10.0.0.0/16"},
	} {
		undo := errors.New("undo")
		err := db.Write(ctx, func(tx store.Tx) error {
			if err := runScript(ctx, tx, tt.script); err != nil {
				return err
			}
			found, err := checkLaws(ctx, tx.Rx)
			if !strings.Contains(strings.Join(found, "\n"), tt.want) {
				t.Errorf("%s: found is %q, want %q", tt.script, found, tt.want)
			}
			for _, l := range laws {
				texts, more := tx.Column(ctx, string(l))
				broken[l], err = broken[l] || len(texts) > 0, errors.Join(err, more)
			}
			return errors.Join(err, undo)
		})
		if !errors.Is(err, undo) {
			t.Fatal(err)
		}
	}
	for _, l := range laws {
		if !broken[l] {
			t.Errorf("nothing here breaks the law %s", l)
		}
	}
}

// lawful fills a store with things that the laws are about.
func lawful(ctx context.Context, tx store.Tx, n, other *cloud.Network) error {
	err := errors.Join(
		store.Accounts.Put(ctx, tx, cloud.Account{ID: "a", Name: "alice", Limits: cloud.Limits{Unlimited: true}}),
		AddNetwork(ctx, tx, n), AddNetwork(ctx, tx, other), Nodes.Put(ctx, tx, cloud.Node{Name: "n"}))
	if err != nil {
		return err
	}
	v, s := n.Vpc, n.Subnets[0]
	list := cloud.PrefixList{ID: "pl-1", AccountID: "a", MaxEntries: 1}
	t := cloud.NewRouteTable(v)
	t.ID = "rtb-1"
	t.Routes = append(t.Routes, cloud.Route{List: list.Peer(), Target: n.Gateway.ID, Origin: "CreateRoute"})
	eni := cloud.Interface{ID: "eni-1", AccountID: "a", VpcID: v.ID, SubnetID: s.ID, Zone: s.Zone, InstanceID: "i-1",
		PrivateIP: netip.MustParseAddr("172.31.0.8"), Secondary: []netip.Addr{netip.MustParseAddr("172.31.0.9")},
		Groups: []string{"sg-1"}}
	eip := cloud.Address{ID: "eipalloc-1", AccountID: "a", IP: netip.MustParseAddr("192.0.2.1")}
	template := cloud.Template{ID: "lt-1", AccountID: "a", Name: "t", Default: 1}
	err = errors.Join(PrefixLists.Put(ctx, tx, list), RouteTables.Put(ctx, tx, t), SetRouteTable(ctx, tx, &s, t),
		EgressGateways.Put(ctx, tx, cloud.EgressGateway{ID: "eigw-1", AccountID: "a", VpcID: v.ID}),
		Groups.Put(ctx, tx, cloud.Group{ID: "sg-2", AccountID: "a", Name: "two", VpcID: v.ID}),
		Groups.Put(ctx, tx, cloud.Group{ID: "sg-1", AccountID: "a", Name: "one", VpcID: v.ID,
			Rules: []cloud.Rule{{ID: "sgr-1", GroupID: "sg-2"}, {ID: "sgr-2", List: list.Peer()}}}),
		Instances.Put(ctx, tx, cloud.Instance{ID: "i-1", AccountID: "a", State: cloud.Running, VpcID: v.ID, SubnetID: s.ID,
			Node: "n", Interfaces: []string{eni.ID}}),
		Interfaces.Add(ctx, tx, eni), Associate(ctx, tx, &eip, &eni, eni.PrivateIP, true, netip.Prefix{}),
		Peerings.Put(ctx, tx, cloud.Peering{ID: "pcx-1", State: cloud.PeeringActive,
			Requester: cloud.PeeringSide{AccountID: "a", VpcID: v.ID},
			Accepter:  cloud.PeeringSide{AccountID: "a", VpcID: other.Vpc.ID}}),
		AddTemplateVersion(ctx, tx, &template, &cloud.TemplateVersion{}))
	if err != nil {
		return err
	}
	nat := cloud.Address{ID: "eipalloc-2", AccountID: "a", IP: netip.MustParseAddr("192.0.2.2")}
	_, err = AddNatGateway(ctx, tx, s, netip.Addr{}, &nat, netip.Prefix{})
	return err
}
