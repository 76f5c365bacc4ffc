package ec2

import (
	"context"
	"net/netip"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
)

var endpointsOfVpc = Endpoints.Where("vpc_id = ?")

// EndpointsOfVpc returns the endpoints of a VPC.
func EndpointsOfVpc(ctx context.Context, rx store.Rx, vpc string) ([]cloud.Endpoint, error) {
	return Endpoints.Query(ctx, rx, endpointsOfVpc, vpc)
}

// InterfacesOfEndpoint returns the network interfaces of an endpoint, in the order of their creation.
func InterfacesOfEndpoint(ctx context.Context, rx store.Rx, e *cloud.Endpoint) (out []cloud.Interface, err error) {
	for _, id := range e.Interfaces {
		n, ok, err := Interfaces.Find(ctx, rx, id)
		if err != nil {
			return nil, err
		}
		if ok {
			out = append(out, n)
		}
	}
	return out, nil
}

// EndpointAt returns the interface endpoint that has an address of a VPC, and its interface there.
// Both are zero if there is none.
func EndpointAt(ctx context.Context, rx store.Rx, vpc string, ip netip.Addr) (cloud.Endpoint, cloud.Interface, error) {
	n, ok, err := InterfaceAt(ctx, rx, vpc, ip)
	if err != nil || !ok || n.Endpoint == nil {
		return cloud.Endpoint{}, cloud.Interface{}, err
	}
	e, _, err := Endpoints.Find(ctx, rx, n.Manager)
	return e, n, err
}

// InterfaceAt returns the interface that has an address of a VPC, directly or in a delegated prefix.
func InterfaceAt(ctx context.Context, rx store.Rx, vpc string, ip netip.Addr) (cloud.Interface, bool, error) {
	subnets, err := SubnetsOfVpc(ctx, rx, vpc)
	at := slices.IndexFunc(subnets, func(s cloud.Subnet) bool { return s.CIDR.Contains(ip) || s.IPv6.Contains(ip) })
	if err != nil || at < 0 {
		return cloud.Interface{}, false, err
	}
	n, ok, err := interfaceWith(ctx, rx, vpc, subnets[at].ID, ip)
	if ok || err != nil || ip.Is4() {
		return n, ok, err
	}
	prefix := cloud.DelegatedPrefix(ip) // of which only the first address is claimed
	n, _, err = interfaceWith(ctx, rx, vpc, subnets[at].ID, prefix.Addr())
	return n, slices.Contains(n.Prefixes, prefix), err
}

// interfaceWith returns the interface that has claimed an address.
func interfaceWith(ctx context.Context, rx store.Rx, vpc, subnet string, ip netip.Addr) (cloud.Interface, bool, error) {
	id, err := hasPrivate(ctx, rx, vpc, subnet, ip)
	if err != nil || id == "" {
		return cloud.Interface{}, false, err
	}
	return Interfaces.Find(ctx, rx, id)
}

// AddEndpointInterface gives an endpoint an interface in a subnet. Zero addresses are chosen.
// PutInterfaceEndpoint must follow.
func AddEndpointInterface(
	ctx context.Context, tx store.Tx, e *cloud.Endpoint, s cloud.Subnet, ipv4, ipv6 netip.Addr,
) error {
	if s.VpcID != e.VpcID {
		return cloud.Faultf("InvalidParameter", "The subnet %s is not in the VPC %s.", s.ID, e.VpcID)
	}
	have, err := InterfacesOfEndpoint(ctx, tx.Rx, e)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(have, func(n cloud.Interface) bool { return n.Zone == s.Zone }) {
		return cloud.Faultf("DuplicateSubnetsInSameZone", "Found another VPC endpoint subnet in the availability zone of "+
			"%s. VPC endpoint subnets should be in different availability zones.", s.ID)
	}
	if err := tx.Allow(ctx, e.AccountID, cloud.QuotaInterfaces, 1); err != nil {
		return err
	}
	n := cloud.Interface{AccountID: e.AccountID, Description: "VPC Endpoint Interface " + e.ID, Manager: e.ID,
		PrivateIP: ipv4, Groups: e.Groups}
	if ipv6.IsValid() {
		n.IPv6 = []netip.Addr{ipv6}
	}
	if err := NewInterface(ctx, tx, s, &n, 0, 0); err != nil {
		return err
	}
	e.Interfaces = append(e.Interfaces, n.ID)
	return nil
}

// RemoveEndpointInterface deletes an interface of an endpoint. The caller stores or deletes e.
func RemoveEndpointInterface(ctx context.Context, tx store.Tx, e *cloud.Endpoint, n cloud.Interface) error {
	e.Interfaces = slices.DeleteFunc(slices.Clone(e.Interfaces), func(id string) bool { return id == n.ID })
	return EndInterface(ctx, tx, n)
}

// PutInterfaceEndpoint stores an endpoint, and gives its interfaces the groups, the kinds of addresses
// and the DNS records that it specifies.
func PutInterfaceEndpoint(ctx context.Context, tx store.Tx, e cloud.Endpoint, region string) error {
	interfaces, err := InterfacesOfEndpoint(ctx, tx.Rx, &e)
	if err != nil {
		return err
	}
	for _, n := range interfaces {
		n.Groups, n.Endpoint = e.Groups, e.DNS(region, n.Zone)
		switch {
		case n.IPv6Only() != (e.AddressType == "ipv6"):
			err = cloud.Faultf("InvalidParameter", "The subnet %s does not support the IP address type %s: the type ipv6 "+
				"is for IPv6-only subnets, and they take no other.", n.SubnetID, e.AddressType)
		case e.AddressType == "dualstack" && len(n.IPv6) == 0:
			_, err = AddIPv6(ctx, tx, &n, nil, 1)
		case e.AddressType == "ipv4":
			err = RemoveIPv6(ctx, tx, &n, n.IPv6...)
		default:
			err = Interfaces.Put(ctx, tx, n)
		}
		if err != nil {
			return err
		}
	}
	return Endpoints.Put(ctx, tx, e)
}
