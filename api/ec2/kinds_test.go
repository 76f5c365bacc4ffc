package ec2_test

import (
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"eucad/scripts/tier"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// kinds are what accounts may have thousands of, but instances, which have benchmarks
// of their own: the action that describes them, how it takes ids and the filter that does
// (Selection), and one that all of fill's rows match.
var kinds = []struct{ action, ids, filter, all string }{
	{"DescribeAddresses", "AllocationId", "allocation-id", "domain=vpc"},
	{"DescribeDhcpOptions", "DhcpOptionsId", "dhcp-options-id", "key=domain-name"},
	{"DescribeEgressOnlyInternetGateways", "EgressOnlyInternetGatewayId", "", "tag-key=Name"},
	{"DescribeImages", "ImageId", "image-id", "state=available"},
	{"DescribeInternetGateways", "InternetGatewayId", "internet-gateway-id", "attachment.state=available"},
	{"DescribeKeyPairs", "KeyPairId", "key-pair-id", "tag-key=Name"},
	{"DescribeLaunchTemplates", "LaunchTemplateId", "", "tag-key=Name"},
	{"DescribeManagedPrefixLists", "PrefixListId", "prefix-list-id", "prefix-list-name=l*"},
	{"DescribeNatGateways", "NatGatewayId", "nat-gateway-id", "state=available"},
	{"DescribeNetworkAcls", "NetworkAclId", "network-acl-id", "default=true"},
	{"DescribeNetworkInterfaces", "NetworkInterfaceId", "network-interface-id", "status=in-use"},
	{"DescribePlacementGroups", "GroupId", "", "state=available"},
	{"DescribeRouteTables", "RouteTableId", "route-table-id", "association.main=true"},
	{"DescribeSecurityGroupRules", "SecurityGroupRuleId", "security-group-rule-id", "tag-key=Name"},
	{"DescribeSecurityGroups", "GroupId", "group-id", "group-name=default"},
	{"DescribeSnapshots", "SnapshotId", "snapshot-id", "status=completed"},
	{"DescribeSubnets", "SubnetId", "subnet-id", "state=available"},
	{"DescribeTags", "", "resource-id", "key=Name"},
	{"DescribeVolumes", "VolumeId", "volume-id", "status=available"},
	{"DescribeVpcPeeringConnections", "VpcPeeringConnectionId", "vpc-peering-connection-id", "status-code=active"},
	{"DescribeVpcs", "VpcId", "vpc-id", "state=available"},
}

// fill gives alice n of each of kinds, with a tag each, and returns one id of each by action.
// Of what VPCs have, ten of each are in one VPC.
func (c *site) fill(n int) map[string]string {
	ids := map[string]string{}
	account, now := c.account["alice"], time.Now().UTC()
	put := func(tx store.Tx, action, id string, err error) {
		if err == nil {
			err = store.Tx.PutTag(tx, c.ctx(), account, cloud.Tag{ResourceID: id, Key: "Name", Value: "one of many"})
		}
		if err != nil {
			c.t.Fatal(action, err)
		}
		ids[action] = id
	}
	addr := func(from string, i int) netip.Addr {
		a := netip.MustParseAddr(from).As4()
		return netip.AddrFrom4([4]byte{a[0], a[1], a[2] + byte(i>>8), byte(i)})
	}
	var home, last cloud.Network
	c.write(func(tx store.Tx) error {
		for i := range n {
			ctx, name := c.ctx(), fmt.Sprintf("l%06d", i)
			net := cloud.NewNetwork(account, netip.MustParsePrefix("10.0.0.0/16"))
			v := &net.Vpc
			if i%10 == 0 {
				home, last = net, home
			}
			sub := cloud.Subnet{ID: cloud.NewID("subnet"), AccountID: account, VpcID: home.Vpc.ID, Zone: "test-1a",
				CIDR: netip.MustParsePrefix("10.0.0.0/24"), RouteTableID: net.Routes.ID,
				RouteAssociationID: cloud.NewID("rtbassoc")}
			net.AddSubnet(sub)
			d := cloud.DhcpOptions{ID: cloud.NewID("dopt"), AccountID: account,
				Options: []cloud.DhcpOption{{Key: "domain-name", Values: []string{name}}}}
			v.DhcpOptionsID = d.ID
			put(tx, "DescribeDhcpOptions", d.ID, ec2.DhcpOptions.Put(ctx, tx, d))
			put(tx, "DescribeVpcs", v.ID, ec2.Vpcs.Put(ctx, tx, *v))
			put(tx, "DescribeSubnets", sub.ID, ec2.Subnets.Put(ctx, tx, net.Subnets[0]))
			put(tx, "DescribeNetworkAcls", net.Acl.ID, ec2.Acls.Put(ctx, tx, net.Acl))
			put(tx, "DescribeSecurityGroups", net.Group.ID, ec2.Groups.Put(ctx, tx, net.Group))
			put(tx, "DescribeSecurityGroupRules", net.Group.Rules[0].ID, nil)
			net.Routes.VpcID = home.Vpc.ID
			g := cloud.Gateway{ID: cloud.NewID("igw"), AccountID: account, VpcID: v.ID}
			put(tx, "DescribeInternetGateways", g.ID, ec2.Gateways.Put(ctx, tx, g))
			e := cloud.EgressGateway{ID: cloud.NewID("eigw"), AccountID: account, VpcID: v.ID}
			put(tx, "DescribeEgressOnlyInternetGateways", e.ID, ec2.EgressGateways.Put(ctx, tx, e))
			net.Routes.Routes = append(net.Routes.Routes, cloud.Route{Dest: cloud.AnyIPv4, Target: g.ID, Origin: "CreateRoute"})
			put(tx, "DescribeRouteTables", net.Routes.ID, ec2.RouteTables.Put(ctx, tx, net.Routes))
			nat := cloud.NatGateway{ID: cloud.NewID("nat"), AccountID: account, VpcID: home.Vpc.ID,
				SubnetID: sub.ID, Zone: sub.Zone, InterfaceID: cloud.NewID("eni"), Created: now}
			put(tx, "DescribeNatGateways", nat.ID, ec2.NatGateways.Put(ctx, tx, nat))
			nic := cloud.Interface{ID: nat.InterfaceID, AccountID: account, VpcID: home.Vpc.ID, SubnetID: sub.ID, Zone: sub.Zone,
				MAC: "02:00:00:00:00:01", PrivateIP: netip.MustParseAddr("10.0.0.10"),
				Groups: []string{home.Group.ID}, Manager: nat.ID}
			put(tx, "DescribeNetworkInterfaces", nic.ID, ec2.Interfaces.Put(ctx, tx, nic))
			a := cloud.Address{ID: cloud.NewID("eipalloc"), AccountID: account, IP: addr("10.9.0.0", i), InterfaceID: nic.ID,
				PrivateIP: nic.PrivateIP, AssociationID: cloud.NewID("eipassoc")}
			put(tx, "DescribeAddresses", a.ID, ec2.Addresses.Put(ctx, tx, a))
			if last.Vpc.ID != "" {
				p := cloud.Peering{ID: cloud.NewID("pcx"), State: cloud.PeeringActive, Since: now,
					Requester: cloud.PeeringSide{AccountID: account, VpcID: last.Vpc.ID},
					Accepter:  cloud.PeeringSide{AccountID: account, VpcID: home.Vpc.ID}}
				put(tx, "DescribeVpcPeeringConnections", p.ID, ec2.Peerings.Put(ctx, tx, p))
			}
			l := cloud.PrefixList{ID: cloud.NewID("pl"), AccountID: account, Name: name, MaxEntries: 1, State: "create-complete",
				Version: 1}
			put(tx, "DescribeManagedPrefixLists", l.ID, ec2.PrefixLists.Put(ctx, tx, l))
			k := cloud.KeyPair{ID: cloud.NewID("key"), AccountID: account, Name: name, Type: "ed25519", Created: now}
			put(tx, "DescribeKeyPairs", k.ID, ec2.KeyPairs.Put(ctx, tx, k))
			t := cloud.Template{ID: cloud.NewID("lt"), AccountID: account, Name: name, Created: now, Default: 1, Latest: 1}
			put(tx, "DescribeLaunchTemplates", t.ID, ec2.Templates.Put(ctx, tx, t))
			pg := cloud.PlacementGroup{ID: cloud.NewID("pg"), AccountID: account, Name: name, Strategy: "cluster"}
			put(tx, "DescribePlacementGroups", pg.ID, ec2.PlacementGroups.Put(ctx, tx, pg))
			s := cloud.Snapshot{ID: cloud.NewID("snap"), AccountID: account, State: "completed", SizeGiB: 1, Created: now}
			put(tx, "DescribeSnapshots", s.ID, ec2.Snapshots.Put(ctx, tx, s))
			m := cloud.Image{ID: cloud.NewID("ami"), AccountID: account, Name: name, Type: "machine", Arch: "x86_64",
				State: "available", RootDevice: "/dev/sda1", Created: now}
			put(tx, "DescribeImages", m.ID, ec2.Images.Put(ctx, tx, m))
			vol := cloud.Volume{ID: cloud.NewID("vol"), AccountID: account, State: "available", SizeGiB: 1, Type: "gp3",
				Zone: sub.Zone, Pool: cloud.PoolNetwork, Created: now}
			put(tx, "DescribeVolumes", vol.ID, ec2.Volumes.Put(ctx, tx, vol))
			ids["DescribeTags"] = v.ID
		}
		return nil
	})
	return ids
}

// BenchmarkDescribeKinds describes one row of a kind by its id, and by a filter, in turns among
// few and among many; and a page of 1,000 that a filter picks.
func BenchmarkDescribeKinds(b *testing.B) {
	const few = 100
	many := 1100 // as scripts/bench says; the others only see that it works
	if tier.Full() {
		many = 10_000
	}
	small, large := newSite(b), newSite(b)
	small.alone()
	large.alone()
	ids := [2]map[string]string{small.fill(few), large.fill(many)}
	for _, k := range kinds {
		b.Run(strings.TrimPrefix(k.action, "Describe"), func(b *testing.B) {
			ask := func(c *site, form string) time.Duration {
				c.call("alice", "Action="+k.action+form) // who comes first finds the caches cold
				start := time.Now()
				code, body := c.call("alice", "Action="+k.action+form)
				took := time.Since(start)
				if code != http.StatusOK || !strings.Contains(body, "<item>") {
					b.Fatalf("%s%s: %d %.2000s", k.action, form, code, body)
				}
				return took
			}
			key, value, _ := strings.Cut(k.all, "=")
			page := "&Filter.1.Name=" + key + "&Filter.1.Value.1=" + value
			if !slices.Contains([]string{"DescribeAddresses", "DescribeKeyPairs", "DescribePlacementGroups"}, k.action) {
				page += "&MaxResults=1000" // else it has no pages
			}
			var byID, byFilter [2][]time.Duration
			var pages []time.Duration
			for b.Loop() {
				for i, c := range []*site{small, large} {
					id := ids[i][k.action]
					if k.ids != "" {
						byID[i] = append(byID[i], ask(c, "&"+k.ids+".1="+id))
					}
					if k.filter != "" {
						byFilter[i] = append(byFilter[i], ask(c, "&Filter.1.Name="+k.filter+"&Filter.1.Value.1="+id))
					}
				}
				start := cpuTime() // other work on the machine changes that less
				ask(large, page)
				pages = append(pages, (cpuTime()-start)/2)
			}
			middle := func(all []time.Duration) float64 {
				slices.Sort(all)
				return float64(all[len(all)/2])
			}
			if k.ids != "" {
				b.ReportMetric(middle(byID[1])/middle(byID[0]), "x-by-id")
			}
			if k.filter != "" {
				b.ReportMetric(middle(byFilter[1])/middle(byFilter[0]), "x-by-filter")
			}
			b.ReportMetric(middle(pages)/1e6, "cpu-ms/page")
		})
	}
}
