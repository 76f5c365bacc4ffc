package network

import (
	"context"

	"eucad/api/ec2/action"
	"eucad/api/ec2/group"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

var interfaceChangeActions = action.Table[*Server]{
	"CreateNetworkInterface":          action.Write((*Server).createNetworkInterface),
	"DeleteNetworkInterface":          action.Write((*Server).deleteNetworkInterface),
	"ModifyNetworkInterfaceAttribute": action.Write((*Server).modifyNetworkInterfaceAttribute),
	"ResetNetworkInterfaceAttribute":  action.Write((*Server).resetNetworkInterfaceAttribute),
}

// createNetworkInterface makes an interface that no instance has yet.
func (s *Server) createNetworkInterface(
	ctx context.Context, tx store.Tx, in *wire.CreateNetworkInterfaceInput,
) (*wire.CreateNetworkInterfaceOutput, error) {
	tags, err := action.ReadTagSpecifications(ctx, in.TagSpecifications, "network-interface")
	if err != nil {
		return nil, err
	}
	n := cloud.Interface{AccountID: action.Account(ctx), Description: query.Val(in.Description)}
	more, err := readAddresses(&n, in)
	if err != nil {
		return nil, err
	}
	prefixes, err := ReadPrefixes(in.Ipv4Prefixes, in.Ipv4PrefixCount, in.Ipv6Prefixes, in.Ipv6PrefixCount)
	if err != nil {
		return nil, err
	}
	n.Prefixes = prefixes.Named
	if len(n.Description) > group.MaxText {
		return nil, cloud.Faultf("InvalidParameterValue", "A description can have at most %d bytes.", group.MaxText)
	}
	sub, err := action.Get(ctx, tx, ec2.Subnets, *in.SubnetId)
	if err != nil {
		return nil, err
	}
	if n.Groups, err = group.Resolve(ctx, tx, sub.VpcID, in.Groups, nil); err != nil {
		return nil, err
	}
	if err := action.Allow(ctx, tx.Rx, cloud.QuotaInterfaces, 1); err != nil {
		return nil, err
	}
	if err := ec2.NewInterface(ctx, tx, sub, &n, more, sub.IPv6For(in.Ipv6AddressCount, len(n.IPv6))); err != nil {
		return nil, err
	}
	if _, err := ec2.AddPrefixes(ctx, tx, &n, nil, prefixes.IPv4, prefixes.IPv6); err != nil {
		return nil, err
	}
	if err := tags.Put(ctx, tx, "network-interface", n.ID); err != nil {
		return nil, err
	}
	nics, err := s.readNICs(ctx, tx.Rx, n)
	if err != nil {
		return nil, err
	}
	w := s.wireInterface(&nics[0], tags["network-interface"])
	return &wire.CreateNetworkInterfaceOutput{NetworkInterface: &w, ClientToken: in.ClientToken}, nil
}

// readAddresses reads the addresses that a new interface is to have, and returns how many
// private ones there are to be beside those that the request names.
func readAddresses(n *cloud.Interface, in *wire.CreateNetworkInterfaceInput) (more int, err error) {
	switch {
	case query.Val(in.InterfaceType) != "" && *in.InterfaceType != "interface":
		return 0, action.Unsupported("The interface type '" + cloud.Clip(*in.InterfaceType) + "'")
	case in.ConnectionTrackingSpecification != nil || in.Operator != nil:
		return 0, action.Unsupported("ConnectionTrackingSpecification or Operator on a network interface")
	}
	want, err := ReadIPv6(in.Ipv6AddressCount, in.Ipv6Addresses, in.EnablePrimaryIpv6)
	if err != nil {
		return 0, err
	}
	n.IPv6, n.PrimaryIPv6 = want.Named, want.Primary
	if in.PrivateIpAddress != nil {
		if n.PrivateIP, err = action.ParseIPv4("privateIpAddress", *in.PrivateIpAddress); err != nil {
			return 0, err
		}
	}
	for _, a := range in.PrivateIpAddresses {
		ip, err := action.ParseIPv4("privateIpAddress", query.Val(a.PrivateIpAddress))
		switch {
		case err != nil:
			return 0, err
		case !query.Val(a.Primary):
			n.Secondary = append(n.Secondary, ip)
		case n.PrivateIP.IsValid() && n.PrivateIP != ip:
			return 0, cloud.Faultf("InvalidParameterCombination", "Only one primary private IP address can be specified.")
		default:
			n.PrivateIP = ip
		}
	}
	count := query.Val(in.SecondaryPrivateIpAddressCount)
	switch {
	case count != 0 && len(n.Secondary) > 0:
		return 0, cloud.Faultf("InvalidParameterCombination",
			"Specify either secondary private IP addresses or their count, not both.")
	case count < 0:
		return 0, cloud.Faultf("InvalidParameterValue",
			"Value (%d) for parameter secondaryPrivateIpAddressCount is invalid. It must not be negative.", count)
	}
	return int(min(count, cloud.MaxPrivateIPs)), nil
}

// resetNetworkInterfaceAttribute has an interface check sources and destinations again.
func (s *Server) resetNetworkInterfaceAttribute(
	ctx context.Context, tx store.Tx, in *wire.ResetNetworkInterfaceAttributeInput,
) (*wire.ResetNetworkInterfaceAttributeOutput, error) {
	if in.SourceDestCheck == nil {
		return nil, action.Missing("sourceDestCheck")
	}
	n, err := action.Get(ctx, tx, ec2.Interfaces, *in.NetworkInterfaceId)
	if err != nil {
		return nil, err
	}
	n.NoSourceDestCheck = false
	return nil, ec2.Interfaces.Put(ctx, tx, n)
}

// deleteNetworkInterface deletes an interface that no instance has.
func (s *Server) deleteNetworkInterface(
	ctx context.Context, tx store.Tx, in *wire.DeleteNetworkInterfaceInput,
) (*wire.DeleteNetworkInterfaceOutput, error) {
	id := query.Val(in.NetworkInterfaceId)
	if id == "" {
		return nil, action.Missing("NetworkInterfaceId")
	}
	n, err := action.Get(ctx, tx, ec2.Interfaces, id)
	if err != nil {
		return nil, err
	}
	return nil, ec2.EndInterface(ctx, tx, n)
}

// modifyNetworkInterfaceAttribute changes one attribute of an interface.
func (s *Server) modifyNetworkInterfaceAttribute(
	ctx context.Context, tx store.Tx, in *wire.ModifyNetworkInterfaceAttributeInput,
) (*wire.ModifyNetworkInterfaceAttributeOutput, error) {
	id := query.Val(in.NetworkInterfaceId)
	if err := action.CheckIDs("eni", id); err != nil {
		return nil, err
	}
	change, err := nicChange(in)
	if err != nil {
		return nil, err
	}
	n, err := action.Get(ctx, tx, ec2.Interfaces, id)
	if err != nil {
		return nil, err
	}
	if err := change(ctx, tx, &n); err != nil {
		return nil, err
	}
	return nil, ec2.Interfaces.Put(ctx, tx, n)
}

// nicChange returns the one change that a request asks for.
func nicChange(
	in *wire.ModifyNetworkInterfaceAttributeInput,
) (func(context.Context, store.Tx, *cloud.Interface) error, error) {
	type change = func(context.Context, store.Tx, *cloud.Interface) error
	express := query.Val(in.EnaSrdSpecification)
	if in.AssociatePublicIpAddress != nil || query.Val(express.EnaSrdEnabled) ||
		query.Val(query.Val(express.EnaSrdUdpSpecification).EnaSrdUdpEnabled) ||
		in.ConnectionTrackingSpecification != nil || len(in.AssociatedSubnetIds) > 0 {
		return nil, action.Unsupported(
			"Modifying an interface attribute other than groups, description, attachment or source/destination check",
		)
	}
	var all []change
	if in.Description != nil {
		all = append(all, func(_ context.Context, _ store.Tx, n *cloud.Interface) error {
			if len(query.Val(in.Description.Value)) > group.MaxText {
				return cloud.Faultf("InvalidParameterValue", "A description can have at most %d bytes.", group.MaxText)
			}
			n.Description = query.Val(in.Description.Value)
			return nil
		})
	}
	if in.SourceDestCheck != nil && in.SourceDestCheck.Value != nil {
		all = append(all, func(_ context.Context, _ store.Tx, n *cloud.Interface) error {
			n.NoSourceDestCheck = !*in.SourceDestCheck.Value
			return nil
		})
	}
	if in.EnablePrimaryIpv6 != nil {
		all = append(all, func(_ context.Context, _ store.Tx, n *cloud.Interface) error {
			return n.SetPrimaryIPv6(*in.EnablePrimaryIpv6)
		})
	}
	if len(in.Groups) > 0 {
		all = append(all, func(ctx context.Context, tx store.Tx, n *cloud.Interface) (err error) {
			n.Groups, err = group.Resolve(ctx, tx, n.VpcID, in.Groups, nil)
			return err
		})
	}
	if in.Attachment != nil {
		all = append(all, func(_ context.Context, _ store.Tx, n *cloud.Interface) error {
			return changeAttachment(n, in.Attachment)
		})
	}
	if in.EnaSrdSpecification != nil { // it turns ENA Express off, as it always is
		all = append(all, func(context.Context, store.Tx, *cloud.Interface) error { return nil })
	}
	if len(all) != 1 {
		return nil, cloud.Faultf("InvalidParameterCombination",
			"A request must modify exactly one interface attribute; you specified %d.", len(all))
	}
	return all[0], nil
}

func changeAttachment(n *cloud.Interface, in *wire.NetworkInterfaceAttachmentChanges) error {
	id := query.Val(in.AttachmentId)
	switch {
	case in.EnaQueueCount != nil:
		return action.Unsupported("An ENA queue count")
	case id == "":
		return action.Missing("Attachment.AttachmentId")
	case in.DeleteOnTermination == nil && in.DefaultEnaQueueCount == nil: // every interface has the default count
		return action.Missing("Attachment.DeleteOnTermination")
	case n.InstanceID == "" || n.AttachmentID != id:
		return cloud.Faultf("InvalidAttachmentID.NotFound",
			"The attachment '%s' does not exist on the interface '%s'", cloud.Clip(id), n.ID)
	}
	if in.DeleteOnTermination != nil {
		n.DeleteOnTermination = *in.DeleteOnTermination
	}
	return nil
}
