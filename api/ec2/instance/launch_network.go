package instance

import (
	"context"
	"net/netip"
	"slices"

	"eucad/api/ec2/action"
	"eucad/api/ec2/group"
	"eucad/api/ec2/network"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// A nicSpec is an interface that an instance shall have.
type nicSpec struct {
	index       int64
	existing    string // id of an interface to attach
	subnetID    string // "" for the default subnet of the zone
	groups      []string
	groupNames  []string
	ip          netip.Addr // the zero one for any
	secondary   []netip.Addr
	more        int // secondary addresses of our choice
	ipv6        network.IPv6
	prefixes    network.Prefixes
	privateDNS  *wire.PrivateDnsNameOptionsRequest // of the instance, on its primary interface
	description string
	keep        bool  // outlives the instance
	public      *bool // nil for what the subnet says
}

// A nicPlan is a nicSpec with what it names.
type nicPlan struct {
	nicSpec
	subnet  cloud.Subnet
	groups  []string // ids
	eni     cloud.Interface
	attach  bool // eni exists
	publicN bool // gets a public address
	naming  cloud.PrivateDNS
}

// readNICs reads the interfaces of a request: its NetworkInterface blocks, or
// the parameters for the only one.
func (l *launch) readNICs(in *wire.RunInstancesInput) error {
	if len(in.NetworkInterfaces) == 0 {
		n := nicSpec{subnetID: query.Val(in.SubnetId), groups: in.SecurityGroupIds}
		for _, name := range in.SecurityGroups {
			if cloud.CheckID("sg", name) == nil { // tools of EC2-Classic's time put ids here
				n.groups = append(n.groups, name)
			} else {
				n.groupNames = append(n.groupNames, name)
			}
		}
		if len(n.groupNames) > 0 && n.subnetID != "" { // names are of the default VPC's groups
			return cloud.Faultf("InvalidParameterCombination",
				"The parameter groupName cannot be used with the parameter subnet")
		}
		var err error
		if v := query.Val(in.PrivateIpAddress); v != "" {
			if n.ip, err = action.ParseIPv4("privateIpAddress", v); err != nil {
				return err
			}
		}
		if n.ipv6, err = network.ReadIPv6(in.Ipv6AddressCount, in.Ipv6Addresses, in.EnablePrimaryIpv6); err != nil {
			return err
		}
		n.privateDNS = in.PrivateDnsNameOptions
		l.nics = []nicSpec{n}
		return l.checkNICs()
	}
	both := func(what string) error {
		return cloud.Faultf("InvalidParameterCombination",
			"Network interfaces and an instance-level %s may not be specified on the same request", what)
	}
	switch {
	case query.Val(in.SubnetId) != "":
		return both("subnet ID")
	case len(in.SecurityGroupIds)+len(in.SecurityGroups) > 0:
		return both("security groups")
	case query.Val(in.PrivateIpAddress) != "":
		return both("private IP address")
	case query.Val(in.Ipv6AddressCount) != 0 || len(in.Ipv6Addresses) > 0 || query.Val(in.EnablePrimaryIpv6):
		return both("IPv6 address")
	}
	for i := range in.NetworkInterfaces {
		n, err := readNIC(&in.NetworkInterfaces[i])
		if err != nil {
			return err
		}
		l.nics = append(l.nics, n)
	}
	slices.SortFunc(l.nics, func(a, b nicSpec) int { return int(a.index - b.index) })
	l.nics[0].privateDNS = in.PrivateDnsNameOptions
	return l.checkNICs()
}

// readNIC reads one NetworkInterface block.
func readNIC(in *wire.InstanceNetworkInterfaceSpecification) (n nicSpec, err error) {
	switch {
	case in.DeviceIndex == nil:
		return n, action.Missing("NetworkInterface.DeviceIndex")
	case query.Val(in.InterfaceType) != "" && *in.InterfaceType != "interface":
		return n, action.Unsupported("The interface type '" + cloud.Clip(*in.InterfaceType) + "'")
	case query.Val(in.NetworkCardIndex) != 0:
		return n, action.Unsupported("A NetworkCardIndex other than 0")
	case query.Val(in.AssociateCarrierIpAddress) || query.Val(query.Val(in.EnaSrdSpecification).EnaSrdEnabled) ||
		in.ConnectionTrackingSpecification != nil || in.EnaQueueCount != nil:
		return n, action.Unsupported("A carrier address, ENA Express or connection tracking setting of an interface")
	}
	if query.Val(in.SecondaryPrivateIpAddressCount) < 0 {
		return n, cloud.Faultf("InvalidParameterValue",
			"Value (%d) for parameter secondaryPrivateIpAddressCount is invalid. It must not be negative.",
			*in.SecondaryPrivateIpAddressCount)
	}
	n = nicSpec{index: *in.DeviceIndex, existing: query.Val(in.NetworkInterfaceId),
		subnetID: query.Val(in.SubnetId), groups: in.Groups,
		description: query.Val(in.Description), public: in.AssociatePublicIpAddress,
		more: int(min(query.Val(in.SecondaryPrivateIpAddressCount), 1<<16))}
	n.keep = in.DeleteOnTermination != nil && !*in.DeleteOnTermination || in.DeleteOnTermination == nil && n.existing != ""
	if n.ipv6, err = network.ReadIPv6(in.Ipv6AddressCount, in.Ipv6Addresses, in.PrimaryIpv6); err != nil {
		return n, err
	}
	n.prefixes, err = network.ReadPrefixes(in.Ipv4Prefixes, in.Ipv4PrefixCount, in.Ipv6Prefixes, in.Ipv6PrefixCount)
	if err != nil {
		return n, err
	}
	if n.existing != "" {
		if !n.keep {
			return n, cloud.Faultf("InvalidParameterCombination",
				"A network interface may not specify a network interface ID and delete on termination as true")
		}
		if n.subnetID != "" || len(n.groups) > 0 || query.Val(in.PrivateIpAddress) != "" ||
			len(in.PrivateIpAddresses) > 0 || n.more > 0 || n.public != nil || n.ipv6.Any() || n.prefixes.Any() {
			return n, cloud.Faultf("InvalidParameterCombination",
				"A subnet, groups or addresses cannot be specified for the existing interface '%s'.", cloud.Clip(n.existing))
		}
		return n, cloud.CheckID("eni", n.existing)
	}
	if v := query.Val(in.PrivateIpAddress); v != "" {
		if n.ip, err = action.ParseIPv4("privateIpAddress", v); err != nil {
			return n, err
		}
	}
	if n.more > 0 && slices.ContainsFunc(in.PrivateIpAddresses, func(a wire.PrivateIpAddressSpecification) bool {
		return !query.Val(a.Primary)
	}) {
		return n, cloud.Faultf("InvalidParameterCombination",
			"Specify either secondary private IP addresses or their count for a network interface, not both.")
	}
	for _, a := range in.PrivateIpAddresses {
		ip, err := action.ParseIPv4("privateIpAddress", query.Val(a.PrivateIpAddress))
		if err != nil {
			return n, err
		}
		switch {
		case !query.Val(a.Primary):
			n.secondary = append(n.secondary, ip)
		case n.ip.IsValid() && n.ip != ip:
			return n, cloud.Faultf("InvalidParameterCombination", "Only one primary private IP address can be specified.")
		default:
			n.ip = ip
		}
	}
	return n, nil
}

// checkNICs checks what holds for all interfaces together.
func (l *launch) checkNICs() error {
	if most := l.typ.MaxInterfaces(); len(l.nics) > most {
		return cloud.Faultf("AttachmentLimitExceeded", "Interface count %d exceeds the limit for %s, which is %d.",
			len(l.nics), l.typ.Name, most)
	}
	for i := range l.nics {
		n := &l.nics[i]
		switch {
		case l.nics[0].index != 0 || n.index > 31 || i > 0 && n.index == l.nics[i-1].index:
			return cloud.Faultf("InvalidParameterValue",
				"The device indices of the network interfaces must start at 0, differ, and be at most 31.")
		case query.Val(n.public) && len(l.nics) > 1:
			return cloud.Faultf("InvalidParameterCombination",
				"The associatePublicIPAddress parameter can only be specified for an instance with one network interface.")
		case l.max > 1 && (n.ip.IsValid() || len(n.secondary)+len(n.ipv6.Named)+len(n.prefixes.Named) > 0 ||
			n.existing != ""):
			return cloud.Faultf("InvalidParameterCombination",
				"A private address or an existing network interface can be given to one instance only; maxCount is %d.", l.max)
		case 1+len(n.secondary)+n.more > cloud.MaxPrivateIPs:
			return cloud.Faultf("InvalidInterface.IpAddressLimitExceeded",
				"An interface can have at most %d private addresses.", cloud.MaxPrivateIPs)
		}
		if err := action.CheckIDs("sg", n.groups...); err != nil {
			return err
		}
		if n.subnetID != "" {
			if err := action.CheckIDs("subnet", n.subnetID); err != nil {
				return err
			}
		}
	}
	return nil
}

// subnetsFor returns the subnets in one of which the primary interface may be.
func (l *launch) subnetsFor(ctx context.Context, tx store.Tx, zones []string) ([]cloud.Subnet, error) {
	n := l.nics[0]
	id := n.subnetID
	if n.existing != "" {
		eni, err := action.Refer(ctx, tx, ec2.Interfaces, n.existing)
		if err != nil {
			return nil, err
		}
		id = eni.SubnetID
	}
	if id != "" {
		sub, err := action.Get(ctx, tx, ec2.Subnets, id)
		if err == nil && l.zone != "" && sub.Zone != l.zone {
			err = cloud.Faultf("InvalidParameterValue", "The subnet '%s' is in zone %s, not in %s.", id, sub.Zone,
				cloud.Clip(l.zone))
		}
		return []cloud.Subnet{sub}, err
	}
	vpc, err := action.DefaultVpc(ctx, tx.Rx)
	if err != nil {
		return nil, err
	}
	all, err := ec2.SubnetsOfVpc(ctx, tx.Rx, vpc.ID)
	if err != nil {
		return nil, err
	}
	subs := action.Keep(all, func(sub cloud.Subnet) bool { return sub.Default && (l.zone == "" || sub.Zone == l.zone) })
	switch {
	case len(subs) > 0:
		return subs, nil
	case slices.Contains(zones, l.zone):
		return nil, cloud.Faultf("InvalidInput", "No default subnet for availability zone: '%s'.", l.zone)
	case l.zone != "":
		return nil, cloud.Faultf("InvalidParameterValue", "Invalid availability zone: [%s]", cloud.Clip(l.zone))
	}
	return nil, cloud.Faultf("MissingInput", "No default subnet exists; specify a subnet.")
}

// planNICs resolves what the interfaces name, the primary one being in sub, and
// notes the names of the groups.
func (l *launch) planNICs(ctx context.Context, tx store.Tx, sub cloud.Subnet, names group.Names) ([]nicPlan, error) {
	plans := make([]nicPlan, len(l.nics))
	for i, n := range l.nics {
		p := nicPlan{nicSpec: n, subnet: sub}
		var err error
		switch {
		case n.existing != "":
			if p.eni, err = freeInterface(ctx, tx, n.existing); err != nil {
				return nil, err
			}
			p.attach, n.subnetID = true, p.eni.SubnetID
			fallthrough
		case i > 0 && n.subnetID != "":
			if p.subnet, err = action.Get(ctx, tx, ec2.Subnets, n.subnetID); err != nil {
				return nil, err
			}
		}
		if p.subnet.Zone != sub.Zone || p.subnet.VpcID != sub.VpcID {
			return nil, cloud.Faultf("InvalidParameterCombination",
				"All interfaces of an instance must be in one zone and one VPC; '%s' and '%s' are not.", sub.ID, p.subnet.ID)
		}
		if !p.attach {
			if p.groups = l.found.groups; i > 0 {
				p.groups, err = names.Resolve(ctx, tx, p.subnet.VpcID, n.groups, n.groupNames)
			}
			if err != nil {
				return nil, err
			}
			for _, ip := range slices.Concat(n.secondary, n.ipv6.Named, []netip.Addr{n.ip}) {
				if !ip.IsValid() {
					continue
				}
				if err := p.subnet.Check(ip); err != nil {
					return nil, err
				}
			}
			p.publicN = l.getsPublicIP(&n, &p.subnet, l.public)
			if p.publicN && p.subnet.IPv6Only() {
				return nil, cloud.Faultf("InvalidParameterCombination",
					"The subnet %s is IPv6-only; an instance in it cannot have a public IPv4 address.", p.subnet.ID)
			}
		}
		if i == 0 {
			if p.naming, err = launchPrivateDNS(&p.subnet, n.privateDNS); err != nil {
				return nil, err
			}
		}
		plans[i] = p
	}
	return plans, nil
}

// getsPublicIP reports whether a new interface is to get a public address. The subnet's setting applies only if there
// is a pool, and not to one of several interfaces (EC2 docs: "Public IPv4 addresses").
func (l *launch) getsPublicIP(n *nicSpec, subnet *cloud.Subnet, pool cloud.PublicRange) bool {
	return query.Val(n.public) || n.public == nil && len(l.nics) == 1 && subnet.MapPublic && pool.Prefix.IsValid()
}

// freeInterface returns an interface that can be attached.
func freeInterface(ctx context.Context, tx store.Tx, id string) (cloud.Interface, error) {
	eni, err := action.Get(ctx, tx, ec2.Interfaces, id)
	if err == nil && eni.InstanceID != "" {
		err = cloud.Faultf("InvalidNetworkInterface.InUse", "Interface: [%s] in use.", id)
	}
	return eni, err
}
