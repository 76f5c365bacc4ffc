package linux

import (
	"net/netip"

	"eucad/net/dns"
	"eucad/net/fabric"
)

// overrides translates AWS's host names for the DNS server.
func overrides(a *fabric.AWSNames) dns.Overrides {
	if a == nil {
		return dns.Overrides{}
	}
	out := dns.Overrides{Forward: make(map[string][]netip.Addr, len(a.Names)), Except: a.Except}
	for _, n := range a.Names {
		out.Forward[n.Name] = append(out.Forward[n.Name], n.Addr)
	}
	return out
}
