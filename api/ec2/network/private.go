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

var privateActions = action.Table[*Server]{
	"AssignPrivateIpAddresses":   action.Write((*Server).assignPrivateIpAddresses),
	"UnassignPrivateIpAddresses": action.Write((*Server).unassignPrivateIpAddresses),
}

// assignPrivateIpAddresses gives an interface secondary private addresses.
func (s *Server) assignPrivateIpAddresses(
	ctx context.Context, tx store.Tx, in *wire.AssignPrivateIpAddressesInput,
) (*wire.AssignPrivateIpAddressesOutput, error) {
	more := query.Val(in.SecondaryPrivateIpAddressCount)
	prefixes, err := readPrefixes(in.Ipv4Prefixes, in.Ipv4PrefixCount, false)
	switch {
	case err != nil:
		return nil, err
	case prefixes.Any() && (more != 0 || len(in.PrivateIpAddresses) > 0):
		return nil, addressesOrPrefixes()
	case more != 0 && len(in.PrivateIpAddresses) > 0:
		return nil, cloud.Faultf("InvalidParameterCombination",
			"Specify either secondary private IP addresses or their count, not both.")
	case more == 0 && len(in.PrivateIpAddresses) == 0 && !prefixes.Any():
		return nil, action.Missing("secondaryPrivateIpAddressCount")
	case more < 0 || more >= cloud.MaxPrivateIPs:
		return nil, cloud.Faultf("PrivateIpAddressLimitExceeded", "An interface can have at most %d private addresses.",
			cloud.MaxPrivateIPs)
	}
	ips, err := parseIPs(in.PrivateIpAddresses)
	if err != nil {
		return nil, err
	}
	n, err := action.Get(ctx, tx, ec2.Interfaces, *in.NetworkInterfaceId)
	if err != nil {
		return nil, err
	}
	if prefixes.Any() {
		added, err := ec2.AddPrefixes(ctx, tx, &n, prefixes.Named, prefixes.IPv4, 0)
		return &wire.AssignPrivateIpAddressesOutput{NetworkInterfaceId: &n.ID,
			AssignedIpv4Prefixes: wireIPv4Prefixes(added)}, err
	}
	added, err := ec2.AddPrivate(ctx, tx, &n, ips, int(more), query.Val(in.AllowReassignment))
	out := &wire.AssignPrivateIpAddressesOutput{NetworkInterfaceId: &n.ID}
	for _, ip := range added {
		out.AssignedPrivateIpAddresses = append(out.AssignedPrivateIpAddresses,
			wire.AssignedPrivateIpAddress{PrivateIpAddress: new(ip.String())})
	}
	return out, err
}

// unassignPrivateIpAddresses takes secondary private addresses from an interface.
func (s *Server) unassignPrivateIpAddresses(
	ctx context.Context, tx store.Tx, in *wire.UnassignPrivateIpAddressesInput,
) (*wire.UnassignPrivateIpAddressesOutput, error) {
	prefixes, err := readPrefixes(in.Ipv4Prefixes, nil, false)
	switch {
	case err != nil:
		return nil, err
	case len(in.PrivateIpAddresses) == 0 && !prefixes.Any():
		return nil, action.Missing("privateIpAddress")
	}
	ips, err := parseIPs(in.PrivateIpAddresses)
	if err != nil {
		return nil, err
	}
	n, err := action.Get(ctx, tx, ec2.Interfaces, *in.NetworkInterfaceId)
	if err != nil {
		return nil, err
	}
	if err := ec2.RemovePrefixes(ctx, tx, &n, prefixes.Named...); err != nil {
		return nil, err
	}
	return nil, ec2.RemovePrivate(ctx, tx, &n, ips...)
}

func parseIPs(texts []string) ([]netip.Addr, error) {
	var out []netip.Addr
	for _, t := range texts {
		ip, err := action.ParseIPv4("privateIpAddress", t)
		if err != nil {
			return nil, err
		}
		out = append(out, ip)
	}
	return out, nil
}
