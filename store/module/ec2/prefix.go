package ec2

import (
	"context"
	"encoding/binary"
	"net/netip"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
)

// A delegated prefix is claimed in the table private_address by its cloud.PrefixAddrs. For IPv4 the
// table's key thus rules out any overlap. For IPv6, isDelegated and occupiedPrefixes do.

// maxRandomTries limits the search for something free at random places.
const maxRandomTries = 4096

// AddPrefixes delegates to an interface the named prefixes and so many free ones of each IP version.
// It returns what it added.
func AddPrefixes(
	ctx context.Context, tx store.Tx, n *cloud.Interface, named []netip.Prefix, ipv4, ipv6 int,
) ([]netip.Prefix, error) {
	if len(named)+ipv4+ipv6 == 0 {
		return nil, nil
	}
	s, err := Subnets.Get(ctx, tx, n.AccountID, n.SubnetID)
	if err != nil {
		return nil, err
	}
	before := len(n.Prefixes)
	if err := appendPrefixes(ctx, tx, s, n, named); err != nil {
		return nil, err
	}
	for _, want := range []struct {
		count int
		in    netip.Prefix
		any   netip.Addr
	}{{ipv4, s.CIDR, netip.IPv4Unspecified()}, {ipv6, s.IPv6, netip.IPv6Unspecified()}} {
		if want.count == 0 {
			continue
		}
		if !want.in.IsValid() {
			return nil, s.Check(want.any)
		}
		if err := appendFreePrefixes(ctx, tx, s, n, want.in, want.count); err != nil {
			return nil, err
		}
	}
	added := n.Prefixes[before:]
	if err := claimPrivate(ctx, tx, n, cloud.PrefixAddrs(added...)...); err != nil {
		return nil, err
	}
	return added, Interfaces.Put(ctx, tx, *n)
}

// appendPrefixes adds the named prefixes to n, without claiming them.
func appendPrefixes(ctx context.Context, tx store.Tx, s cloud.Subnet, n *cloud.Interface, named []netip.Prefix) error {
	if len(named) == 0 {
		return nil
	}
	occupied, err := occupiedPrefixes(ctx, tx, s, n)
	if err != nil {
		return err
	}
	for _, p := range named {
		if err := s.CheckPrefix(p); err != nil {
			return err
		}
		if occupied[p] {
			return cloud.Faultf("InvalidIPAddress.InUse", "The prefix %s overlaps an address or a prefix that is in use.", p)
		}
		if err := allowPrefixes(n, p.Addr().Is4(), 1); err != nil {
			return err
		}
		occupied[p] = true
		n.Prefixes = append(slices.Clip(n.Prefixes), p)
	}
	return nil
}

// appendFreePrefixes adds so many free prefixes of the subnet's range to n, without claiming them.
// As on EC2 they come from prefix reservations first, and never from explicit ones.
func appendFreePrefixes(
	ctx context.Context, tx store.Tx, s cloud.Subnet, n *cloud.Interface, in netip.Prefix, count int,
) error {
	if err := allowPrefixes(n, in.Addr().Is4(), count); err != nil {
		return err
	}
	occupied, err := occupiedPrefixes(ctx, tx, s, n)
	if err != nil {
		return err
	}
	var ranges, explicit []netip.Prefix
	for _, r := range s.Reservations {
		if r.Explicit {
			explicit = append(explicit, r.CIDR)
		} else if r.CIDR.Overlaps(in) {
			ranges = append(ranges, r.CIDR)
		}
	}
	for _, r := range append(ranges, in) {
		bits := cloud.DelegatedPrefix(r.Addr()).Bits()
		if r.Bits() > bits {
			continue
		}
		size := uint64(1) << (bits - r.Bits()) // at most 2^16
		for i, start := uint64(0), randN(size); i < size; i++ {
			p := nthPrefix(r, (start+i)%size)
			if occupied[p] || s.CheckPrefix(p) != nil || slices.ContainsFunc(explicit, p.Overlaps) {
				continue
			}
			occupied[p] = true
			n.Prefixes = append(slices.Clip(n.Prefixes), p)
			if count--; count == 0 {
				return nil
			}
		}
	}
	return cloud.Faultf("InsufficientCidrBlocks",
		"The specified subnet does not have enough free cidr blocks to satisfy the request.")
}

// nthPrefix returns the i-th prefix that can be delegated from r, which is a part of a subnet.
func nthPrefix(r netip.Prefix, i uint64) netip.Prefix {
	b := r.Addr().As16()
	shift := r.Addr().BitLen() - cloud.DelegatedPrefix(r.Addr()).Bits()
	binary.BigEndian.PutUint64(b[8:], binary.BigEndian.Uint64(b[8:])|i<<shift)
	return cloud.DelegatedPrefix(netip.AddrFrom16(b).Unmap())
}

// allowPrefixes returns the Fault of too many prefixes. Each counts as one address.
func allowPrefixes(n *cloud.Interface, ipv4 bool, more int) error {
	four, six := cloud.SplitPrefixes(n.Prefixes)
	switch {
	case ipv4 && len(n.IPv4())+len(four)+more > cloud.MaxPrivateIPs:
		return cloud.Faultf("PrivateIpAddressLimitExceeded",
			"An interface can have at most %d private addresses and prefixes.",
			cloud.MaxPrivateIPs)
	case !ipv4 && len(n.IPv6)+len(six)+more > cloud.MaxPrivateIPs:
		return cloud.Faultf("InvalidInterface.IpAddressLimitExceeded",
			"An interface can have at most %d IPv6 addresses and prefixes.", cloud.MaxPrivateIPs)
	}
	return nil
}

// occupiedPrefixes returns the prefixes of a subnet that contain an address of any interface,
// including n, which may not be stored yet.
func occupiedPrefixes(
	ctx context.Context, tx store.Tx, s cloud.Subnet, n *cloud.Interface,
) (map[netip.Prefix]bool, error) {
	all, err := tx.Column(ctx, `SELECT ip FROM private_address WHERE vpc_id = ? AND subnet_id = ?`, s.VpcID, s.ID)
	if err != nil {
		return nil, err
	}
	out := map[netip.Prefix]bool{}
	for _, text := range all {
		ip, err := netip.ParseAddr(text)
		if err != nil {
			return nil, err
		}
		out[cloud.DelegatedPrefix(ip)] = true
	}
	for _, ip := range claimedAddrs(n) {
		out[cloud.DelegatedPrefix(ip)] = true
	}
	return out, nil
}

// isDelegated reports whether an IPv6 address is in the prefix of some interface.
func isDelegated(ctx context.Context, tx store.Tx, s cloud.Subnet, ip netip.Addr) (bool, error) {
	p := cloud.DelegatedPrefix(ip)
	id, err := hasPrivate(ctx, tx.Rx, s.VpcID, s.ID, p.Addr())
	if err != nil || id == "" {
		return false, err
	}
	owner, _, err := Interfaces.Find(ctx, tx, id)
	return slices.Contains(owner.Prefixes, p), err
}

// RemovePrefixes takes delegated prefixes from an interface.
func RemovePrefixes(ctx context.Context, tx store.Tx, n *cloud.Interface, prefixes ...netip.Prefix) error {
	for _, p := range prefixes {
		at := slices.Index(n.Prefixes, p)
		if at < 0 {
			return cloud.Faultf("InvalidParameterValue",
				"Some of the specified prefixes are not assigned to interface %s: %s", n.ID, p)
		}
		n.Prefixes = slices.Delete(slices.Clone(n.Prefixes), at, at+1)
		for _, ip := range cloud.PrefixAddrs(p) {
			if err := releasePrivate(ctx, tx, n, ip); err != nil {
				return err
			}
		}
	}
	return Interfaces.Put(ctx, tx, *n)
}
