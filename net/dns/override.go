package dns

import (
	"net/netip"
	"strings"

	"github.com/miekg/dns"
)

// Overrides replace the resolver's answers for some names.
type Overrides struct {
	Forward map[string][]netip.Addr // as in Zone
	Except  []string                // with their subdomains
}

// overridden answers from the Overrides, or returns nil.
func (z *Zone) overridden(q *dns.Msg) *dns.Msg {
	name := plainName(q)
	addrs := match(z.Overrides.Forward, name)
	if addrs == nil {
		return nil
	}
	for _, except := range z.Overrides.Except {
		if name == except || strings.HasSuffix(name, "."+except) {
			return nil
		}
	}
	return z.answer(q, addrs)
}

// match returns the addresses of a name, or else those of the closest wildcard above it.
func match(forward map[string][]netip.Addr, name string) []netip.Addr {
	addrs := forward[name]
	for addrs == nil && name != "" {
		_, name, _ = strings.Cut(name, ".")
		addrs = forward["*."+name]
	}
	return addrs
}
