package network

import (
	"context"
	"net/netip"

	"eucad/api/ec2/action"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

var subnetChangeActions = action.Table[*Server]{
	"CreateDefaultSubnet":   action.Write((*Server).createDefaultSubnet),
	"CreateSubnet":          action.Write((*Server).createSubnet),
	"DeleteSubnet":          action.Write((*Server).deleteSubnet),
	"ModifySubnetAttribute": action.Write((*Server).modifySubnetAttribute),
}

// createSubnet makes a subnet, in the first zone if the request names none.
func (s *Server) createSubnet(
	ctx context.Context, tx store.Tx, in *wire.CreateSubnetInput,
) (*wire.CreateSubnetOutput, error) {
	tags, err := action.ReadTagSpecifications(ctx, in.TagSpecifications, "subnet")
	if err != nil {
		return nil, err
	}
	if in.Ipv4IpamPoolId != nil || in.Ipv4NetmaskLength != nil || in.OutpostArn != nil ||
		in.Ipv6IpamPoolId != nil || in.Ipv6NetmaskLength != nil {
		return nil, action.Unsupported("An IPAM pool or an Outpost")
	}
	cidr, err := readSubnetCIDR(in)
	if err != nil {
		return nil, err
	}
	zone, err := s.Zone(in.AvailabilityZone, in.AvailabilityZoneId)
	if err != nil {
		return nil, err
	}
	v, err := action.Get(ctx, tx, ec2.Vpcs, *in.VpcId)
	if err != nil {
		return nil, err
	}
	sub := cloud.Subnet{ID: cloud.NewID("subnet"), AccountID: v.AccountID, VpcID: v.ID, Zone: zone, CIDR: cidr}
	if in.Ipv6CidrBlock != nil {
		if sub.IPv6, err = action.ParseIPv6CIDR("ipv6CidrBlock", *in.Ipv6CidrBlock); err != nil {
			return nil, err
		}
		sub.IPv6AssociationID = cloud.NewID("subnet-cidr-assoc")
	}
	if sub.IPv6Only() {
		sub.AssignIPv6, sub.PrivateDNS = true, cloud.PrivateDNS{ResourceName: true, AAAA: true}
	}
	w, err := s.addSubnet(ctx, tx, v, sub, tags)
	return &wire.CreateSubnetOutput{Subnet: w}, err
}

// readSubnetCIDR returns the IPv4 range of a new subnet, or the zero Prefix if it is IPv6-only.
func readSubnetCIDR(in *wire.CreateSubnetInput) (cidr netip.Prefix, err error) {
	switch native := query.Val(in.Ipv6Native); {
	case native && in.CidrBlock != nil:
		return cidr, cloud.Faultf("InvalidParameterCombination",
			"When specifying ipv4 parameters, cidrBlock or ipv4IpamPoolId, you cannot set ipv6Native to true.")
	case native && in.Ipv6CidrBlock == nil:
		return cidr, action.Missing("ipv6CidrBlock")
	case native:
		return cidr, nil
	case in.CidrBlock == nil:
		return cidr, action.Missing("cidrBlock")
	}
	if cidr, err = action.ParseCIDR("cidrBlock", *in.CidrBlock); err == nil && cidr.Bits() > 28 {
		err = cloud.Faultf("InvalidSubnet.Range", "The CIDR '%s' is invalid: a subnet's netmask must be from /16 to /28.",
			cidr)
	}
	return cidr, err
}

func (s *Server) addSubnet(
	ctx context.Context, tx store.Tx, v cloud.Vpc, sub cloud.Subnet, tags action.TagSpecifications,
) (*wire.Subnet, error) {
	if err := ec2.AddSubnet(ctx, tx, v, &sub); err != nil {
		return nil, err
	}
	if err := tags.Put(ctx, tx, "subnet", sub.ID); err != nil {
		return nil, err
	}
	free, err := ec2.FreePrivateIPs(ctx, tx, sub)
	return new(s.wireSubnet(&subnetRow{sub, free}, tags["subnet"])), err
}

// createDefaultSubnet gives the default VPC a subnet in a zone that it has none in.
func (s *Server) createDefaultSubnet(
	ctx context.Context, tx store.Tx, in *wire.CreateDefaultSubnetInput,
) (*wire.CreateDefaultSubnetOutput, error) {
	switch {
	case query.Val(in.Ipv6Native):
		return nil, action.Unsupported("A default subnet without IPv4")
	case in.AvailabilityZone == nil && in.AvailabilityZoneId == nil:
		return nil, action.Missing("availabilityZone")
	}
	zone, err := s.Zone(in.AvailabilityZone, in.AvailabilityZoneId)
	if err != nil {
		return nil, err
	}
	v, err := action.DefaultVpc(ctx, tx.Rx)
	if cloud.FaultCode(err) == cloud.NoDefaultVpc {
		err = cloud.Faultf("DefaultVpcDoesNotExist", "No default VPC exists for this account in this region.")
	}
	if err != nil {
		return nil, err
	}
	have, err := ec2.SubnetsOfVpc(ctx, tx.Rx, v.ID)
	if err != nil {
		return nil, err
	}
	for _, o := range have {
		if o.Default && o.Zone == zone {
			return nil, cloud.Faultf("DefaultSubnetAlreadyExistsInAvailabilityZone", "'%s' is already the default subnet in %s.",
				o.ID, zone)
		}
	}
	subs := cloud.DefaultSubnets(v, have, []string{zone})
	if len(subs) == 0 {
		return nil, cloud.Faultf("InvalidSubnet.Conflict", "The default VPC %s has no free CIDR block for another subnet.",
			v.ID)
	}
	w, err := s.addSubnet(ctx, tx, v, subs[0], nil)
	return &wire.CreateDefaultSubnetOutput{Subnet: w}, err
}

// deleteSubnet deletes a subnet that no interface is in.
func (s *Server) deleteSubnet(
	ctx context.Context, tx store.Tx, in *wire.DeleteSubnetInput,
) (*wire.DeleteSubnetOutput, error) {
	sub, err := action.Get(ctx, tx, ec2.Subnets, *in.SubnetId)
	if err != nil {
		return nil, err
	}
	return nil, ec2.EndSubnet(ctx, tx, sub)
}

// modifySubnetAttribute changes one attribute of a subnet.
func (s *Server) modifySubnetAttribute(
	ctx context.Context, tx store.Tx, in *wire.ModifySubnetAttributeInput,
) (*wire.ModifySubnetAttributeOutput, error) {
	if query.Val(boolOf(in.MapCustomerOwnedIpOnLaunch)) || in.CustomerOwnedIpv4Pool != nil ||
		in.EnableLniAtDeviceIndex != nil {
		return nil, action.Unsupported("An Outposts attribute")
	}
	if subnetAttributeCount(in) > 1 {
		return nil, cloud.Faultf("InvalidParameterCombination", "Only one subnet attribute can be modified at a time.")
	}
	sub, err := action.Get(ctx, tx, ec2.Subnets, *in.SubnetId)
	if err != nil {
		return nil, err
	}
	if v := boolOf(in.MapPublicIpOnLaunch); v != nil {
		sub.MapPublic = *v
	}
	if v := boolOf(in.AssignIpv6AddressOnCreation); v != nil {
		sub.AssignIPv6 = *v
	}
	if v := boolOf(in.EnableDns64); v != nil {
		sub.DNS64 = *v
	}
	err = ChangePrivateDNS(&sub.PrivateDNS, sub.IPv6Only(), in.PrivateDnsHostnameTypeOnLaunch,
		boolOf(in.EnableResourceNameDnsARecordOnLaunch), boolOf(in.EnableResourceNameDnsAAAARecordOnLaunch))
	if err != nil {
		return nil, err
	}
	if err := checkSubnetAttributes(&sub); err != nil {
		return nil, err
	}
	return nil, ec2.Subnets.Put(ctx, tx, sub)
}

func subnetAttributeCount(in *wire.ModifySubnetAttributeInput) (n int) {
	if in.PrivateDnsHostnameTypeOnLaunch != nil {
		n++
	}
	for _, v := range []*wire.AttributeBooleanValue{in.MapPublicIpOnLaunch, in.AssignIpv6AddressOnCreation,
		in.EnableDns64, in.EnableResourceNameDnsARecordOnLaunch, in.EnableResourceNameDnsAAAARecordOnLaunch} {
		if boolOf(v) != nil {
			n++
		}
	}
	return n
}

func boolOf(v *wire.AttributeBooleanValue) *bool {
	if v == nil {
		return nil
	}
	return v.Value
}

// checkSubnetAttributes returns the Fault of an attribute that needs an IP version which the subnet lacks.
func checkSubnetAttributes(sub *cloud.Subnet) error {
	needsIPv6 := func(name string) error {
		return cloud.Faultf("InvalidParameterValue", "Invalid value 'true' for %s. Cannot set %[1]s to true unless the "+
			"subnet (%s) has an IPv6 CIDR block associated with it.", name, sub.ID)
	}
	switch {
	case sub.IPv6Only() && (sub.MapPublic || !sub.AssignIPv6):
		return cloud.Faultf("InvalidParameterValue", "The subnet %s is IPv6-only: its interfaces always get an IPv6 "+
			"address, and never a public IPv4 address.", sub.ID)
	case sub.IPv6.IsValid():
		return nil
	case sub.AssignIPv6:
		return needsIPv6("assign-ipv6-address-on-creation")
	case sub.DNS64:
		return needsIPv6("enable-dns64")
	case sub.PrivateDNS.AAAA:
		return needsIPv6("enable-resource-name-dns-aaaa-record-on-launch")
	}
	return nil
}
