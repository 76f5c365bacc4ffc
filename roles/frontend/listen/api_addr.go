package listen

import (
	"context"
	"net"
	"net/netip"
	"net/url"
	"strconv"
	"time"
)

// lookupTime bounds the search for the address of a name that may be nobody's.
const lookupTime = 2 * time.Second

// apiAddr returns where the cloud's other hosts find the endpoint: a guest's way to
// it is told them as an address. One that names this host by a name which means
// the host itself to it alone, as Debian's /etc/hosts does, has the address by
// which hosts find each other. The zero AddrPort: nowhere, as far as can be seen.
func apiAddr(ctx context.Context, endpoint, peers string) (none netip.AddrPort) {
	u, err := url.Parse(endpoint)
	if err != nil {
		return none
	}
	port, err := strconv.ParseUint(u.Port(), 10, 16)
	if err != nil {
		port = map[string]uint64{"http": 80, "https": 443}[u.Scheme]
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	found, _ := net.DefaultResolver.LookupNetIP(ctx, "ip4", u.Hostname())
	if at, err := netip.ParseAddrPort(peers); err == nil {
		found = append(found, at.Addr())
	}
	for _, a := range found {
		if a = a.Unmap(); a.Is4() && !a.IsLoopback() && !a.IsUnspecified() {
			return netip.AddrPortFrom(a, uint16(port))
		}
	}
	return none
}

// ownAPIAddr returns where guests reach an API that listens at listen, on a host that other hosts know as peers. It
// is the zero AddrPort if they cannot.
func ownAPIAddr(listen net.Addr, peers string) (none netip.AddrPort) {
	at, _ := netip.ParseAddrPort(listen.String())
	a := at.Addr().Unmap()
	if a.IsUnspecified() {
		host, _ := netip.ParseAddrPort(peers)
		a = host.Addr()
	}
	if !a.Is4() || a.IsLoopback() || a.IsUnspecified() {
		return none
	}
	return netip.AddrPortFrom(a, at.Port())
}
