package outbound

import (
	"net"
	"net/netip"
	"slices"
)

// Private has the ranges that are never the internet (RFC 1918, RFC 6598, RFC 4193).
var Private = prefixes("10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "fc00::/7")

// reserved has the ranges in which no server of a site or of the internet is. The last three embed IPv4 addresses, as
// NAT64, Teredo and 6to4 do.
var reserved = prefixes("0.0.0.0/8", "240.0.0.0/4", "fd00:ec2::/32", "::/8", "2001::/32", "2002::/16")

func prefixes(cidrs ...string) (all []netip.Prefix) {
	for _, cidr := range cidrs {
		all = append(all, netip.MustParsePrefix(cidr))
	}
	return all
}

// A Reach says where eucad may connect for a tenant: to what a guest reaches from outside its VPC, without the API.
// The host's nftables table applies the same rule to the packets of guests and load balancers.
type Reach struct {
	Hosts    []netip.Addr   // of the cloud
	Attached []netip.Prefix // this host's addresses, with the lengths of their networks
	Internal []netip.Prefix // between hosts and their routers
	Public   []netip.Prefix // of instances and load balancers

	// The site's networks, which are Private and Attached, are closed except for Allowed. All opens those of IPv4. Those
	// of IPv6 stay closed, because the hosts' addresses there are unknown.
	All     bool
	Allowed []netip.Prefix

	Opened []netip.Prefix // whatever they contain, even hosts and loopback
}

// Attached returns this host's addresses, with the lengths of their networks.
func Attached() (all []netip.Prefix, _ error) {
	addrs, err := net.InterfaceAddrs()
	for _, a := range addrs {
		if p, err := netip.ParsePrefix(a.String()); err == nil {
			all = append(all, p)
		}
	}
	return all, err
}

// Allows reports whether eucad may connect to addr for a tenant.
func (r Reach) Allows(addr netip.Addr) bool {
	addr = addr.Unmap()
	switch {
	case contains(r.Opened, addr):
		return true
	case !addr.IsGlobalUnicast(), addr.Zone() != "", contains(reserved, addr), contains(r.Internal, addr),
		slices.Contains(r.Hosts, addr),
		slices.ContainsFunc(r.Attached, func(p netip.Prefix) bool { return p.Addr() == addr }):
		return false
	case contains(r.Public, addr), contains(r.Allowed, addr), addr.Is4() && r.All:
		return true
	}
	return !contains(Private, addr) && !contains(r.Attached, addr)
}

func contains(all []netip.Prefix, addr netip.Addr) bool {
	return slices.ContainsFunc(all, func(p netip.Prefix) bool { return p.Contains(addr) })
}
