package page

import (
	"net/netip"
	"slices"
	"strings"
)

// A HostNetwork describes how the front end's host reaches instances.
type HostNetwork struct {
	HostOnly bool                  // no other machine reaches their public addresses
	Owns     func(netip.Addr) bool // reports whether an address is the host's
	Sources  func() []netip.Prefix // from which instances see the host's connections
}

// A UserAddress is where instances see the user's connections come from.
type UserAddress struct {
	Sources []netip.Prefix // none if a proxy hides the browser
	ViaHost bool           // the user must connect from the front end's host, whose sources are included
}

// UserAddress returns what "my address" means in a security group.
func (r *Request) UserAddress() UserAddress {
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	a, host := from.Addr().Unmap().WithZone(""), r.mux.Host
	u := UserAddress{ViaHost: host.HostOnly}
	switch {
	case err != nil, r.isUntrustedProxy(a):
	case a.IsLoopback(), host.Owns(a):
		u.ViaHost = true
	default:
		u.Sources = []netip.Prefix{netip.PrefixFrom(a, a.BitLen())}
	}
	if u.ViaHost {
		u.Sources = append(u.Sources, host.Sources()...)
	}
	return u
}

// isUntrustedProxy reports whether the request was forwarded by peer. Behind a trusted proxy, the request's address
// has been replaced by one of the hops.
func (r *Request) isUntrustedProxy(peer netip.Addr) bool {
	hops := strings.Fields(strings.ReplaceAll(strings.Join(r.Header.Values("X-Forwarded-For"), ","), ",", " "))
	return len(hops) > 0 && !slices.ContainsFunc(hops, func(hop string) bool {
		bare, _ := netip.ParseAddr(hop)
		withPort, _ := netip.ParseAddrPort(hop)
		return bare.Unmap() == peer || withPort.Addr().Unmap() == peer
	})
}
