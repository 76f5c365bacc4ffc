package linux_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"eucad/hyper"
	machines "eucad/hyper/sim"
	"eucad/net/dns/hosted"
	"eucad/net/fabric"
	"eucad/net/linux"
	"eucad/roles/config"
	"eucad/roles/plan"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// A region is a whole cloud: its API, store and plans are those of the product, its hosts
// those of a site, and its instances guests that have a kernel's network and nothing else.
// What EC2's API says of networks is thereby what packets do.
type region struct {
	t       testing.TB
	cloud   *sim.Cloud
	hosts   []*host
	world   *guest
	account string
	image   string
	guests  sync.Map // *guest by instance id
}

// A switchboard switches the guests of a host on and off, as their machines are.
type switchboard struct {
	hyper.Driver
	r *region
	h *host
}

func (p *switchboard) Apply(ctx context.Context, m hyper.Machine) error {
	if err := p.Driver.Apply(ctx, m); err != nil {
		return err
	}
	old, on := p.r.guests.Load(m.ID)
	switch {
	case m.Power == hyper.On && !on && len(m.NICs) > 0:
		n := m.NICs[0]
		g := powerOn(p.h.t, p.h.ns, fabric.Port{Tap: n.Tap, MAC: n.MAC, MTU: 1400})
		p.r.guests.Store(m.ID, g)
	case m.Power != hyper.On && on:
		p.r.guests.Delete(m.ID)
		old.(*guest).off()
	}
	return nil
}

// newRegion makes a cloud of n hosts in one zone, or in zones of their own. With the regime
// edge each has the public network 203.0.113.0/24, where the world is; else the heads of
// zones have it.
func newRegion(t testing.TB, n int, regime plan.Regime, zones bool, change ...func(*region, *linux.Options)) *region {
	t.Helper()
	public := netip.MustParsePrefix("203.0.113.128/25")
	r := &region{t: t, hosts: site(t, n, 0)}
	r.world = newWorld(t)

	o := sim.Options{Config: config.Default(), Zones: []string{"test-1a"}}
	if zones {
		o.Zones = []string{"test-1a", "test-1b"}
	}
	o.Config.Dir = t.TempDir()
	o.Config.Site = cloud.Site{Region: "test-1", Domain: "example.net", Endpoint: "http://ec2.example.net:8773",
		PublicRange: public, IPv6Range: rangeIPv6}
	r.cloud = sim.New(o)
	if err := r.cloud.Start(context.Background()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := r.cloud.Close(); err != nil {
			t.Error(err)
		}
	})
	var add []sim.HostOptions
	for i, h := range r.hosts {
		zone := o.Zones[min(i, len(o.Zones)-1)]
		h.Close()
		h.opt = linux.Options{Tunnel: linux.Tunnel{Addr: h.addr}, PublicRange: publicNet, Hosted: &hosted.Catalog{},
			S3: func(_ context.Context, c net.Conn, vpc string) { // as the guests' own servers answer
				from, _, _ := net.SplitHostPort(c.RemoteAddr().String())
				io.WriteString(c, from)
			}}
		if i == 0 || zones || regime == plan.Edge {
			h.joinWorld()
		}
		for _, f := range change {
			f(r, &h.opt)
		}
		h.open()
		row := sim.Node(h.name(), zone, cloud.Capacity{CPUs: 64, MemoryMiB: 1 << 16, DiskGiB: 1 << 10}, o.Config.Overcommit)
		row.Net = cloud.Net{Addr: h.addr.String() + ":8774", Tunnel: h.addr}
		add = append(add, sim.HostOptions{Node: row, Network: h.Fabric, Hosted: h.opt.Hosted,
			Guard: func(d *machines.Driver) hyper.Driver { return &switchboard{d, r, h} }})
	}
	if _, err := r.cloud.AddHosts(t.Context(), add...); err != nil {
		t.Fatal(err)
	}
	r.write(func(ctx context.Context, tx store.Tx) error {
		var err error
		for i, z := range o.Zones {
			err = errors.Join(err, ec2.Clusters.Put(ctx, tx, cloud.Cluster{Zone: z, Head: r.hosts[i].name(),
				Regime: string(regime), Net: add[i].Node.Net,
				Heads:   []cloud.Head{{Name: r.hosts[i].name(), Net: add[i].Node.Net}},
				Volumes: &cloud.VolumePool{Servers: []string{r.hosts[i].name()}}}))
		}
		return err
	})
	var err error
	if r.account, err = r.cloud.AddAccount(t.Context(), "alice"); err != nil {
		t.Fatal(err)
	}
	m, _, err := r.cloud.AddImage(t.Context(), r.account, "tiny", 1)
	if err != nil {
		t.Fatal(err)
	}
	r.image = m.ID
	return r
}

func (r *region) write(fn func(context.Context, store.Tx) error) {
	r.t.Helper()
	if err := r.cloud.Write(r.t.Context(), fn); err != nil {
		r.t.Fatal(err)
	}
}

// ec2 makes a call, "CreateVpc CidrBlock=10.0.0.0/16", and returns the first element of the
// answer that has the name, "" for none asked for.
func (r *region) ec2(element, call string, args ...any) string {
	r.t.Helper()
	words := strings.Fields(fmt.Sprintf(call, args...))
	form := url.Values{"Action": {words[0]}, "Version": {"2016-11-15"}}
	for _, w := range words[1:] {
		name, value, _ := strings.Cut(w, "=")
		form.Add(name, value)
	}
	q, err := r.cloud.Request(context.Background(), r.account, form.Encode())
	if err != nil {
		r.t.Fatal(err)
	}
	w := httptest.NewRecorder()
	r.cloud.API().ServeHTTP(w, q)
	if w.Code != 200 {
		r.t.Fatalf("%s: %d %s", strings.Join(words, " "), w.Code, w.Body)
	}
	if element == "" {
		return ""
	}
	m := regexp.MustCompile("<" + element + ">([^<]*)<").FindStringSubmatch(w.Body.String())
	if m == nil {
		r.t.Fatalf("%s: no %s in %s", strings.Join(words, " "), element, w.Body)
	}
	return m[1]
}

// launch starts an instance on the n-th host, waits until it runs, and configures its guest
// as DHCP would.
func (r *region) launch(n int, subnet, group string, more string) *guest {
	r.t.Helper()
	g := r.start(n, subnet, group, more)
	g.port.Addr = ip(r.ec2("privateIpAddress", "DescribeInstances InstanceId.1=%s", g.port.ID))
	cidr := netip.MustParsePrefix(r.ec2("cidrBlock", "DescribeSubnets SubnetId.1=%s", subnet))
	return g.static(cidr).serve(80)
}

// start is launch for a guest that has yet to configure its network.
func (r *region) start(n int, subnet, group string, more string) *guest {
	r.t.Helper()
	r.write(func(ctx context.Context, tx store.Tx) error {
		nodes, err := ec2.Nodes.All(ctx, tx)
		for _, row := range nodes {
			if row.Cordoned = row.Name != r.hosts[n].name(); err == nil {
				err = ec2.Nodes.Put(ctx, tx, row)
			}
		}
		return err
	})
	id := r.ec2("instanceId", "RunInstances ImageId=%s InstanceType=t2.nano MinCount=1 MaxCount=1 "+
		"NetworkInterface.1.DeviceIndex=0 NetworkInterface.1.SubnetId=%s NetworkInterface.1.SecurityGroupId.1=%s %s", r.image,
		subnet, group, more)
	var g *guest
	for deadline := time.Now().Add(30 * time.Second); g == nil || r.ec2("name", "DescribeInstances InstanceId.1=%s",
		id) != "running"; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			r.t.Fatalf("%s does not run", id)
		}
		if v, ok := r.guests.Load(id); ok {
			g = v.(*guest)
		}
	}
	g.port.ID = id
	return g
}

// settled waits until hosts have what the API was told last.
func (r *region) settled(g *guest, addr, want string) {
	r.t.Helper()
	var got string
	var err error
	for deadline := time.Now().Add(10 * time.Second); time.Now().Before(deadline); time.Sleep(20 * time.Millisecond) {
		if got, err = g.ask(addr); err == nil && got == want || err != nil && want == "" {
			return
		}
	}
	r.t.Errorf("%s → %s: %q, %v; want %q", g.port.Addr, addr, got, err, want)
}

// TestMatrix asks EC2's API for networks, and has guests try each way there is between them.
func TestMatrix(t *testing.T) {
	for _, tt := range []struct {
		name   string
		hosts  int
		regime plan.Regime
		zones  bool
	}{
		{"one host", 1, plan.Edge, false}, {"each host has the public network", 2, plan.Edge, false},
		{"only the head has it", 2, plan.Head, false}, {"two zones", 2, plan.Edge, true},
		{"two zones, and heads", 2, plan.Head, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := newRegion(t, tt.hosts, tt.regime, tt.zones)
			far, beside, other := tt.hosts-1, tt.hosts-1, "test-1a"
			if tt.zones { // a subnet is in one
				beside, other = 0, "test-1b"
			}
			network := func(cidr, a, b string) (vpc, one, two, group string) {
				vpc = r.ec2("vpcId", "CreateVpc CidrBlock=%s", cidr)
				one = r.ec2("subnetId", "CreateSubnet VpcId=%s CidrBlock=%s AvailabilityZone=test-1a", vpc, a)
				two = r.ec2("subnetId", "CreateSubnet VpcId=%s CidrBlock=%s AvailabilityZone=%s", vpc, b, other)
				group = r.ec2("groupId", "CreateSecurityGroup VpcId=%s GroupName=web GroupDescription=web", vpc)
				r.ec2("", "AuthorizeSecurityGroupIngress GroupId=%s IpProtocol=tcp FromPort=80 ToPort=80 CidrIp=0.0.0.0/0", group)
				return vpc, one, two, group
			}
			vpc, public, private, group := network("10.0.0.0/16", "10.0.0.0/24", "10.0.1.0/24")
			igw := r.ec2("internetGatewayId", "CreateInternetGateway")
			r.ec2("", "AttachInternetGateway VpcId=%s InternetGatewayId=%s", vpc, igw)
			out := r.ec2("routeTableId", "CreateRouteTable VpcId=%s", vpc)
			r.ec2("", "CreateRoute RouteTableId=%s DestinationCidrBlock=0.0.0.0/0 GatewayId=%s", out, igw)
			r.ec2("", "AssociateRouteTable RouteTableId=%s SubnetId=%s", out, public)
			peer, _, there, others := network("10.1.0.0/16", "10.1.0.0/24", "10.1.1.0/24")
			_, _, twin, aliens := network("10.0.0.0/16", "10.0.0.0/24", "10.0.1.0/24")

			client := r.launch(0, public, group, "NetworkInterface.1.AssociatePublicIpAddress=true")
			same := r.launch(beside, public, group, "NetworkInterface.1.AssociatePublicIpAddress=true")
			// A random address could be the one that the other VPC's guest has.
			inner := r.launch(far, private, group, "NetworkInterface.1.PrivateIpAddress=10.0.1.100")
			beyond := r.launch(far, there, others, "")
			alien := r.launch(far, twin, aliens, "NetworkInterface.1.PrivateIpAddress=10.0.1.200")
			web := func(g *guest) string { return g.port.Addr.String() + ":80" }
			me := client.port.Addr.String()
			door := func(g *guest) string {
				return r.ec2("publicIp", "DescribeInstances InstanceId.1=%s", g.port.ID)
			}

			client.reaches(web(same), me)
			client.reaches(web(inner), me)
			client.blocked(web(alien))
			client.blocked(web(beyond))
			r.settled(r.world, door(client)+":80", "203.0.113.9")
			r.settled(r.world, door(same)+":80", "203.0.113.9")
			client.reaches("203.0.113.9:80", door(client))
			same.reaches("203.0.113.9:80", door(same))
			inner.blocked("203.0.113.9:80")

			// A peering connection, once both sides lead to it.
			pcx := r.ec2("vpcPeeringConnectionId", "CreateVpcPeeringConnection VpcId=%s PeerVpcId=%s", vpc, peer)
			r.ec2("", "AcceptVpcPeeringConnection VpcPeeringConnectionId=%s", pcx)
			back := r.ec2("routeTableId", "DescribeRouteTables Filter.1.Name=vpc-id Filter.1.Value.1=%s", peer)
			r.ec2("", "CreateRoute RouteTableId=%s DestinationCidrBlock=10.1.0.0/16 VpcPeeringConnectionId=%s", out, pcx)
			client.blocked(web(beyond))
			r.ec2("", "CreateRoute RouteTableId=%s DestinationCidrBlock=10.0.0.0/16 VpcPeeringConnectionId=%s", back, pcx)
			r.settled(client, web(beyond), me)
			inner.blocked(web(beyond)) // its table does not lead there

			// A NAT gateway, for the subnet that has no public addresses.
			eip := r.ec2("allocationId", "AllocateAddress")
			nat := r.ec2("natGatewayId", "CreateNatGateway SubnetId=%s AllocationId=%s", public, eip)
			main := r.ec2("routeTableId", "CreateRouteTable VpcId=%s", vpc)
			r.ec2("", "CreateRoute RouteTableId=%s DestinationCidrBlock=0.0.0.0/0 NatGatewayId=%s", main, nat)
			r.ec2("", "AssociateRouteTable RouteTableId=%s SubnetId=%s", main, private)
			r.settled(inner, "203.0.113.9:80", r.ec2("publicIp", "DescribeAddresses AllocationId.1=%s", eip))

			// A gateway endpoint, for S3 alone.
			s3 := r.ec2("cidr", "GetManagedPrefixListEntries PrefixListId=%s", cloud.S3Addresses)
			r.ec2("", "CreateVpcEndpoint VpcId=%s ServiceName=com.amazonaws.test-1.s3 RouteTableId.1=%s", vpc, main)
			r.settled(inner, netip.MustParsePrefix(s3).Addr().String()+":80", inner.port.Addr.String())
			client.blocked(fabric.S3.String() + ":80")

			// An appliance, for a network that is behind it.
			r.ec2("", "ModifyInstanceAttribute InstanceId=%s SourceDestCheck.Value=false", same.port.ID)
			same.sh("ip addr add 192.0.2.1/32 dev lo")
			r.ec2("", "CreateRoute RouteTableId=%s DestinationCidrBlock=192.0.2.0/24 InstanceId=%s", out, same.port.ID)
			r.settled(client, "192.0.2.1:80", me)

			// What a group, a network ACL or a route does not let through does not get through.
			r.ec2("", "RevokeSecurityGroupIngress GroupId=%s IpProtocol=tcp FromPort=80 ToPort=80 CidrIp=0.0.0.0/0", group)
			r.settled(client, web(same), "")
			r.settled(r.world, door(client)+":80", "")
			r.ec2("", "AuthorizeSecurityGroupIngress GroupId=%s IpProtocol=tcp FromPort=80 ToPort=80 CidrIp=0.0.0.0/0", group)
			r.settled(client, web(same), me)
			acl := r.ec2("networkAclId", "DescribeNetworkAcls Filter.1.Name=vpc-id Filter.1.Value.1=%s", vpc)
			r.ec2("", "CreateNetworkAclEntry NetworkAclId=%s RuleNumber=50 Protocol=6 RuleAction=deny Egress=false "+
				"CidrBlock=10.0.1.0/24 PortRange.From=1024 PortRange.To=65535", acl)
			r.settled(client, web(inner), "") // its answers come to such a port
			client.reaches(web(same), me)     // within a subnet no ACL judges
			r.ec2("", "DeleteNetworkAclEntry NetworkAclId=%s RuleNumber=50 Egress=false", acl)
			r.settled(client, web(inner), me)
			r.ec2("", "DeleteRoute RouteTableId=%s DestinationCidrBlock=10.1.0.0/16", out)
			r.settled(client, web(beyond), "")
			r.ec2("", "DeleteRoute RouteTableId=%s DestinationCidrBlock=0.0.0.0/0", out)
			r.settled(client, "203.0.113.9:80", "")
			client.reaches(web(same), me)
		})
	}
}

// TestMatrixIPv6 is TestMatrix for IPv6.
func TestMatrixIPv6(t *testing.T) {
	for _, tt := range []struct {
		name   string
		hosts  int
		regime plan.Regime
		zones  bool
	}{
		{"each host has the public network", 2, plan.Edge, false}, {"only the head has it", 2, plan.Head, false},
		{"two zones", 2, plan.Edge, true}, {"two zones, and heads", 2, plan.Head, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := newRegion(t, tt.hosts, tt.regime, tt.zones)
			other := "test-1a"
			if tt.zones {
				other = "test-1b"
			}
			const allow = "SecurityGroupIngress GroupId=%s IpPermissions.1.IpProtocol=tcp IpPermissions.1.FromPort=80 " +
				"IpPermissions.1.ToPort=80 IpPermissions.1.Ipv6Ranges.1.CidrIpv6=::/0"
			network := func(second int) (vpc, cidr, table, group string, subnets [2]string) {
				vpc = r.ec2("vpcId", "CreateVpc CidrBlock=10.%d.0.0/16 AmazonProvidedIpv6CidrBlock=true", second)
				cidr = r.ec2("ipv6CidrBlock", "DescribeVpcs VpcId.1=%s", vpc)
				for i, zone := range []string{"test-1a", other} {
					part := netip.MustParsePrefix(cidr).Addr().As16()
					part[7] += byte(i)
					subnets[i] = r.ec2("subnetId", "CreateSubnet VpcId=%s CidrBlock=10.%d.%d.0/24 Ipv6CidrBlock=%s/64 "+
						"AvailabilityZone=%s", vpc, second, i, netip.AddrFrom16(part), zone)
				}
				table = r.ec2("routeTableId", "DescribeRouteTables Filter.1.Name=vpc-id Filter.1.Value.1=%s", vpc)
				group = r.ec2("groupId", "CreateSecurityGroup VpcId=%s GroupName=web GroupDescription=web", vpc)
				r.ec2("", "Authorize"+allow, group)
				return vpc, cidr, table, group, subnets
			}
			vpc, cidr, table, group, subnets := network(0)
			peer, peerCIDR, back, others, theirs := network(1)
			var gs [3]*guest // two, and one in the other VPC
			var at [3]string
			for i, in := range []struct{ subnet, group string }{{subnets[0], group}, {subnets[1], group}, {theirs[1], others}} {
				gs[i] = r.launch(min(i, 1), in.subnet, in.group, "NetworkInterface.1.Ipv6AddressCount=1")
				at[i] = r.ec2("ipv6Address", "DescribeInstances InstanceId.1=%s", gs[i].port.ID)
				gs[i].ownIPv6(at[i]).serveIPv6(80)
			}
			const world = "[2001:db8::9]:80"
			r.world.serveIPv6(80)
			web := func(i int) string { return "[" + at[i] + "]:80" }
			r.settled(gs[0], web(1), at[0])
			r.settled(gs[1], web(0), at[1])
			gs[0].blocked(world) // it leads nowhere
			gs[0].blocked(web(2))
			r.world.blocked(web(1))

			pcx := r.ec2("vpcPeeringConnectionId", "CreateVpcPeeringConnection VpcId=%s PeerVpcId=%s", vpc, peer)
			r.ec2("", "AcceptVpcPeeringConnection VpcPeeringConnectionId=%s", pcx)
			r.ec2("", "CreateRoute RouteTableId=%s DestinationIpv6CidrBlock=%s VpcPeeringConnectionId=%s", table, peerCIDR, pcx)
			r.ec2("", "CreateRoute RouteTableId=%s DestinationIpv6CidrBlock=%s VpcPeeringConnectionId=%s", back, cidr, pcx)
			r.settled(gs[0], web(2), at[0])
			r.settled(gs[2], web(1), at[2])
			r.ec2("", "DeleteRoute RouteTableId=%s DestinationIpv6CidrBlock=%s", back, cidr)
			r.settled(gs[0], web(2), "")

			only := r.ec2("egressOnlyInternetGatewayId", "CreateEgressOnlyInternetGateway VpcId=%s", vpc)
			r.ec2("", "CreateRoute RouteTableId=%s DestinationIpv6CidrBlock=::/0 EgressOnlyInternetGatewayId=%s", table, only)
			for i, g := range gs[:2] {
				r.settled(g, world, at[i])
				r.world.blocked(web(i))
			}
			igw := r.ec2("internetGatewayId", "CreateInternetGateway")
			r.ec2("", "AttachInternetGateway VpcId=%s InternetGatewayId=%s", vpc, igw)
			r.ec2("", "ReplaceRoute RouteTableId=%s DestinationIpv6CidrBlock=::/0 GatewayId=%s", table, igw)
			for i := range gs[:2] {
				r.settled(r.world, web(i), "2001:db8::9")
			}
			r.ec2("", "Revoke"+allow, group)
			r.settled(r.world, web(1), "")
			r.settled(gs[0], web(1), "")
		})
	}
}
