package elb

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"eucad/net/balancer"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// clientPort is in the ephemeral ranges of Linux, macOS and Windows.
const clientPort = 50000

// An edge is a subnet of the load balancer, with what its clients' packets pass.
type edge struct {
	cloud.Subnet
	acl   cloud.Acl
	table cloud.RouteTable
}

func (x *exam) readNetwork(ctx context.Context) (err error) {
	account := x.lb.AccountID
	if x.vpc, err = ec2.Vpcs.Get(ctx, x.rx, account, x.lb.VpcID); err != nil {
		return err
	}
	gateway, _, err := ec2.GatewayOfVpc(ctx, x.rx, x.lb.VpcID)
	if err != nil {
		return err
	}
	x.gateway = gateway.ID
	for _, id := range x.lb.SecurityGroups {
		g, err := ec2.Groups.Get(ctx, x.rx, account, id)
		if err != nil {
			return err
		}
		x.groups = append(x.groups, g)
	}
	for _, m := range x.lb.Subnets {
		var e edge
		if e.Subnet, err = ec2.Subnets.Get(ctx, x.rx, account, m.SubnetID); err != nil {
			return err
		}
		if e.acl, err = ec2.Acls.Get(ctx, x.rx, account, e.AclID); err != nil {
			return err
		}
		if e.RouteTableID == "" {
			e.table, err = ec2.MainRouteTable(ctx, x.rx, e.VpcID)
		} else {
			e.table, err = ec2.RouteTables.Get(ctx, x.rx, account, e.RouteTableID)
		}
		if err != nil {
			return err
		}
		x.edges = append(x.edges, e)
	}
	return nil
}

// A knock is a client's first packet.
type knock struct {
	protocol, port int
	ipv6           bool
}

func (k knock) String() string {
	text := fmt.Sprint(map[int]string{protocolTCP: "TCP", protocolUDP: "UDP"}[k.protocol], " port ", k.port)
	if k.ipv6 {
		return text + " over IPv6"
	}
	return text
}

func (k knock) matches(r cloud.Rule) bool {
	return !r.Egress && covers(r.Protocol, r.From, r.To, k.protocol, k.port)
}

func ipProtocols(p balancer.Protocol) []int {
	switch p {
	case balancer.UDP:
		return []int{protocolUDP}
	case balancer.TCPUDP:
		return []int{protocolTCP, protocolUDP}
	}
	return []int{protocolTCP}
}

func (x *exam) whom() string {
	if x.lb.Internal {
		return "any client"
	}
	return "clients outside the VPC"
}

// reach judges whether any client can connect to a listener. Which clients may is the owner's choice.
func (x *exam) reach(e entrance) Verdict {
	var all []Verdict
	for _, protocol := range ipProtocols(e.protocol) {
		all = append(all, x.enter(knock{protocol, int(e.port), false}))
		if x.lb.DualStack {
			all = append(all, x.enter(knock{protocol, int(e.port), true}))
		}
	}
	return together(all...)
}

func (x *exam) enter(k knock) Verdict {
	clients := x.clients(x.groups, k)
	if clients == nil {
		p := Problem{Kind: ClosedPort, Effect: Down, Port: uint16(k.port),
			Text: fmt.Sprintf("Its security groups do not allow %s from %s.", k, x.whom())}
		for _, g := range x.groups {
			p.Blocks = append(p.Blocks, Block{g.ID, fmt.Sprintf("the security group %s has no such inbound rule", g.ID)})
		}
		return x.report(p)
	}
	var zones []Verdict
	for i := range x.edges {
		zones = append(zones, x.cross(&x.edges[i], k, slices.Clone(clients)))
	}
	return together(zones...)
}

// cross judges whether one of the clients gets into a subnet, and gets its replies.
func (x *exam) cross(e *edge, k knock, clients []netip.Addr) Verdict {
	p := Problem{Kind: DeniedPort, Effect: Down, Port: uint16(k.port)}
	others := slices.DeleteFunc(slices.Clone(clients), func(a netip.Addr) bool {
		return e.CIDR.Contains(a) || e.IPv6.Contains(a)
	})
	switch {
	case len(others) == 0: // ACLs apply at a subnet's edge
		return Serving
	case len(others) < len(clients):
		p.Effect, clients = Degraded, others
	}
	for _, step := range []struct {
		egress bool
		port   int
		what   string
	}{{false, k.port, k.String()}, {true, clientPort, "the replies from " + k.String()}} {
		rule := denial(&e.acl, step.egress, clients[0], k.protocol, step.port)
		clients = slices.DeleteFunc(clients, func(a netip.Addr) bool {
			return denial(&e.acl, step.egress, a, k.protocol, step.port) != ""
		})
		if len(clients) == 0 {
			p.Text = fmt.Sprintf("The network ACL of its subnet in %s denies %s.", e.Zone, step.what)
			p.Blocks = []Block{{e.acl.ID, fmt.Sprintf("%s rule %s of the network ACL %s denies it",
				map[bool]string{false: "inbound", true: "outbound"}[step.egress], rule, e.acl.ID)}}
			return x.report(p)
		}
	}
	routed := func(a netip.Addr) bool { return x.gateway != "" && nextHop(e.table, a) == x.gateway }
	if x.lb.Internal || slices.ContainsFunc(clients, routed) {
		return Serving
	}
	return x.report(Problem{Kind: NoRoute, Effect: Down,
		Text: fmt.Sprintf("It is internet-facing, but its subnet in %s has no %s route to an internet gateway.", e.Zone,
			map[bool]string{false: "IPv4", true: "IPv6"}[k.ipv6]),
		Blocks: []Block{{e.ID, fmt.Sprintf("the subnet %s uses the route table %s", e.ID, e.table.ID)}}})
}

// clients returns addresses that stand for all clients that security groups admit. No groups admit everybody. The
// clients of an internet-facing load balancer are outside its VPC, so a rule that names a group admits none of them.
func (x *exam) clients(groups []cloud.Group, k knock) (clients []netip.Addr) {
	var own, admitted []netip.Prefix
	for _, r := range x.vpc.Ranges() {
		own = append(own, r.CIDR)
	}
	if groups == nil {
		admitted = []netip.Prefix{netip.PrefixFrom(netip.IPv4Unspecified(), 0), netip.PrefixFrom(netip.IPv6Unspecified(), 0)}
	}
	for _, g := range groups {
		for _, r := range g.Rules {
			switch {
			case !k.matches(r):
			case r.GroupID != "":
				admitted = append(admitted, own...)
			case r.List != nil:
				admitted = append(admitted, r.List.Prefixes...)
			default:
				admitted = append(admitted, r.CIDR)
			}
		}
	}
	within := func(all []netip.Prefix, a netip.Addr) bool {
		return slices.ContainsFunc(all, func(p netip.Prefix) bool { return p.Contains(a) })
	}
	for _, a := range x.boundaries(slices.Concat(own, admitted)) {
		if a.Is6() == k.ipv6 && within(admitted, a) && (x.lb.Internal || !within(own, a)) {
			clients = append(clients, a)
		}
	}
	return clients
}

// boundaries returns the addresses at which the prefixes, and those of the subnets' ACLs and routes, begin or have
// just ended. Every other address is treated like the nearest of these below it.
func (x *exam) boundaries(prefixes []netip.Prefix) (all []netip.Addr) {
	for _, e := range x.edges {
		prefixes = append(prefixes, e.CIDR, e.IPv6)
		for _, entry := range e.acl.Entries {
			prefixes = append(prefixes, entry.CIDR)
		}
		for _, r := range e.table.Routes {
			if prefixes = append(prefixes, r.Dest); r.List != nil {
				prefixes = append(prefixes, r.List.Prefixes...)
			}
		}
	}
	for _, p := range prefixes {
		if !p.IsValid() {
			continue
		}
		bytes := p.Addr().AsSlice()
		for bit := p.Bits(); bit < 8*len(bytes); bit++ {
			bytes[bit/8] |= 0x80 >> (bit % 8)
		}
		last, _ := netip.AddrFromSlice(bytes)
		all = append(all, p.Masked().Addr(), last.Next())
	}
	slices.SortFunc(all, netip.Addr.Compare)
	return slices.Compact(all)
}
