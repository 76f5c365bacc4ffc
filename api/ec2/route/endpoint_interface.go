package route

import (
	"cmp"
	"context"
	"net/netip"
	"slices"

	"eucad/api/ec2/action"
	"eucad/api/ec2/group"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/route53"
)

// serviceDefined is the DNS record type that gives a record to each address of an endpoint.
const serviceDefined = "service-defined"

// addInterfaceEndpoint creates the interfaces of a new endpoint and stores it.
func (s *Server) addInterfaceEndpoint(
	ctx context.Context, tx store.Tx, e *cloud.Endpoint, in *wire.CreateVpcEndpointInput,
) error {
	others, err := ec2.EndpointsOfVpc(ctx, tx.Rx, e.VpcID)
	if err != nil {
		return err
	}
	limits, err := action.Limits(ctx, tx.Rx)
	if err != nil {
		return err
	}
	others = action.Keep(others, func(o cloud.Endpoint) bool { return !o.IsGateway() })
	if err := limits.Allow(cloud.QuotaInterfaceEndpoints, int64(len(others)), 1); err != nil {
		return err
	}
	if e.Groups, err = group.Resolve(ctx, tx, e.VpcID, in.SecurityGroupIds, nil); err != nil {
		return err
	}
	// Private DNS is on by default, except where it would take the traffic of a gateway endpoint.
	return s.changeInterfaceEndpoint(ctx, tx, e, &wire.ModifyVpcEndpointInput{
		AddRouteTableIds: in.RouteTableIds, AddSubnetIds: in.SubnetIds, SubnetConfigurations: in.SubnetConfigurations,
		IpAddressType: in.IpAddressType, DnsOptions: in.DnsOptions,
		PrivateDnsEnabled: cmp.Or(in.PrivateDnsEnabled, new(cloud.GatewayPrefixList(e.Service) == "")),
	})
}

// changeInterfaceEndpoint applies all of a request but its policy, and stores the endpoint.
func (s *Server) changeInterfaceEndpoint(
	ctx context.Context, tx store.Tx, e *cloud.Endpoint, in *wire.ModifyVpcEndpointInput,
) error {
	tables := len(in.AddRouteTableIds)+len(in.RemoveRouteTableIds) > 0
	if err := notOfType(interfaceType, map[string]bool{"RouteTableIds": tables}); err != nil {
		return err
	}
	if err := changeEndpointGroups(ctx, tx, e, in); err != nil {
		return err
	}
	if err := changeEndpointSubnets(ctx, tx, e, in); err != nil {
		return err
	}
	if err := changeAddressType(ctx, tx, e, in); err != nil {
		return err
	}
	if err := s.changePrivateDNS(ctx, tx, e, in); err != nil {
		return err
	}
	return ec2.PutInterfaceEndpoint(ctx, tx, *e, s.Cfg.Region)
}

func changeEndpointGroups(ctx context.Context, tx store.Tx, e *cloud.Endpoint, in *wire.ModifyVpcEndpointInput) error {
	// While an endpoint has no interface, nothing keeps its groups from being deleted.
	exist, err := ec2.Groups.Among(ctx, tx, e.Groups)
	if err != nil {
		return err
	}
	for _, id := range in.RemoveSecurityGroupIds {
		if !slices.Contains(e.Groups, id) {
			return cloud.Faultf("InvalidParameter", "The security group %s is not associated with the endpoint %s.",
				cloud.Clip(id), e.ID)
		}
		delete(exist, id)
	}
	ids := action.Keep(slices.Clone(e.Groups), func(id string) bool { return exist[id] != nil })
	ids = append(ids, in.AddSecurityGroupIds...)
	if len(ids) == 0 && len(in.RemoveSecurityGroupIds) > 0 {
		return cloud.Faultf("InvalidParameter", "An interface endpoint must have at least one security group.")
	}
	e.Groups, err = group.Resolve(ctx, tx, e.VpcID, ids, nil)
	return err
}

// changeEndpointSubnets removes and adds interfaces. One whose address changes is replaced, as on AWS.
func changeEndpointSubnets(ctx context.Context, tx store.Tx, e *cloud.Endpoint, in *wire.ModifyVpcEndpointInput) error {
	interfaces, err := ec2.InterfacesOfEndpoint(ctx, tx.Rx, e)
	if err != nil {
		return err
	}
	have := map[string]cloud.Interface{}
	for _, n := range interfaces {
		have[n.SubnetID] = n
	}
	for _, id := range in.RemoveSubnetIds {
		n, ok := have[id]
		if !ok {
			return cloud.Faultf("InvalidParameter", "The subnet %s is not associated with the endpoint %s.",
				cloud.Clip(id), e.ID)
		}
		if err := ec2.RemoveEndpointInterface(ctx, tx, e, n); err != nil {
			return err
		}
		delete(have, id)
	}
	add := slices.Clone(in.AddSubnetIds)
	addresses := map[string][2]netip.Addr{} // IPv4 and IPv6, by subnet
	for _, c := range in.SubnetConfigurations {
		id := query.Val(c.SubnetId)
		want, err := readSubnetConfiguration(&c)
		if err != nil {
			return err
		}
		addresses[id] = want
		n, ok := have[id]
		switch {
		case !ok && !slices.Contains(add, id):
			return cloud.Faultf("InvalidParameter", "The subnet %s of a subnet configuration is not one of the endpoint's.",
				cloud.Clip(id))
		case ok && (want[0].IsValid() && want[0] != n.PrivateIP || want[1].IsValid() && !slices.Contains(n.IPv6, want[1])):
			if err := ec2.RemoveEndpointInterface(ctx, tx, e, n); err != nil {
				return err
			}
			delete(have, id)
			add = append(add, id)
		}
	}
	for _, id := range add {
		if _, ok := have[id]; ok {
			continue
		}
		sub, err := action.Get(ctx, tx, ec2.Subnets, id)
		if err != nil {
			return err
		}
		if err := ec2.AddEndpointInterface(ctx, tx, e, sub, addresses[id][0], addresses[id][1]); err != nil {
			return err
		}
		have[id] = cloud.Interface{}
	}
	return nil
}

func readSubnetConfiguration(c *wire.SubnetConfiguration) (want [2]netip.Addr, err error) {
	if text := query.Val(c.Ipv4); text != "" {
		if want[0], err = action.ParseIPv4("SubnetConfiguration.Ipv4", text); err != nil {
			return want, err
		}
	}
	if text := query.Val(c.Ipv6); text != "" {
		want[1], err = action.ParseIPv6("SubnetConfiguration.Ipv6", text)
	}
	return want, err
}

// changeAddressType sets the IP versions of the endpoint's addresses and of its DNS records.
func changeAddressType(ctx context.Context, tx store.Tx, e *cloud.Endpoint, in *wire.ModifyVpcEndpointInput) error {
	interfaces, err := ec2.InterfacesOfEndpoint(ctx, tx.Rx, e)
	if err != nil {
		return err
	}
	fallback := "ipv4"
	switch {
	case len(interfaces) > 0 && interfaces[0].IPv6Only():
		fallback = "ipv6"
	case slices.ContainsFunc(interfaces, func(n cloud.Interface) bool { return len(n.IPv6) > 0 }):
		fallback = "dualstack"
	}
	was := e.AddressType
	e.AddressType = cmp.Or(query.Val(in.IpAddressType), was, fallback)
	if !slices.Contains(addressTypes, e.AddressType) {
		return action.Invalid("IpAddressType", e.AddressType, "It must be ipv4, dualstack or ipv6.")
	}
	if e.AddressType != was {
		e.RecordType = e.AddressType
	}
	if in.DnsOptions != nil {
		e.RecordType = cmp.Or(query.Val(in.DnsOptions.DnsRecordIpType), e.RecordType)
	}
	switch {
	case e.RecordType == serviceDefined:
	case !slices.Contains(addressTypes, e.RecordType):
		return action.Invalid("DnsRecordIpType", e.RecordType, "It must be ipv4, dualstack, ipv6 or service-defined.")
	case e.AddressType != "dualstack" && e.RecordType != e.AddressType:
		return cloud.Faultf("InvalidParameter", "The DNS record IP type %s is not compatible with the IP address type %s.",
			e.RecordType, e.AddressType)
	}
	return nil
}

var addressTypes = []string{"ipv4", "dualstack", "ipv6"}

// changePrivateDNS sets whether the service's usual name resolves to the endpoint.
func (s *Server) changePrivateDNS(
	ctx context.Context, tx store.Tx, e *cloud.Endpoint, in *wire.ModifyVpcEndpointInput,
) error {
	was := *e
	if in.PrivateDnsEnabled != nil {
		e.PrivateDNS = *in.PrivateDnsEnabled
	}
	if o := in.DnsOptions; o != nil {
		if o.PrivateDnsPreference != nil || len(o.PrivateDnsSpecifiedDomains) > 0 {
			return action.Unsupported("A private DNS preference, which is for resource and service network endpoints,")
		}
		if o.PrivateDnsOnlyForInboundResolverEndpoint != nil {
			e.ResolverOnly = *o.PrivateDnsOnlyForInboundResolverEndpoint
		}
	}
	if !e.PrivateDNS || was.PrivateDNS && was.ResolverOnly == e.ResolverOnly {
		return nil
	}
	v, err := action.Get(ctx, tx, ec2.Vpcs, e.VpcID)
	if err != nil {
		return err
	}
	others, err := ec2.EndpointsOfVpc(ctx, tx.Rx, e.VpcID)
	hasZone, zoneErr := route53.HasZoneOfService(ctx, tx.Rx, e, s.Cfg.Region)
	switch err := cmp.Or(err, zoneErr); {
	case err != nil:
		return err
	case !v.DNSSupport || !v.DNSHostnames:
		return cloud.Faultf("InvalidParameter", "Enabling private DNS requires both enableDnsSupport and "+
			"enableDnsHostnames VPC attributes set to true for %s", v.ID)
	case hasZone && !was.PrivateDNS, slices.ContainsFunc(others, func(o cloud.Endpoint) bool {
		return o.ID != e.ID && o.Service == e.Service && o.PrivateDNS
	}):
		return cloud.Faultf("InvalidParameter", "private-dns-enabled cannot be set because there is already a "+
			"conflicting DNS domain for %s in the VPC %s", e.Service, v.ID)
	case e.ResolverOnly && (e.Service != "s3" ||
		!slices.ContainsFunc(others, func(o cloud.Endpoint) bool { return o.IsGateway() && o.ServiceName() == "s3" })):
		return cloud.Faultf("InvalidParameter", "To set PrivateDnsOnlyForInboundResolverEndpoint to true, the VPC %s "+
			"must have a Gateway endpoint for the service.", v.ID)
	}
	return nil
}
