package plan

import (
	"net/netip"
	"slices"
	"strings"
)

// AddAPIs lets the guests of all zones reach the API at more addresses.
func AddAPIs(zones Parts[Zone], apis []netip.AddrPort) {
	var texts []string
	for _, at := range apis {
		texts = append(texts, at.String())
	}
	for name, z := range zones {
		z.OtherAPIs = strings.Join(texts, " ")
		zones[name] = z
	}
}

// APIs returns the IPv4 addresses at which the zone's guests reach the API.
func (z Zone) APIs() (all []netip.AddrPort) {
	for _, text := range append([]string{z.API.String()}, strings.Fields(z.OtherAPIs)...) {
		if at, _ := netip.ParseAddrPort(text); at.Addr().Is4() && !slices.Contains(all, at) {
			all = append(all, at)
		}
	}
	return all
}
