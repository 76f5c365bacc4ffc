package linux_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"eucad/net/fabric"
	"eucad/net/linux"
	"eucad/roles/plan"
	"eucad/scripts/tier"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// labServer is also the router to 10.200.0.1, which is within labSite's ranges, and to 10.201.0.1, which is not.
const labServer = "192.168.40.9"

var labSite = fabric.Site{ID: "lgw-0123456789abcdef0", Name: "lab", Interface: "lab0", Router: ip(labServer),
	Address: netip.MustParsePrefix("192.168.40.2/24"),
	Ranges:  []netip.Prefix{netip.MustParsePrefix("192.168.40.0/24"), netip.MustParsePrefix("10.200.0.0/16")}}

// newLabSite connects the hosts to labSite, and returns its server.
func newLabSite(t *testing.T, hosts ...*host) *guest {
	t.Helper()
	run(t, "ip netns add lab")
	t.Cleanup(func() { run(t, "ip netns del lab") })
	lab := &guest{t: t, ns: mustNS(t, "lab"), port: fabric.Port{Addr: ip(labServer)}}
	lab.sh(`set -e; ip link set lo up; ip link add name eth0 address 02:00:00:00:40:09 up type bridge
		ip addr add %s/24 dev eth0; ip addr add 10.200.0.1/32 dev lo; ip addr add 10.201.0.1/32 dev lo
		sysctl -qw net.ipv4.conf.all.arp_announce=2; ip route add default via 192.168.40.2`, labServer)
	for _, h := range hosts {
		h.joinLab()
	}
	return lab.serve(81)
}

func (h *host) joinLab() {
	h.t.Helper()
	h.sh(fmt.Sprintf(`set -e; ip link add name lab0 type veth peer name port%d netns lab
		ip -n lab link set port%[1]d master eth0 up; ip link set lab0 up`, h.number))
}

// toLab gives the router of the host h a default route to labSite, whose gateway is on another host or the same.
func toLab(r fabric.Router, h, gateway *host) fabric.Router {
	r.Subnets = slices.Clone(r.Subnets)
	r.Subnets[0].Table, r.Ways = "rtb-1", []fabric.Way{{Number: 7, Host: gateway.addr}}
	r.Tables = []fabric.Table{{ID: "rtb-1", Routes: []fabric.Route{{Dest: r.CIDRs[0]}, {Dest: everybody()[0], Way: 7}}}}
	if h == gateway {
		r.Ways[0] = fabric.Way{Number: 7, Site: labSite.ID}
		r.Sites = []fabric.SiteLink{{Site: labSite.ID, CIDRs: r.CIDRs[:1]}}
	}
	return r
}

func (h *host) configure(c fabric.Config) {
	h.t.Helper()
	if err := h.Apply(h.t.Context(), copyOf(h.t, c)); err != nil {
		h.t.Fatal(err)
	}
}

// datagramArrives sends from one of the guest's addresses, and reports whether the receiver gets it. Unlike a
// connection, that does not depend on the way back.
func (g *guest) datagramArrives(source, dest string, receiver *guest, wait time.Duration) bool {
	g.t.Helper()
	var in, out net.PacketConn
	err := errors.Join(
		receiver.ns.Do(func() (err error) { in, err = net.ListenPacket("udp4", dest+":0"); return err }),
		g.ns.Do(func() (err error) { out, err = net.ListenPacket("udp4", source+":0"); return err }))
	if err != nil {
		g.t.Fatal(err)
	}
	defer in.Close()
	defer out.Close()
	if _, err := out.WriteTo([]byte("hello"), in.LocalAddr()); err != nil {
		g.t.Fatal(err)
	}
	in.SetReadDeadline(time.Now().Add(wait))
	_, _, err = in.ReadFrom(make([]byte, 5))
	return err == nil
}

// echoes checks that an open connection to an echo still works.
func echoes(c net.Conn, wait time.Duration) error {
	c.SetDeadline(time.Now().Add(wait))
	_, err1 := c.Write([]byte("hello"))
	_, err2 := io.ReadFull(c, make([]byte, 5))
	return errors.Join(err1, err2)
}

// TestSiteNetwork goes through the API, with a guest on each host. In two zones, the last is two tunnels away.
func TestSiteNetwork(t *testing.T) {
	for _, tt := range []struct {
		hosts  int
		regime plan.Regime
	}{{1, plan.Edge}, {2, plan.Head}, {3, plan.Edge}, {3, plan.Head}} {
		t.Run(fmt.Sprint(tt.hosts, " hosts, ", tt.regime), func(t *testing.T) {
			r := newRegion(t, tt.hosts, tt.regime, tt.hosts == 3)
			lab := newLabSite(t, r.hosts[0])
			vpc := r.ec2("vpcId", "CreateVpc CidrBlock=10.0.0.0/16")
			group := r.ec2("groupId", "CreateSecurityGroup VpcId=%s GroupName=web GroupDescription=web", vpc)
			r.ec2("", "AuthorizeSecurityGroupIngress GroupId=%s IpProtocol=tcp FromPort=80 ToPort=80 CidrIp=%s/32", group,
				labServer)
			r.write(func(ctx context.Context, tx store.Tx) error {
				s := labSite
				v, _, err := ec2.Vpcs.Find(ctx, tx, vpc)
				return errors.Join(err, ec2.PutSiteNetwork(ctx, tx, cloud.SiteNetwork{ID: s.ID, Name: s.Name, Zone: "test-1a",
					Interface: s.Interface, Address: s.Address, Router: s.Router, Ranges: s.Ranges}), ec2.GrantSite(ctx, tx, s.ID, v))
			})
			r.ec2("", "CreateLocalGatewayRouteTableVpcAssociation VpcId=%s LocalGatewayRouteTableId=%s", vpc,
				r.ec2("localGatewayRouteTableId", "DescribeLocalGatewayRouteTables"))
			inVpc := " Filter.1.Name=vpc-id Filter.1.Value.1=" + vpc
			r.ec2("", "CreateRoute RouteTableId=%s DestinationCidrBlock=0.0.0.0/0 LocalGatewayId=%s",
				r.ec2("routeTableId", "DescribeRouteTables%s", inVpc), labSite.ID)

			var guests []*guest
			for n := range slices.Backward(r.hosts) { // so that the gateway has no guest at first
				zone := "test-1a"
				if tt.hosts == 3 && n > 0 {
					zone = "test-1b"
				}
				subnet := r.ec2("subnetId", "CreateSubnet VpcId=%s CidrBlock=10.0.%d.0/24 AvailabilityZone=%s", vpc, n, zone)
				g := r.launch(n, subnet, group, "")
				me := g.port.Addr.String()
				r.settled(g, labServer+":81", me)
				g.reaches("10.200.0.1:81", me)
				lab.reaches(me+":80", labServer)
				guests = append(guests, g)
			}
			g := guests[0].serve(81)
			me := g.port.Addr.String()
			lab.blocked(me + ":81")

			acl := r.ec2("networkAclId", "DescribeNetworkAcls%s", inVpc)
			r.ec2("", "CreateNetworkAclEntry NetworkAclId=%s RuleNumber=50 Protocol=-1 RuleAction=deny Egress=false "+
				"CidrBlock=%s/32", acl, labServer)
			r.settled(lab, me+":80", "")
			g.reaches("10.200.0.1:81", me)

			r.write(func(ctx context.Context, tx store.Tx) error {
				grant, _, err := ec2.SiteGrant(ctx, tx.Rx, vpc, labSite.ID)
				return errors.Join(err, ec2.RevokeSite(ctx, tx, grant))
			})
			r.settled(g, "10.200.0.1:81", "")
		})
	}
}

// TestSiteFilters has two VPCs on one gateway, whose security groups allow UDP and ICMP from anywhere.
func TestSiteFilters(t *testing.T) {
	hosts := site(t, 2, 0)
	head, lab := hosts[0], newLabSite(t, hosts...)
	var own [2]*guest // the hosts themselves
	for i, h := range hosts {
		h.sh(fmt.Sprintf("ip addr add 192.168.40.1%d/24 dev lab0", h.number))
		own[i] = &guest{t: t, ns: h.ns}
	}
	head.sh(`nft 'add table inet strict; add chain inet strict forward { type filter hook forward priority 0; }
		add rule inet strict forward drop'`)
	p, q := full(10), other(20)
	p.AnySource, p.Counted = true, true
	first, second := vpc("vpc-1", p), vpc("vpc-2", q)
	first.CIDRs = append(first.CIDRs, netip.MustParsePrefix("10.1.0.0/16")) // without a grant
	second.VNI, second.CIDRs = 2, []netip.Prefix{netip.MustParsePrefix("10.2.0.0/16")}
	second.Subnets = []fabric.Subnet{{ID: q.Subnet, Prefix: netip.MustParsePrefix("10.2.0.0/24")}}
	c := fabric.Config{Sites: []fabric.Site{labSite}, OtherHostAddrs: []netip.Addr{ip("192.168.40.12")},
		PublicRanges: []netip.Prefix{netip.MustParsePrefix("192.168.40.128/25")}}
	for _, r := range []fabric.Router{first, second} {
		for _, protocol := range []int{1, 17} {
			r.Groups[0].Ingress = append(r.Groups[0].Ingress,
				fabric.Rule{Protocol: protocol, From: -1, To: -1, Prefixes: everybody()})
		}
		c.Routers = append(c.Routers, toLab(r, head, head))
	}
	c.Routers[1].Groups[0].Egress[0].Prefixes = labSite.Ranges[:1]
	head.configure(c)
	a, b := head.boot(p), head.boot(q)
	a.sh("for a in 10.2.0.21 10.1.0.5 192.168.40.77; do ip addr add $a/32 dev lo; done")
	lab.sh("for a in 10.0.0.99 192.168.40.130; do ip addr add $a/32 dev lo; done")
	head.Flows(t.Context()) // counting begins

	for _, tt := range []struct {
		name         string
		from, to     *guest
		source, dest string
		want         bool
	}{
		{"to the site", a, lab, "10.0.0.10", labServer, true},
		{"beyond its router", a, lab, "10.0.0.10", "10.200.0.1", true},
		{"from beyond its router", lab, a, "10.200.0.1", "10.0.0.10", true},
		{"from the second VPC", b, lab, "10.2.0.20", labServer, true},
		{"to the second VPC", lab, b, labServer, "10.2.0.20", true},
		{"from the site to a host", lab, own[1], labServer, "192.168.40.12", true},

		{"against an outbound rule", b, lab, "10.2.0.20", "10.200.0.1", false},
		{"to another range", a, lab, "10.0.0.10", "10.201.0.1", false},
		{"from another range", lab, a, "10.201.0.1", "10.0.0.10", false},
		{"to the gateway's host", a, own[0], "10.0.0.10", "192.168.40.11", false},
		{"to another host", a, own[1], "10.0.0.10", "192.168.40.12", false},
		{"to a public address", a, lab, "10.0.0.10", "192.168.40.130", false},
		{"from a public address", lab, a, "192.168.40.130", "10.0.0.10", false},
		{"to another VPC", a, b, "10.0.0.10", "10.2.0.20", false},
		{"as another VPC", a, lab, "10.2.0.21", labServer, false},
		{"as a block without a grant", a, lab, "10.1.0.5", labServer, false},
		{"as a machine of the site", a, lab, "192.168.40.77", labServer, false},
		{"from the site as a guest", lab, a, "10.0.0.99", "10.0.0.10", false},
	} {
		wait := patience / 4
		if tt.want {
			wait = mustAnswer
		}
		if got := tt.from.datagramArrives(tt.source, tt.dest, tt.to, wait); got != tt.want {
			t.Errorf("%s: the datagram arrives: %v, want %v", tt.name, got, tt.want)
		}
	}
	lab.blocked("10.0.0.2:53")
	lab.blocked("10.0.0.10:81")
	flows, _, err := head.Flows(t.Context())
	accepted := func(f fabric.Flow) bool { return f.Out && f.Dst.Addr() == ip(labServer) && f.Passed.Packets > 0 }
	rejected := func(f fabric.Flow) bool { return f.Src.Addr() == ip(labServer) && f.Dropped.Packets > 0 }
	if !slices.ContainsFunc(flows, accepted) || !slices.ContainsFunc(flows, rejected) {
		t.Errorf("the flow log lacks the site's traffic: %+v, %v", flows, err)
	}

	// Each side learns the other's smaller MTU.
	if lab.pingAll("10.0.0.10", 1500) || !strings.Contains(lab.sh("ip route get 10.0.0.10"), "mtu 1450") {
		t.Error("the site has not learnt the VPC's MTU")
	}
	lab.echo()
	if err := a.pull(labServer+":80", 1<<18); err != nil {
		t.Errorf("a transfer in full packets: %v", err)
	}
	head.sh("ip link set lab0 mtu 1300")
	if a.pingAll(labServer, 1450) || !strings.Contains(a.sh("ip route get %s", labServer), "mtu 1300") {
		t.Error("the guest has not learnt the site's MTU")
	}

	// A revocation ends open connections, even if the router's new configuration fails.
	conn, err := a.dial(labServer+":80", mustAnswer)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	c.Routers[0].Sites, c.Routers[0].CIDRs = nil, []netip.Prefix{netip.MustParsePrefix("10.0.0.0/30")}
	if head.Apply(t.Context(), c) == nil || echoes(conn, patience) == nil {
		t.Error("an invalid router was applied, or a connection has outlived its grant")
	}
	b.reaches(labServer+":81", "10.2.0.20")
}

// TestSiteTakeover keeps one connection open through restarts, a migration and the death of the gateway's eucad.
func TestSiteTakeover(t *testing.T) {
	hosts := site(t, 3, 0)
	first, second, lab, p := hosts[0], hosts[1], newLabSite(t, hosts[:2]...), full(10)
	follow := func(gateway *host, guestOn int, alive ...*host) {
		t.Helper()
		ports := make([][]fabric.Port, len(hosts))
		ports[guestOn] = []fabric.Port{p}
		for _, h := range alive {
			s, r := labSite, spread(hosts, ports...)[h.number-1]
			s.Standby = h != gateway
			h.configure(fabric.Config{Gated: true, Sites: []fabric.Site{s}, Routers: []fabric.Router{toLab(r, h, gateway)}})
		}
	}
	renew := func(h *host, d time.Duration) {
		t.Helper()
		if err := h.Renew(t.Context(), d); err != nil {
			t.Fatal(err)
		}
	}
	follow(first, 2, hosts...)
	g := hosts[2].boot(p)
	g.echo()
	lab.blocked("10.0.0.10:80") // without a lease
	renew(first, time.Hour)
	conn, err := lab.dial("10.0.0.10:80", mustAnswer)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	works := func(when string) {
		t.Helper()
		if err := echoes(conn, mustAnswer); err != nil {
			t.Fatalf("%s: %v", when, err)
		}
	}
	gateway := "site." + labSite.ID
	devices := first.inside(gateway, "ip -o link | cut -d: -f1,2")
	first.Close()
	works("while eucad is stopped")
	first.open()
	follow(first, 2, first)
	lab.sh("ip neigh flush all")
	if works("after a restart"); first.inside(gateway, "ip -o link | cut -d: -f1,2") != devices {
		t.Error("the restart has replaced devices")
	}

	renew(first, 100*time.Millisecond)
	first.Close()
	first.inside(gateway, "while nft list set arp eucad open | grep -q elements; do :; done")
	renew(second, time.Hour)
	follow(second, 2, hosts[1:]...)
	works("after the takeover")

	first.open()
	follow(second, 1, hosts...)
	g.move(second)
	works("after a migration")
	if got := run(t, "ip netns | grep -o '^.*-site'"); got != "h2-site" {
		t.Errorf("the gateways are %q", got)
	}
}

// TestSiteProblems checks that a broken site network is reported, stops no guest, and recovers.
func TestSiteProblems(t *testing.T) {
	h, lab, p := site(t, 1, 0)[0], newLabSite(t), full(10)
	var reported atomic.Value
	h.Close()
	h.opt.SiteProblems = func(all map[string]error) { reported.Store(fmt.Sprint(all["lab"])) }
	h.open()
	reports := func(want string) {
		t.Helper()
		tier.WaitUntil(t, "the report "+want, func() bool { return strings.Contains(fmt.Sprint(reported.Load()), want) })
	}
	configure := func(s fabric.Site) {
		t.Helper()
		h.configure(fabric.Config{Sites: []fabric.Site{s}, Routers: []fabric.Router{toLab(vpc("vpc-1", p), h, h)}})
	}
	standby, taken := labSite, labSite
	standby.Standby, taken.Address = true, netip.PrefixFrom(ip(labServer), 24)
	configure(standby)
	reports("no interface lab0")
	configure(labSite)
	g := h.boot(p)
	for _, fault := range []struct{ command, want string }{
		{"ip link set lab0 down", "lab0 is down"},
		{"ip link del lab0; ip link add name br9 type bridge; ip link add name lab0 master br9 up type veth peer name far; " +
			"ip link set far up", "port of a bridge"},
	} {
		h.joinLab()
		reports("<nil>")
		g.reaches(labServer+":81", "10.0.0.10")
		h.sh(fault.command)
		reports(fault.want)
		h.sh("ip link del lab0")
		reports("no interface lab0")
	}
	h.joinLab()
	configure(taken)
	reports("in use by 02:00:00:00:40:09")
	configure(labSite)
	reports("<nil>")
	if g.reaches("10.200.0.1:81", "10.0.0.10"); !lab.ping("192.168.40.2") {
		t.Error("the gateway does not answer pings")
	}

	h.Close()
	h.open()
	h.configure(fabric.Config{}) // as eucad purge does
	if got := run(t, "ip netns"); strings.Contains(got, "site.") {
		t.Errorf("the gateway of an earlier process is left: %s", got)
	}
}

// BenchmarkSiteNetwork measures TCP to a site network, beside a bridge and a route that were made by hand.
//
// That baseline has no filters, and one hop less.
func BenchmarkSiteNetwork(b *testing.B) {
	hand, ours := cable(b, 1), cable(b, 3) // the second of each is the site
	for _, hosts := range [][]*host{hand, ours} {
		hosts[0].sh("ip addr flush eth0")
		hosts[1].sh("ip addr flush eth0; ip addr add " + labServer + "/24 dev eth0; ip route add default via 192.168.40.2")
	}
	hand[0].sh(`sysctl -qw net.ipv4.ip_forward=1; ip addr add 192.168.40.2/24 dev eth0
		ip link add hand type bridge; ip link set hand up; ip addr add 10.0.0.1/24 dev hand`)
	ns := byHand(b, hand[0], "10.0.0.10/24", "10.0.0.1", 1450)
	h, p, s := ours[0], full(10), labSite
	h.opt.Tunnel, s.Interface = linux.Tunnel{}, "eth0"
	g := fastGuest(b, h, p).static(subnetA)
	h.open()
	h.configure(fabric.Config{Sites: []fabric.Site{s}, Routers: []fabric.Router{toLab(vpc("vpc-1", p), h, h)}})
	race(b, newLane(b, "by-hand", 1, ns, hand[1].ns, labServer+":80"),
		newLane(b, "eucad", 1, g.ns, ours[1].ns, labServer+":80"))
}
