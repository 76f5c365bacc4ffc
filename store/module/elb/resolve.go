package elb

import (
	"cmp"
	"context"
	"net/netip"
	"slices"

	"eucad/net/balancer"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// A Resolved is a target with its current address, or the reason why its load balancer cannot use it.
type Resolved struct {
	Target
	Addr                netip.Addr
	AddrZone            string // "" for all
	Reason, Description string // AWS's
}

// Resolve returns the targets of one of the groups of lb.
func Resolve(ctx context.Context, rx store.Rx, lb *LoadBalancer, group string, ipv6 bool) ([]Resolved, error) {
	targets, err := TargetsOf(ctx, rx, group)
	if err != nil || len(targets) == 0 {
		return nil, err
	}
	all := make([]Resolved, len(targets))
	for i, t := range targets {
		all[i] = Resolved{Target: t, Addr: t.IP, AddrZone: t.Zone}
	}
	if targets[0].InstanceID != "" {
		err = resolveInstances(ctx, rx, all, ipv6)
	} else if targets[0].IP.IsValid() {
		err = resolveAddresses(ctx, rx, lb, all)
	}
	for i := range all {
		if t := &all[i]; t.Reason == "" && t.AddrZone != "" && !lb.InZone(t.AddrZone) {
			t.Reason = "Target.NotInUse"
			t.Description = "Target is in an Availability Zone that is not enabled for the load balancer"
		}
	}
	return all, err
}

// Usable returns the targets that nodes may use. Those without a port of their own get port.
func Usable(targets []Resolved, port uint16) (usable []balancer.Target) {
	for _, t := range targets {
		if t.Reason == "" {
			usable = append(usable, balancer.Target{ID: t.ID, Addr: netip.AddrPortFrom(t.Addr, cmp.Or(t.Port, port)),
				Zone: t.AddrZone, Draining: t.Draining()})
		}
	}
	return usable
}

func resolveInstances(ctx context.Context, rx store.Rx, targets []Resolved, ipv6 bool) error {
	ids := make([]string, len(targets))
	for i := range targets {
		ids[i] = targets[i].InstanceID
	}
	if err := ec2.Preload(ctx, rx, ids); err != nil {
		return err
	}
	for i := range targets {
		t := &targets[i]
		instance, _, err := ec2.Instances.Find(ctx, rx, t.InstanceID)
		if err == nil {
			t.Addr, err = primaryAddr(ctx, rx, t.InstanceID, ipv6)
		}
		switch t.AddrZone = instance.Zone; {
		case err != nil:
			return err
		case instance.State != cloud.Running:
			t.Reason = "Target.InvalidState"
			t.Description = "Target is in the " + string(cmp.Or(instance.State, cloud.Terminated)) + " state"
		case !t.Addr.IsValid():
			t.Reason, t.Description = "Target.InvalidState", "Target has no primary address of the required type"
		}
	}
	return nil
}

// primaryAddr returns the zero Addr if an instance has no primary address of that family.
func primaryAddr(ctx context.Context, rx store.Rx, instance string, ipv6 bool) (netip.Addr, error) {
	interfaces, err := ec2.InterfacesOfInstance(ctx, rx, instance)
	for _, n := range interfaces {
		switch {
		case !n.IsPrimary():
		case !ipv6:
			return n.PrivateIP, nil
		case n.PrimaryIPv6:
			return n.IPv6[0], nil
		}
	}
	return netip.Addr{}, err
}

// resolveAddresses repeats the checks of registration. Once its subnet, peering or route is gone, an address would
// follow the default route out of the VPC.
func resolveAddresses(ctx context.Context, rx store.Rx, lb *LoadBalancer, targets []Resolved) error {
	space, err := readAddressSpace(ctx, rx, lb.VpcID)
	if err != nil {
		return err
	}
	nodes, err := NodesOf(ctx, rx, lb.ARN)
	if err != nil {
		return err
	}
	tables, err := space.routeTables(ctx, rx, lb)
	for i := range targets {
		t := &targets[i]
		subnet, problem := space.locate(t.IP)
		if problem == "" && subnet.VpcID != lb.VpcID {
			peering := space.peerings[subnet.VpcID]
			for _, table := range tables {
				if nextHop(table, t.IP) != peering {
					problem = "has no route through " + peering + " in " + table.ID
				}
			}
		}
		if slices.ContainsFunc(nodes, func(n Node) bool { return n.PrivateIP == t.IP || n.IPv6 == t.IP }) {
			problem = "is in use by the load balancer itself"
		}
		if problem != "" {
			t.Reason, t.Description = "Target.IpUnusable", "The IP address "+problem
		}
	}
	return err
}

// An addressSpace is where the IP targets of a VPC can be.
type addressSpace struct {
	subnets  []cloud.Subnet    // its own, and then those of its peers
	peerings map[string]string // by the peer's VPC
}

func readAddressSpace(ctx context.Context, rx store.Rx, vpc string) (s addressSpace, err error) {
	if s.subnets, err = ec2.SubnetsOfVpc(ctx, rx, vpc); err != nil {
		return s, err
	}
	s.peerings = map[string]string{}
	peerings, err := ec2.PeeringsOfVpc(ctx, rx, vpc)
	for _, p := range peerings {
		if peer := p.Other(vpc).VpcID; p.State == cloud.PeeringActive {
			subnets, err := ec2.SubnetsOfVpc(ctx, rx, peer)
			if err != nil {
				return s, err
			}
			s.subnets, s.peerings[peer] = append(s.subnets, subnets...), p.ID
		}
	}
	return s, err
}

// locate returns the subnet of a target's address, or why it cannot be a target.
func (s *addressSpace) locate(ip netip.Addr) (_ *cloud.Subnet, problem string) {
	i := slices.IndexFunc(s.subnets, func(in cloud.Subnet) bool { return in.CIDR.Contains(ip) || in.IPv6.Contains(ip) })
	switch {
	case ip.Is4() && !ip.IsPrivate() && !netip.MustParsePrefix("100.64.0.0/10").Contains(ip):
		return nil, "is not in the private ranges of RFC 1918 or RFC 6598"
	case i < 0:
		return nil, "is not in a subnet of the target group's VPC or of a peered VPC"
	case s.subnets[i].Check(ip) != nil:
		return nil, "is reserved in its subnet"
	}
	return &s.subnets[i], ""
}

// routeTables returns those of the subnets of lb.
func (s *addressSpace) routeTables(ctx context.Context, rx store.Rx, lb *LoadBalancer) ([]cloud.RouteTable, error) {
	used := map[string]bool{}
	for _, subnet := range s.subnets {
		if slices.ContainsFunc(lb.Subnets, func(m SubnetMapping) bool { return m.SubnetID == subnet.ID }) {
			used[subnet.RouteTableID] = true
		}
	}
	tables, err := ec2.RouteTablesOfVpc(ctx, rx, lb.VpcID)
	return slices.DeleteFunc(tables, func(t cloud.RouteTable) bool { return !used[t.ID] && !(t.Main && used[""]) }), err
}

// nextHop returns the target of the most specific route to ip. A CIDR block wins over a prefix list's equal entry.
func nextHop(table cloud.RouteTable, ip netip.Addr) (target string) {
	longest := -1
	for _, r := range table.Routes {
		prefixes := []netip.Prefix{r.Dest}
		if r.List != nil {
			prefixes = r.List.Prefixes
		}
		for _, p := range prefixes {
			if p.Contains(ip) && (p.Bits() > longest || p.Bits() == longest && r.List == nil) {
				longest, target = p.Bits(), r.Target
			}
		}
	}
	return target
}
