package web

import (
	"net"
	"net/netip"
	"slices"

	"eucad/api/console/page"
	"eucad/net/fabric"
	"eucad/roles/config"
)

// hostNetwork describes how this host reaches instances, for the web console's "my address".
func (w *Console) hostNetwork() page.HostNetwork {
	public := w.Config.PublicRange
	hostOnly := w.Config.PublicInterface == "" && public == config.Default().PublicRange
	return page.HostNetwork{HostOnly: hostOnly, Owns: ownsAddress, Sources: func() []netip.Prefix {
		// The host uses its end of the link to the VPC's router, whose address is chosen whenever that is created.
		sources := []netip.Prefix{fabric.Transit}
		if hostOnly || !public.IsValid() {
			return sources
		}
		// Public addresses on other hosts are reached through the site's network.
		a := w.Config.Site.API.Addr()
		own := ownNetworks()
		if at := slices.IndexFunc(own, public.Overlaps); at >= 0 {
			a = own[at].Addr()
		}
		if a.Is4() && a.IsGlobalUnicast() {
			sources = append(sources, netip.PrefixFrom(a, a.BitLen()))
		}
		return sources
	}}
}

func ownsAddress(a netip.Addr) bool {
	return slices.ContainsFunc(ownNetworks(), func(p netip.Prefix) bool { return p.Addr() == a })
}

// ownNetworks returns this host's addresses, with the lengths of their networks.
func ownNetworks() (own []netip.Prefix) {
	addresses, _ := net.InterfaceAddrs() // they only improve a suggestion
	for _, a := range addresses {
		if p, err := netip.ParsePrefix(a.String()); err == nil {
			own = append(own, p)
		}
	}
	return own
}
