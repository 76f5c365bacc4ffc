package store

import (
	"context"
	"errors"
	"net/netip"
	"slices"

	"eucad/store/cloud"
)

// Vpcs are private networks; a VNI of zero becomes the next free one.
var Vpcs = BuildTable(
	Noun{Kind: KindVpc, Prefixes: []string{"vpc"}, Describe: "DescribeVpcs", Uses: []Use{takesOne(cloud.QuotaVpcs)}},
	func(v *cloud.Vpc) (id, account string) { return v.ID, v.AccountID },
	Column[cloud.Vpc]{"is_default", func(v *cloud.Vpc) any { return v.Default }},
	Column[cloud.Vpc]{"vni", func(v *cloud.Vpc) any { return v.VNI }},
).BeforeWriting(func(ctx context.Context, tx Tx, w Writing, v *cloud.Vpc) error {
	switch {
	case w == Deleting:
		return tx.endFlowLogs(ctx, v.ID, v.ID)
	case v.VNI != 0:
		return nil
	}
	return tx.c.queryRow(ctx, `SELECT COALESCE(MAX(vni), 0) + 1 FROM vpc`).Scan(&v.VNI)
}).Table()

// Subnets are the parts of VPCs in zones.
var Subnets = BuildTable(
	Noun{Kind: KindSubnet, Prefixes: []string{"subnet"}, Describe: "DescribeSubnets",
		NotLimited: "a VPC may have so many"},
	func(s *cloud.Subnet) (id, account string) { return s.ID, s.AccountID },
	Column[cloud.Subnet]{"vpc_id", func(s *cloud.Subnet) any { return s.VpcID }},
	Column[cloud.Subnet]{"zone", func(s *cloud.Subnet) any { return s.Zone }},
).withParts("scr", func(s *cloud.Subnet) (ids []string) {
	for i := range s.Reservations {
		ids = append(ids, s.Reservations[i].ID)
	}
	return ids
}).BeforeWriting(func(ctx context.Context, tx Tx, w Writing, s *cloud.Subnet) error {
	if w != Deleting {
		return nil
	}
	return tx.endFlowLogs(ctx, s.VpcID, s.ID)
}).Table()

var vpcDefault = Vpcs.Where("account_id = ? AND is_default = 1")

// DefaultVpc returns the default VPC of account.
func (rx Rx) DefaultVpc(ctx context.Context, account string) (cloud.Vpc, error) {
	v, err := Vpcs.Query(ctx, rx, vpcDefault, account)
	if err == nil && len(v) == 0 {
		err = cloud.Faultf(cloud.NoDefaultVpc, "No default VPC for this user; specify a subnet.")
	}
	if err != nil {
		return cloud.Vpc{}, err
	}
	return v[0], nil
}

var subnetsOfVpc = Subnets.Where("vpc_id = ?")

// SubnetsOfVpc returns the subnets of vpc.
func (rx Rx) SubnetsOfVpc(ctx context.Context, vpc string) ([]cloud.Subnet, error) {
	return Subnets.Query(ctx, rx, subnetsOfVpc, vpc)
}

// AddNetwork adds a VPC with all its parts, if its owner may have one more.
func (tx Tx) AddNetwork(ctx context.Context, n *cloud.Network) error {
	limits, err := tx.Limits(ctx, n.Vpc.AccountID)
	if err != nil {
		return err
	}
	if err := limits.Allow(cloud.QuotaSubnets, 0, int64(len(n.Subnets))); err != nil {
		return err
	}
	if err := tx.Allow(ctx, n.Vpc.AccountID, cloud.QuotaVpcs, 1); err != nil {
		return err
	}
	if n.Vpc.DhcpOptionsID, err = tx.defaultDhcpOptions(ctx, n.Vpc.AccountID); err != nil {
		return err
	}
	err = errors.Join(Vpcs.Put(ctx, tx, n.Vpc), RouteTables.Put(ctx, tx, n.Routes), Acls.Put(ctx, tx, n.Acl),
		Groups.Put(ctx, tx, n.Group))
	if n.Gateway.ID != "" {
		err = errors.Join(err, Gateways.Put(ctx, tx, n.Gateway))
	}
	for _, s := range n.Subnets {
		err = errors.Join(err, Subnets.Put(ctx, tx, s))
	}
	if err != nil {
		return err
	}
	return tx.tagDefaultAWSNames(ctx, &n.Vpc)
}

// EndVpc deletes a VPC with what it was born with, DependencyViolation when there
// is anything else in it.
func (tx Tx) EndVpc(ctx context.Context, v cloud.Vpc) error {
	table, err := tx.MainRouteTable(ctx, v.ID)
	if err != nil {
		return err
	}
	acl, err := tx.defaultAcl(ctx, v.ID)
	if err != nil {
		return err
	}
	group, err := tx.GroupByName(ctx, v.AccountID, v.ID, "default")
	if err != nil {
		return err
	}
	if err := tx.free(ctx, "vpc", "vpc_id", v.ID, table.ID, acl.ID, group.ID); err != nil {
		return err
	}
	return errors.Join(tx.endPeeringsOf(ctx, v.ID), RouteTables.Delete(ctx, tx, table), Acls.Delete(ctx, tx, acl),
		Groups.Delete(ctx, tx, group), tx.revokeSitesOf(ctx, v.ID), Vpcs.Delete(ctx, tx, v))
}

// dependentsMost bounds how many dependents a Fault names.
const dependentsMost = 5

// free returns DependencyViolation when rows name id in a column, but for those in
// except: what is called kind cannot be deleted then. It does not look at interfaces,
// which are not found by these columns.
func (rx Rx) free(ctx context.Context, kind, column, id string, except ...string) error {
	var on []string
	for _, n := range registry {
		if !n.has(column) || n.noun().Kind == KindInterface {
			continue
		}
		ids, err := rx.texts(ctx, "SELECT id FROM "+string(n.noun().Kind)+" WHERE "+column+" = ? ORDER BY id LIMIT ?", id,
			len(except)+dependentsMost)
		if err != nil {
			return err
		}
		on = append(on, slices.DeleteFunc(ids, func(d string) bool { return slices.Contains(except, d) })...)
	}
	if len(on) == 0 {
		return nil
	}
	return cloud.Dependents(kind, id, on[:min(len(on), dependentsMost)]...)
}

// AddVpcRange gives v another range of IPv4 addresses.
func (tx Tx) AddVpcRange(ctx context.Context, v *cloud.Vpc, cidr netip.Prefix) (cloud.VpcRange, error) {
	if err := tx.allowRange(ctx, v, cloud.QuotaVpcRanges, true); err != nil {
		return cloud.VpcRange{}, err
	}
	r, err := tx.putRange(ctx, v, cidr)
	if err != nil {
		return r, err
	}
	return r, tx.refuseVpcOverlap(ctx, v.AccountID)
}

// allowRange returns the Fault of one more range of v, of IPv4 or else of IPv6, when it may not have it.
func (tx Tx) allowRange(ctx context.Context, v *cloud.Vpc, quota string, v4 bool) error {
	n := int64(0)
	for _, r := range v.Ranges() {
		if r.CIDR.Addr().Is4() == v4 {
			n++
		}
	}
	limits, err := tx.Limits(ctx, v.AccountID)
	if err != nil {
		return err
	}
	return limits.Allow(quota, n, 1)
}

// putRange gives v a range of addresses, to which all of its route tables lead.
func (tx Tx) putRange(ctx context.Context, v *cloud.Vpc, cidr netip.Prefix) (cloud.VpcRange, error) {
	r := cloud.VpcRange{AssociationID: cloud.NewID("vpc-cidr-assoc"), CIDR: cidr}
	for _, have := range v.Ranges() {
		if have.CIDR.Overlaps(cidr) {
			return r, cloud.Faultf("InvalidVpc.Range", "The CIDR '%s' is invalid: it overlaps %s of the VPC %s.", cidr,
				have.CIDR, v.ID)
		}
	}
	if err := tx.apartFromPeers(ctx, v.ID, cidr); err != nil {
		return r, err
	}
	tables, err := tx.RouteTablesOfVpc(ctx, v.ID)
	if err != nil {
		return r, err
	}
	for _, t := range tables {
		for _, route := range t.Routes {
			if cidr.Bits() <= route.Dest.Bits() && cidr.Overlaps(route.Dest) {
				return r, cloud.Faultf("InvalidVpc.Range",
					"The CIDR '%s' is invalid: it must be more specific than the route to %s in '%s'.", cidr, route.Dest, t.ID)
			}
		}
		t.Routes = append(t.Routes, cloud.Route{Dest: cidr, Target: cloud.RouteLocal, Origin: "CreateRouteTable"})
		if err := RouteTables.Put(ctx, tx, t); err != nil {
			return r, err
		}
	}
	v.More = append(v.More, r)
	return r, Vpcs.Put(ctx, tx, *v)
}

// EndVpcRange takes one of the later ranges of v back, if no subnet is in it.
func (tx Tx) EndVpcRange(ctx context.Context, v *cloud.Vpc, r cloud.VpcRange) error {
	subnets, err := tx.SubnetsOfVpc(ctx, v.ID)
	if err != nil {
		return err
	}
	for _, s := range subnets {
		if r.CIDR.Overlaps(s.CIDR) || r.CIDR.Overlaps(s.IPv6) {
			return cloud.Faultf("InvalidCidrBlock.InUse", "The vpc %s currently has a subnet within CIDR block %s: %s", v.ID,
				r.CIDR, s.ID)
		}
	}
	tables, err := tx.RouteTablesOfVpc(ctx, v.ID)
	if err != nil {
		return err
	}
	for _, t := range tables {
		t.Routes = slices.DeleteFunc(t.Routes, func(o cloud.Route) bool { return o.Dest == r.CIDR })
		if err := RouteTables.Put(ctx, tx, t); err != nil {
			return err
		}
	}
	v.More = slices.DeleteFunc(v.More, func(o cloud.VpcRange) bool { return o == r })
	return errors.Join(tx.freeIPv6Range(ctx, r.CIDR), tx.revokeSiteCIDR(ctx, v.ID, r.CIDR), Vpcs.Put(ctx, tx, *v))
}

// AddSubnet adds a subnet to its VPC, under the VPC's default network ACL.
func (tx Tx) AddSubnet(ctx context.Context, v cloud.Vpc, s *cloud.Subnet) error {
	have, err := tx.SubnetsOfVpc(ctx, v.ID)
	if err != nil {
		return err
	}
	if !s.IPv6Only() && !slices.ContainsFunc(v.Ranges(), func(r cloud.VpcRange) bool {
		return r.CIDR.Bits() <= s.CIDR.Bits() && r.CIDR.Overlaps(s.CIDR)
	}) {
		return cloud.Faultf("InvalidSubnet.Range", "The CIDR '%s' is invalid: it is outside the CIDR blocks of the VPC %s.",
			s.CIDR, v.ID)
	}
	for _, o := range have {
		if o.CIDR.Overlaps(s.CIDR) {
			return cloud.Faultf("InvalidSubnet.Conflict", "The CIDR '%s' conflicts with another subnet: %s has %s", s.CIDR, o.ID,
				o.CIDR)
		}
	}
	if s.IPv6.IsValid() {
		if err := checkIPv6(&v, s, have); err != nil {
			return err
		}
	}
	limits, err := tx.Limits(ctx, v.AccountID)
	if err == nil {
		err = limits.Allow(cloud.QuotaSubnets, int64(len(have)), 1)
	}
	if err != nil {
		return err
	}
	n := cloud.Network{Vpc: v}
	if n.Acl, err = tx.defaultAcl(ctx, v.ID); err != nil {
		return err
	}
	n.AddSubnet(*s)
	*s = n.Subnets[0]
	return errors.Join(Subnets.Put(ctx, tx, *s), Acls.Put(ctx, tx, n.Acl))
}

// EndSubnet deletes a subnet, DependencyViolation when an interface is in it.
func (tx Tx) EndSubnet(ctx context.Context, s cloud.Subnet) error {
	enis, err := tx.texts(ctx, `SELECT DISTINCT interface_id FROM private_address WHERE vpc_id = ? AND subnet_id = ?
		ORDER BY interface_id LIMIT ?`, s.VpcID, s.ID, dependentsMost)
	if err != nil {
		return err
	}
	if len(enis) > 0 {
		return cloud.Dependents("subnet", s.ID, enis...)
	}
	if err := tx.free(ctx, "subnet", "subnet_id", s.ID); err != nil {
		return err
	}
	a, ok, err := Acls.Find(ctx, tx, s.AclID)
	if err != nil {
		return err
	}
	if ok {
		a.Associations = slices.DeleteFunc(a.Associations, func(o cloud.AclAssociation) bool { return o.SubnetID == s.ID })
		if err := Acls.Put(ctx, tx, a); err != nil {
			return err
		}
	}
	return Subnets.Delete(ctx, tx, s)
}

// AddMissingSubnets gives the default VPC of account a subnet in each of
// zones that it has none in. One that cannot be read stays as it is.
func (tx Tx) AddMissingSubnets(ctx context.Context, account string, zones []string) error {
	err := tx.addMissingSubnets(ctx, account, zones)
	if Damaged(err) {
		tx.c.writeOn() // it has only read the damage
		tx.c.troubles.Set("the default VPC of account "+account, err, fixDamage)
		return nil
	}
	return err
}

func (tx Tx) addMissingSubnets(ctx context.Context, account string, zones []string) error {
	v, err := tx.DefaultVpc(ctx, account)
	if cloud.FaultCode(err) != "" {
		return nil // it was deleted
	}
	if err != nil {
		return err
	}
	have, err := tx.SubnetsOfVpc(ctx, v.ID)
	if err != nil {
		return err
	}
	for _, s := range cloud.DefaultSubnets(v, have, zones) {
		if err := tx.AddSubnet(ctx, v, &s); err != nil {
			return err
		}
	}
	return nil
}

// Reserve keeps a part of a subnet from interfaces that name no address.
func (tx Tx) Reserve(ctx context.Context, s *cloud.Subnet, r cloud.SubnetReservation) error {
	in := s.CIDR
	if r.CIDR.Addr().Is6() {
		in = s.IPv6
	}
	if !in.IsValid() {
		return s.Check(r.CIDR.Addr())
	}
	if r.CIDR.Bits() < in.Bits() || !in.Overlaps(r.CIDR) {
		return cloud.Faultf("InvalidParameterValue", "The CIDR '%s' is not within the subnet's range %s", r.CIDR, in)
	}
	for _, o := range s.Reservations {
		if o.CIDR.Overlaps(r.CIDR) {
			return cloud.Faultf("InvalidParameterValue", "The CIDR '%s' overlaps the reservation %s of %s", r.CIDR, o.ID, o.CIDR)
		}
	}
	s.Reservations = append(s.Reservations, r)
	tx.c.pools.forget(s.ID)
	return Subnets.Put(ctx, tx, *s)
}

// EndReservation gives the i-th reserved part of a subnet back to all.
func (tx Tx) EndReservation(ctx context.Context, s cloud.Subnet, i int) error {
	if err := tx.deletePartTags(ctx, s.AccountID, "scr", []string{s.Reservations[i].ID}); err != nil {
		return err
	}
	s.Reservations = slices.Delete(s.Reservations, i, i+1)
	tx.c.pools.forget(s.ID)
	return Subnets.Put(ctx, tx, s)
}

// VpcParts reads what is in a VPC, but for security groups and interfaces.
func (rx Rx) VpcParts(ctx context.Context, v cloud.Vpc) (p cloud.VpcParts, err error) {
	p = cloud.VpcParts{Vpc: v, NatSources: map[string]netip.Addr{}}
	if p.Gateway, _, err = rx.GatewayOfVpc(ctx, v.ID); err != nil {
		return p, err
	}
	if p.EgressOnly, _, err = rx.EgressGatewayOfVpc(ctx, v.ID); err != nil {
		return p, err
	}
	if p.Options, _, err = DhcpOptions.Find(ctx, rx, v.DhcpOptionsID); err != nil {
		return p, err
	}
	if p.Subnets, err = rx.SubnetsOfVpc(ctx, v.ID); err != nil {
		return p, err
	}
	if p.Tables, err = rx.RouteTablesOfVpc(ctx, v.ID); err != nil {
		return p, err
	}
	if p.Acls, err = rx.AclsOfVpc(ctx, v.ID); err != nil {
		return p, err
	}
	if p.NatGateways, err = rx.NatGatewaysOfVpc(ctx, v.ID); err != nil {
		return p, err
	}
	for _, g := range p.NatGateways {
		as, err := rx.AddressesOfInterface(ctx, g.InterfaceID)
		if err != nil {
			return p, err
		}
		if len(as) > 0 {
			p.NatSources[g.ID] = as[0].IP
		}
	}
	if p.FlowLogs, err = rx.FlowLogsOfVpc(ctx, v.ID); err != nil {
		return p, err
	}
	if p.Sites, err = rx.usedSiteGrants(ctx, v.ID); err != nil {
		return p, err
	}
	p.Peerings, err = rx.PeeringsOfVpc(ctx, v.ID)
	p.Peerings = slices.DeleteFunc(p.Peerings, func(o cloud.Peering) bool { return o.State != cloud.PeeringActive })
	return p, err
}

// PutVpcAttributes stores what v says of DNS, and has its public addresses go by it.
func (tx Tx) PutVpcAttributes(ctx context.Context, v cloud.Vpc) error {
	if err := Vpcs.Put(ctx, tx, v); err != nil {
		return err
	}
	all, err := tx.AddressesOfVpc(ctx, v.ID)
	if err != nil {
		return err
	}
	for _, a := range all {
		if a.Unnamed == v.DNSHostnames {
			if err := Addresses.Put(ctx, tx, a); err != nil {
				return err
			}
		}
	}
	return nil
}
