package ec2

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/binary"
	"errors"
	"math"
	"net/netip"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
)

// vpcBits and subnetBits are the lengths of what a VPC and a subnet have of IPv6 (VPC
// guide: "VPC CIDR blocks").
const vpcBits, subnetBits = 56, 64

// AddIPv6Range gives v a range of IPv6 addresses out of the cloud's.
func AddIPv6Range(ctx context.Context, tx store.Tx, v *cloud.Vpc, of netip.Prefix) (r cloud.VpcRange, err error) {
	if !of.IsValid() {
		return r, cloud.Faultf("UnsupportedOperation", "This cloud has no IPv6 addresses.")
	}
	if err := allowRange(ctx, tx, v, cloud.QuotaVpcIPv6Ranges, false); err != nil {
		return r, err
	}
	cidr, err := takeIPv6Range(ctx, tx, v.ID, of)
	if err != nil {
		return r, err
	}
	acls, err := AclsOfVpc(ctx, tx.Rx, v.ID)
	if err != nil {
		return r, err
	}
	for _, a := range acls {
		a.AddIPv6()
		if err := Acls.Put(ctx, tx, a); err != nil {
			return r, err
		}
	}
	g, err := GroupByName(ctx, tx.Rx, v.AccountID, v.ID, "default")
	if err != nil {
		return r, err
	}
	g.AddIPv6()
	if err := Groups.Put(ctx, tx, g); err != nil {
		return r, err
	}
	return putRange(ctx, tx, v, cidr)
}

// nextIPv6Range finds the first number from ?1 on, and below ?2, that no VPC has. It looks
// at those alone that are taken in a row from ?1 on.
const nextIPv6Range = `SELECT n FROM (
  SELECT CAST(?1 AS bigint) AS n WHERE NOT EXISTS (SELECT 1 FROM ipv6_range WHERE number = ?1)
  UNION ALL
  SELECT * FROM (SELECT number + 1 FROM ipv6_range r WHERE number >= ?1
    AND NOT EXISTS (SELECT 1 FROM ipv6_range o WHERE o.number = r.number + 1) ORDER BY number LIMIT 1) gap
) free WHERE n < ?2 LIMIT 1`

// takeIPv6Range gives a VPC a range that none has, the first one from a random place on.
func takeIPv6Range(ctx context.Context, tx store.Tx, vpc string, of netip.Prefix) (netip.Prefix, error) {
	first, size := rangeNumber(of), int64(1)<<(vpcBits-of.Bits())
	start := first + int64(randN(uint64(size)))
	var n int64
	err := tx.Row(ctx, nextIPv6Range, start, first+size).Scan(&n)
	if errors.Is(err, sql.ErrNoRows) {
		err = tx.Row(ctx, nextIPv6Range, first, start).Scan(&n)
	}
	if errors.Is(err, sql.ErrNoRows) {
		return of, cloud.Faultf(cloud.NoAddressLeft, "All CIDR blocks of the cloud's IPv6 range %s are in use. "+
			"Disassociate one, or ask the operator for a larger range.", of)
	}
	if err != nil {
		return of, err
	}
	return numberedRange(n), tx.Exec(ctx, `INSERT INTO ipv6_range (number, vpc_id) VALUES (?, ?)`, n, vpc)
}

// IPv6Beside returns how many ranges of VPCs are not in of, the cloud's IPv6 addresses, and one of them.
func IPv6Beside(ctx context.Context, rx store.Rx, of netip.Prefix) (n int, one netip.Prefix, err error) {
	first, size := int64(0), int64(0)
	if of.IsValid() {
		first, size = rangeNumber(of), int64(1)<<(vpcBits-of.Bits())
	}
	var number int64
	err = rx.Row(ctx, `SELECT COUNT(*), COALESCE(MIN(number), 0) FROM ipv6_range WHERE number < ?1 OR number >= ?1 + ?2`,
		first, size).Scan(&n, &number)
	return n, numberedRange(number), err
}

// freeIPv6Range notes that a range is no VPC's any more, if it is one of IPv6.
func freeIPv6Range(ctx context.Context, tx store.Tx, p netip.Prefix) error {
	if p.Addr().Is4() {
		return nil
	}
	return tx.Exec(ctx, `DELETE FROM ipv6_range WHERE number = ?`, rangeNumber(p))
}

func numberedRange(n int64) netip.Prefix {
	var b [16]byte
	binary.BigEndian.PutUint64(b[:], uint64(n)<<(64-vpcBits))
	return netip.PrefixFrom(netip.AddrFrom16(b), vpcBits)
}

func rangeNumber(p netip.Prefix) int64 {
	b := p.Masked().Addr().As16()
	return int64(binary.BigEndian.Uint64(b[:]) >> (64 - vpcBits))
}

// checkIPv6 returns the Fault of a subnet whose IPv6 addresses v has not, or one of have has.
func checkIPv6(v *cloud.Vpc, s *cloud.Subnet, have []cloud.Subnet) error {
	if s.IPv6.Bits() != subnetBits || !slices.ContainsFunc(v.More, func(r cloud.VpcRange) bool {
		return r.CIDR.Overlaps(s.IPv6)
	}) {
		return cloud.Faultf("InvalidSubnet.Range",
			"The IPv6 CIDR '%s' is invalid: a subnet needs a /%d within a CIDR block of its VPC.",
			s.IPv6, subnetBits)
	}
	for _, o := range have {
		if o.IPv6 == s.IPv6 {
			return cloud.Faultf("InvalidSubnet.Conflict", "The IPv6 CIDR '%s' conflicts with another subnet: %s", s.IPv6,
				o.ID)
		}
	}
	return nil
}

// AddSubnetIPv6 gives a subnet that has none IPv6 addresses of its VPC.
func AddSubnetIPv6(ctx context.Context, tx store.Tx, v cloud.Vpc, s *cloud.Subnet, cidr netip.Prefix) error {
	if s.IPv6.IsValid() {
		return cloud.Faultf("InvalidParameterValue", "The subnet '%s' has an IPv6 CIDR block already: %s", s.ID, s.IPv6)
	}
	have, err := SubnetsOfVpc(ctx, tx.Rx, v.ID)
	if err != nil {
		return err
	}
	s.IPv6, s.IPv6AssociationID = cidr, cloud.NewID("subnet-cidr-assoc")
	if err := checkIPv6(&v, s, have); err != nil {
		return err
	}
	return Subnets.Put(ctx, tx, *s)
}

// EndSubnetIPv6 takes the IPv6 addresses of a subnet back, if no interface has one.
func EndSubnetIPv6(ctx context.Context, tx store.Tx, s cloud.Subnet) error {
	enis, err := tx.Column(ctx, `SELECT interface_id FROM private_address WHERE vpc_id = ? AND subnet_id = ?
		AND instr(ip, ':') > 0 ORDER BY interface_id LIMIT 1`, s.VpcID, s.ID)
	switch {
	case err != nil:
		return err
	case s.IPv6Only():
		return cloud.Faultf("InvalidCidrBlock.InUse", "The subnet IPv6 CIDR block with association ID %s may not be "+
			"disassociated, because its subnet is IPv6-only.", s.IPv6AssociationID)
	case len(enis) > 0:
		return cloud.Faultf("InvalidCidrBlock.InUse",
			"The subnet IPv6 CIDR block with association ID %s may not be disassociated, because %s has an address in it.",
			s.IPv6AssociationID, enis[0])
	case s.AssignIPv6:
		return cloud.Faultf("InvalidCidrBlock.InUse", "The subnet IPv6 CIDR block with association ID %s may not be "+
			"disassociated, because its subnet has assign-ipv6-address-on-creation set to true.", s.IPv6AssociationID)
	}
	if i := slices.IndexFunc(s.Reservations, func(r cloud.SubnetReservation) bool { return r.CIDR.Addr().Is6() }); i >= 0 {
		return cloud.Faultf("InvalidCidrBlock.InUse", "The subnet IPv6 CIDR block with association ID %s may not be "+
			"disassociated, because it contains the reservation %s.", s.IPv6AssociationID, s.Reservations[i].ID)
	}
	s.IPv6, s.IPv6AssociationID, s.DNS64, s.PrivateDNS.AAAA = netip.Prefix{}, "", false, false
	return Subnets.Put(ctx, tx, s)
}

// chooseIPv6 returns the IPv6 addresses named, and so many more of s that nobody has.
func chooseIPv6(ctx context.Context, tx store.Tx, s cloud.Subnet, named []netip.Addr, more int) ([]netip.Addr, error) {
	switch {
	case len(named)+more > cloud.MaxPrivateIPs:
		return nil, cloud.Faultf("InvalidInterface.IpAddressLimitExceeded",
			"An interface can have at most %d IPv6 addresses.",
			cloud.MaxPrivateIPs)
	case more > 0 && !s.IPv6.IsValid():
		return nil, s.Check(netip.IPv6Unspecified())
	}
	out := slices.Clone(named)
	for i, ip := range named {
		if err := s.Check(ip); err != nil {
			return nil, err
		}
		if slices.Contains(named[:i], ip) {
			return nil, cloud.Faultf("InvalidParameterValue", "The address %s was specified twice.", ip)
		}
		if taken, err := isDelegated(ctx, tx, s, ip); err != nil || taken {
			return nil, cmp.Or(err, addressInUse(ip))
		}
	}
	for tries := 0; len(out) < len(named)+more; tries++ { // of 2^64 hardly one is taken, unless by a reservation
		if tries > maxRandomTries {
			return nil, cloud.Faultf("InsufficientFreeAddressesInSubnet",
				"Subnet '%s' (%s) has too few addresses outside its reservations.", s.ID, s.IPv6)
		}
		b := s.IPv6.Addr().As16()
		binary.BigEndian.PutUint64(b[8:], randN(math.MaxUint64))
		ip := netip.AddrFrom16(b)
		if s.Check(ip) != nil || slices.Contains(out, ip) ||
			slices.ContainsFunc(s.Reservations, func(r cloud.SubnetReservation) bool { return r.CIDR.Contains(ip) }) {
			continue
		}
		has, err := hasPrivate(ctx, tx.Rx, s.VpcID, s.ID, ip)
		if err != nil {
			return nil, err
		}
		delegated, err := isDelegated(ctx, tx, s, ip)
		if err != nil {
			return nil, err
		}
		if has == "" && !delegated {
			out = append(out, ip)
		}
	}
	return out, nil
}

// AddIPv6 gives an interface the IPv6 addresses named, and so many more, and returns them.
func AddIPv6(ctx context.Context, tx store.Tx, n *cloud.Interface, named []netip.Addr, more int) ([]netip.Addr, error) {
	s, err := Subnets.Get(ctx, tx, n.AccountID, n.SubnetID)
	if err != nil {
		return nil, err
	}
	all, err := chooseIPv6(ctx, tx, s, slices.Concat(n.IPv6, named), more)
	if err != nil {
		return nil, err
	}
	added := all[len(n.IPv6):]
	if err := claimPrivate(ctx, tx, n, added...); err != nil {
		return nil, err
	}
	n.IPv6 = all
	return added, Interfaces.Put(ctx, tx, *n)
}

// RemoveIPv6 takes IPv6 addresses from an interface, but for its primary one.
func RemoveIPv6(ctx context.Context, tx store.Tx, n *cloud.Interface, ips ...netip.Addr) error {
	for _, ip := range ips {
		at := slices.Index(n.IPv6, ip)
		switch {
		case at < 0:
			return cloud.Faultf("InvalidParameterValue", "Some of the specified addresses are not assigned to interface %s: %s",
				n.ID, ip)
		case n.IPv6Only() && len(n.IPv6) == 1:
			return cloud.Faultf("InvalidParameterValue", "The interface %s is IPv6-only and must keep one IPv6 address.", n.ID)
		case at == 0 && n.PrimaryIPv6:
			return cloud.Faultf("InvalidParameterValue",
				"The primary IPv6 address %s of the interface %s cannot be unassigned.", ip,
				n.ID)
		}
		n.IPv6 = slices.Delete(slices.Clone(n.IPv6), at, at+1)
		if err := releasePrivate(ctx, tx, n, ip); err != nil {
			return err
		}
	}
	return Interfaces.Put(ctx, tx, *n)
}
