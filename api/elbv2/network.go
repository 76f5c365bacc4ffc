package elbv2

import (
	"cmp"
	"context"
	"net/netip"

	"eucad/api/authz"
	"eucad/api/elbv2/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/net/balancer"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/elb"
)

func (s *server) setSubnets(
	ctx context.Context, tx store.Tx, in *wire.SetSubnetsInput,
) (*wire.SetSubnetsOutput, error) {
	lb, err := balancers.open(ctx, tx, *in.LoadBalancerArn, subnetKey(in.Subnets, in.SubnetMappings))
	if err != nil {
		return nil, err
	}
	if err := setAddressType(lb, in.IpAddressType, in.EnablePrefixForIpv6SourceNat); err != nil {
		return nil, err
	}
	if err := s.mapSubnets(ctx, tx.Rx, lb, in.Subnets, in.SubnetMappings); err != nil {
		return nil, err
	}
	if err := s.saveNetwork(ctx, tx, lb); err != nil {
		return nil, err
	}
	zones, err := describeZones(ctx, tx, lb)
	return &wire.SetSubnetsOutput{AvailabilityZones: zones, IpAddressType: new(addressType(lb))}, err
}

func (s *server) setIPAddressType(
	ctx context.Context, tx store.Tx, in *wire.SetIpAddressTypeInput,
) (*wire.SetIpAddressTypeOutput, error) {
	lb, err := balancers.open(ctx, tx, *in.LoadBalancerArn)
	if err != nil {
		return nil, err
	}
	if err := setAddressType(lb, in.IpAddressType, nil); err != nil {
		return nil, err
	}
	if err := lb.SetSubnets(ctx, tx.Rx, lb.Subnets); err != nil {
		return nil, err
	}
	return &wire.SetIpAddressTypeOutput{IpAddressType: in.IpAddressType}, s.saveNetwork(ctx, tx, lb)
}

func (s *server) setSecurityGroups(
	ctx context.Context, tx store.Tx, in *wire.SetSecurityGroupsInput,
) (*wire.SetSecurityGroupsOutput, error) {
	lb, err := balancers.open(ctx, tx, *in.LoadBalancerArn, conditionKey("SecurityGroup", in.SecurityGroups...))
	switch {
	case err != nil:
		return nil, err
	case query.Val(in.EnforceSecurityGroupInboundRulesOnPrivateLinkTraffic) == "off":
		return nil, unsupported("PrivateLink traffic to load balancers")
	case len(lb.SecurityGroups) == 0:
		return nil, misconfigured("A Network Load Balancer that was created without security groups cannot have any.")
	case len(in.SecurityGroups) == 0:
		return nil, invalid("At least one security group must be specified")
	}
	if err := lb.SetSecurityGroups(ctx, tx.Rx, in.SecurityGroups); err != nil {
		return nil, err
	}
	return &wire.SetSecurityGroupsOutput{SecurityGroupIds: lb.SecurityGroups}, s.saveNetwork(ctx, tx, lb)
}

func (s *server) saveNetwork(ctx context.Context, tx store.Tx, lb *elb.LoadBalancer) error {
	if err := lb.Link(ctx, tx); err != nil {
		return err
	}
	if err := elb.SyncNodes(ctx, tx, s.Site, lb); err != nil {
		return err
	}
	return elb.LoadBalancers.Put(ctx, tx, *lb)
}

func addressType(lb *elb.LoadBalancer) string {
	if lb.DualStack {
		return "dualstack"
	}
	return "ipv4"
}

func setAddressType(lb *elb.LoadBalancer, name, sourceNAT *string) error {
	if query.Val(sourceNAT) == "on" {
		return unsupported("prefixes for IPv6 source NAT")
	}
	switch valueOr(name, addressType(lb)) {
	case "dualstack":
		lb.DualStack = true
	case "ipv4":
		lb.DualStack = false
		for i := range lb.Subnets {
			lb.Subnets[i].IPv6 = netip.Addr{}
		}
	default:
		return unsupported("the IP address type " + *name)
	}
	return nil
}

func subnetKey(ids []string, mappings []wire.SubnetMapping) authz.Keys {
	mapped := service.Convert(mappings, func(m *wire.SubnetMapping) string { return *m.SubnetId })
	return conditionKey("Subnet", append(mapped, ids...)...)
}

// mapSubnets gives lb the subnets of a request. Those that it already has keep their addresses.
func (s *server) mapSubnets(
	ctx context.Context, rx store.Rx, lb *elb.LoadBalancer, ids []string, in []wire.SubnetMapping,
) error {
	if ids != nil && in != nil {
		return invalid("You can specify either subnets or subnet mappings, not both")
	}
	for _, id := range distinct(ids) {
		in = append(in, wire.SubnetMapping{SubnetId: &id})
	}
	var all []elb.SubnetMapping
	for _, mapping := range in {
		m, err := parseMapping(lb, mapping)
		if err != nil {
			return err
		}
		for _, old := range lb.Subnets {
			if old.SubnetID != m.SubnetID {
				continue
			}
			m.AllocationID, m.PrivateIP = cmp.Or(m.AllocationID, old.AllocationID), cmp.Or(m.PrivateIP, old.PrivateIP)
			if m.IPv6 = cmp.Or(m.IPv6, old.IPv6); m.AllocationID != old.AllocationID || m.PrivateIP != old.PrivateIP {
				return misconfigured("To change the IPv4 address in '%s', remove the subnet and add it again.", m.SubnetID)
			}
		}
		all = append(all, m)
	}
	// One that is older than the cloud's second zone may stay in one.
	if lb.Kind == balancer.Application && len(all) == 1 && len(lb.Subnets) != 1 && len(s.zones()) > 1 {
		return invalid("At least two subnets in two different Availability Zones must be specified")
	}
	return lb.SetSubnets(ctx, rx, all)
}

func parseMapping(lb *elb.LoadBalancer, in wire.SubnetMapping) (m elb.SubnetMapping, err error) {
	m.SubnetID, m.AllocationID = *in.SubnetId, query.Val(in.AllocationId)
	switch {
	case lb.Kind != balancer.Network && cmp.Or(in.AllocationId, in.PrivateIPv4Address, in.IPv6Address) != nil:
		return m, invalid("You can choose IP addresses only for a Network Load Balancer.")
	case in.AllocationId != nil && lb.Internal:
		return m, invalid("An internal load balancer cannot have Elastic IP addresses.")
	case in.PrivateIPv4Address != nil && !lb.Internal:
		return m, invalid("You can choose private IPv4 addresses only for an internal load balancer.")
	case in.IPv6Address != nil && !lb.DualStack:
		return m, invalid("You can choose IPv6 addresses only for a dualstack load balancer.")
	}
	if m.PrivateIP, err = parseAddr(in.PrivateIPv4Address, false); err == nil {
		m.IPv6, err = parseAddr(in.IPv6Address, true)
	}
	return m, err
}

// parseAddr returns the zero Addr for nil.
func parseAddr(text *string, ipv6 bool) (netip.Addr, error) {
	ip, err := netip.ParseAddr(query.Val(text))
	if text != nil && (err != nil || ip.Is6() != ipv6 || ip.Is4In6() || ip.Zone() != "") {
		return ip, invalid("The IP address '%s' is not a valid %s address", cloud.Clip(*text), family(ipv6))
	}
	return ip, nil
}

func family(ipv6 bool) string {
	if ipv6 {
		return "ipv6"
	}
	return "ipv4"
}

// describeZones shows only the addresses that the caller chose, as AWS does.
func describeZones(ctx context.Context, r store.Reader, lb *elb.LoadBalancer) ([]wire.AvailabilityZone, error) {
	text := func(ip netip.Addr) *string { return service.Optional(string(ip.AppendTo(nil))) }
	nodes, err := elb.NodesOf(ctx, r, lb.ARN)
	return service.Convert(lb.Subnets, func(m *elb.SubnetMapping) wire.AvailabilityZone {
		a := wire.LoadBalancerAddress{PrivateIPv4Address: text(m.PrivateIP), IPv6Address: text(m.IPv6)}
		for _, n := range nodes {
			if n.SubnetID == m.SubnetID && m.AllocationID != "" {
				a.AllocationId, a.IpAddress = &m.AllocationID, text(n.PublicIP)
			}
		}
		addresses := []wire.LoadBalancerAddress{}
		if a != (wire.LoadBalancerAddress{}) {
			addresses = append(addresses, a)
		}
		return wire.AvailabilityZone{SubnetId: &m.SubnetID, ZoneName: &m.Zone, LoadBalancerAddresses: addresses}
	}), err
}
