package network

import (
	"context"
	"net/netip"
	"slices"
	"strconv"

	"eucad/api/ec2/action"
	"eucad/api/ec2/group"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

var interfaceActions = action.Table[*Server]{
	"DescribeNetworkInterfaceAttribute": action.Read((*Server).describeNetworkInterfaceAttribute),
	"DescribeNetworkInterfaces":         action.Read((*Server).describeNetworkInterfaces),
}

func nicID(n *NIC) string { return n.ID }

// describeNetworkInterfaces tells about network interfaces.
func (s *Server) describeNetworkInterfaces(
	ctx context.Context, rx store.Rx, in *wire.DescribeNetworkInterfacesInput,
) (*wire.DescribeNetworkInterfacesOutput, error) {
	sel := action.Selection{Param: "networkInterfaceIds", Prefix: "eni", IDs: in.NetworkInterfaceIds,
		Filters: in.Filters, Max: in.MaxResults, Token: in.NextToken}
	attachments, _ := action.Exact(in.Filters, "attachment.attachment-id")
	sel.Index.SQL = map[string]ec2.Lookup{"attachment.instance-id": ec2.InterfacesByInstance,
		"group-id": ec2.InterfacesByGroup}
	page, next, err := action.Choose(ctx, s.Env, rx, sel, s.nicFilters(), nicID, func(at *action.Cursor) ([]NIC, error) {
		list, err := action.NextAs(ctx, rx, ec2.Interfaces, at,
			func(list []cloud.Interface) ([]NIC, error) { return s.nicForms(ctx, rx, list) })
		if err != nil {
			return nil, err
		}
		nics, err := s.readNICs(ctx, rx, list...)
		for i := range nics {
			if d := nics[i].RecentDetachment(rx.Now()); d != nil && slices.Contains(attachments, d.AttachmentID) {
				nics[i].detached = d
			}
		}
		return nics, err
	})
	if err != nil {
		return nil, err
	}
	out := &wire.DescribeNetworkInterfacesOutput{NextToken: next,
		NetworkInterfaces: make([]wire.NetworkInterface, len(page))}
	for n := range page {
		out.NetworkInterfaces[n] = s.wireInterface(&page[n].Row, page[n].Tags)
	}
	return out, nil
}

// nicForms returns interfaces, and once more those that may show an ended attachment. The store reports a change of an
// address as one of its interface, and groups keep their names.
func (s *Server) nicForms(ctx context.Context, rx store.Rx, list []cloud.Interface) ([]NIC, error) {
	nics, err := s.readNICs(ctx, rx, list...)
	for _, n := range nics {
		if n.Detached != nil {
			n.detached = n.Detached
			nics = append(nics, n)
		}
	}
	return nics, err
}

// readNICs returns interfaces with their groups and addresses.
func (s *Server) readNICs(ctx context.Context, rx store.Rx, list ...cloud.Interface) ([]NIC, error) {
	names := group.Names{}
	out := make([]NIC, len(list))
	addresses, err := ec2.AddressesOfInterfaces(ctx, rx,
		action.Each(list, func(n *cloud.Interface) string { return n.ID }))
	if err != nil {
		return nil, err
	}
	for i, n := range list {
		groups, err := names.Of(ctx, rx, n.AccountID, n.Groups)
		if err != nil {
			return nil, err
		}
		out[i] = NIC{Interface: n, GroupSet: groups, Addresses: addresses[n.ID],
			PrivateName: cloud.PrivateName(n.PrivateIP, s.Cfg.Region)}
	}
	return out, nil
}

func (s *Server) wireInterface(n *NIC, tags []cloud.Tag) wire.NetworkInterface {
	w := wire.NetworkInterface{
		NetworkInterfaceId: &n.ID,
		SubnetId:           &n.SubnetID,
		VpcId:              &n.VpcID,
		AvailabilityZone:   &n.Zone,
		AvailabilityZoneId: new(s.Cfg.ZoneID(n.Zone)),
		Description:        &n.Description,
		OwnerId:            &n.AccountID,
		RequesterManaged:   new(n.Manager != ""),
		RequesterId:        action.Opt(n.requester()),
		Status:             new(nicStatus(n)),
		MacAddress:         &n.MAC,
		PrivateIpAddress:   action.Opt(n.PrimaryIP()),
		PrivateDnsName:     action.Opt(n.PrivateName),
		Ipv6Native:         new(n.IPv6Only()),
		SourceDestCheck:    new(!n.NoSourceDestCheck),
		Groups:             n.GroupSet,
		InterfaceType:      new(n.kind()),
		Association:        s.wireLead(n, n.PrivateIP),
		TagSet:             action.WireTags(tags),
	}
	w.Attachment = wireAttachment(&n.Interface)
	if d := n.detached; d != nil {
		w.Attachment = &wire.NetworkInterfaceAttachment{AttachmentId: &d.AttachmentID, InstanceId: &d.InstanceID,
			InstanceOwnerId: &n.AccountID, DeviceIndex: &d.DeviceIndex, NetworkCardIndex: new(int64(0)),
			Status: new("detached"), DeleteOnTermination: new(false)}
	}
	for k, ip := range n.IPv6 {
		w.Ipv6Addresses = append(w.Ipv6Addresses, wire.NetworkInterfaceIpv6Address{Ipv6Address: new(ip.String()),
			IsPrimaryIpv6: new(n.PrimaryIPv6 && k == 0)})
	}
	ipv4, ipv6 := cloud.SplitPrefixes(n.Prefixes)
	w.Ipv4Prefixes = wireIPv4Prefixes(ipv4)
	for _, p := range ipv6 {
		w.Ipv6Prefixes = append(w.Ipv6Prefixes, wire.Ipv6PrefixSpecification{Ipv6Prefix: new(p.String())})
	}
	if len(n.IPv6) > 0 {
		w.Ipv6Address = w.Ipv6Addresses[0].Ipv6Address
	}
	for k, ip := range n.IPv4() {
		w.PrivateIpAddresses = append(w.PrivateIpAddresses,
			wire.NetworkInterfacePrivateIpAddress{PrivateIpAddress: new(ip.String()),
				PrivateDnsName: new(cloud.PrivateName(ip, s.Cfg.Region)), Primary: new(k == 0),
				Association: s.wireLead(n, ip)})
	}
	return w
}

// wireAttachment returns what has an interface, nil for nothing.
func wireAttachment(n *cloud.Interface) *wire.NetworkInterfaceAttachment {
	owner := attachmentOwner(n)
	if owner == "" {
		return nil
	}
	return &wire.NetworkInterfaceAttachment{AttachmentId: &n.AttachmentID, InstanceId: action.Opt(shownInstance(n)),
		InstanceOwnerId: &owner, DeviceIndex: &n.DeviceIndex, NetworkCardIndex: new(int64(0)),
		Status: new("attached"), AttachTime: &n.Attached, DeleteOnTermination: &n.DeleteOnTermination}
}

// describeNetworkInterfaceAttribute tells about one attribute of an interface, or of all
// those that it can be asked for when it names none.
func (s *Server) describeNetworkInterfaceAttribute(
	ctx context.Context, rx store.Rx, in *wire.DescribeNetworkInterfaceAttributeInput,
) (*wire.DescribeNetworkInterfaceAttributeOutput, error) {
	n, err := action.Get(ctx, rx, ec2.Interfaces, *in.NetworkInterfaceId)
	if err != nil {
		return nil, err
	}
	out := &wire.DescribeNetworkInterfaceAttributeOutput{NetworkInterfaceId: &n.ID}
	switch attribute := query.Val(in.Attribute); attribute {
	case "description":
		out.Description = &wire.AttributeValue{Value: &n.Description}
	case "groupSet":
		out.Groups, err = group.Names{}.Of(ctx, rx, n.AccountID, n.Groups)
	case "sourceDestCheck":
		out.SourceDestCheck = &wire.AttributeBooleanValue{Value: new(!n.NoSourceDestCheck)}
	case "attachment":
		out.Attachment = wireAttachment(&n)
	case "associatePublicIpAddress":
		out.AssociatePublicIpAddress = &n.WantsPublic
	default:
		return nil, action.UnknownAttribute("attribute", attribute)
	}
	return out, err
}

func attachmentID(n *NIC) string {
	if n.detached != nil {
		return n.detached.AttachmentID
	}
	return n.AttachmentID
}

func attachmentStatus(n *NIC) string {
	switch {
	case n.detached != nil:
		return "detached"
	case n.InstanceID != "" || n.OfBalancer():
		return "attached"
	}
	return ""
}

func nicStatus(n *NIC) string {
	if n.InstanceID == "" && n.Manager == "" {
		return "available"
	}
	return "in-use"
}

// wireLead returns the public address that leads to ip of n, nil for none. One
// that the instance got by itself has neither allocation nor association to act on.
func (s *Server) wireLead(n *NIC, ip netip.Addr) *wire.NetworkInterfaceAssociation {
	a, ok := n.Public(ip)
	if !ok {
		return nil
	}
	w := &wire.NetworkInterfaceAssociation{PublicIp: new(a.IP.String()),
		PublicDnsName: new(a.DNSName(s.Cfg.Region, s.Cfg.Domain)),
		IpOwnerId:     new(AddressOwner(&a))}
	if !a.Auto {
		w.AllocationId, w.AssociationId = &a.ID, &a.AssociationID
	}
	return w
}

// nicFilters are EC2's filters for network interfaces. Those of what
// interfaces here never have (operators, …) match nothing.
func (s *Server) nicFilters() query.Fields[action.Tagged[NIC]] {
	leads := func(get func(*cloud.Address) string) func(action.Tagged[NIC]) []string {
		return action.Fields(func(n *NIC) []string { return action.Each(n.Addresses, get) })
	}
	elastic := func(get func(*cloud.Address) string) func(action.Tagged[NIC]) []string {
		return leads(func(a *cloud.Address) string {
			if a.Auto {
				return ""
			}
			return get(a)
		})
	}
	attached := func(get func(*NIC) string) func(action.Tagged[NIC]) []string {
		return action.Field(func(n *NIC) string {
			if n.InstanceID == "" && !n.OfBalancer() {
				return ""
			}
			return get(n)
		})
	}
	publicIP := leads(func(a *cloud.Address) string { return a.IP.String() })
	publicName := leads(func(a *cloud.Address) string { return a.DNSName(s.Cfg.Region, s.Cfg.Domain) })
	none := action.Always[NIC]("")
	return query.Fields[action.Tagged[NIC]]{
		"addresses.association.owner-id":  leads(AddressOwner),
		"addresses.association.public-ip": publicIP,
		"addresses.primary":               action.Fields(Primaries),
		"addresses.private-ip-address":    action.Fields(func(n *NIC) []string { return PrivateIPs(n) }),
		"association.allocation-id":       elastic(func(a *cloud.Address) string { return a.ID }),
		"association.association-id":      elastic(func(a *cloud.Address) string { return a.AssociationID }),
		"association.ip-owner-id":         leads(AddressOwner),
		"association.public-dns-name":     publicName,
		"association.public-ip":           publicIP,
		"attachment.attach-time":          attached(func(n *NIC) string { return action.Instant(n.Attached)[0] }),
		"attachment.attachment-id":        action.Field(attachmentID),
		"attachment.delete-on-termination": attached(func(n *NIC) string {
			return strconv.FormatBool(n.DeleteOnTermination)
		}),
		"attachment.device-index":      attached(func(n *NIC) string { return strconv.FormatInt(n.DeviceIndex, 10) }),
		"attachment.instance-id":       attached(func(n *NIC) string { return shownInstance(&n.Interface) }),
		"attachment.instance-owner-id": attached(func(n *NIC) string { return attachmentOwner(&n.Interface) }),
		"attachment.nat-gateway-id":    none,
		"attachment.status":            action.Field(attachmentStatus),
		"availability-zone":            action.Field(func(n *NIC) string { return n.Zone }),
		"availability-zone-id":         action.Fields(func(n *NIC) []string { return s.Cfg.ZoneIDs(n.Zone) }),
		"description":                  action.Field(func(n *NIC) string { return n.Description }),
		"group-id":                     action.Fields(func(n *NIC) []string { return n.Groups }),
		"group-name": action.Fields(func(n *NIC) []string {
			return action.Each(n.GroupSet, func(g *wire.GroupIdentifier) string { return *g.GroupName })
		}),
		"interface-type":              action.Field((*NIC).kind),
		"ipv6-addresses.ipv6-address": action.Fields(IPv6Texts),
		"mac-address":                 action.Field(func(n *NIC) string { return n.MAC }),
		"network-interface-id":        action.Field(nicID),
		"operator.managed":            action.Always[NIC]("false"),
		"operator.principal":          none,
		"owner-id":                    action.Field(func(n *NIC) string { return n.AccountID }),
		"private-dns-name":            action.Field(func(n *NIC) string { return n.PrivateName }),
		"private-ip-address":          action.Field((*NIC).PrimaryIP),
		"requester-id":                action.Field((*NIC).requester),
		"requester-managed":           action.Truth(func(n *NIC) bool { return n.Manager != "" }),
		"source-dest-check":           action.Truth(func(n *NIC) bool { return !n.NoSourceDestCheck }),
		"status":                      action.Field(nicStatus),
		"subnet-id":                   action.Field(func(n *NIC) string { return n.SubnetID }),
		"vpc-id":                      action.Field(func(n *NIC) string { return n.VpcID }),
	}
}
