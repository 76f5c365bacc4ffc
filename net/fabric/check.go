package fabric

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"eucad/store/base/lazy"
)

var routerID = lazy.Regexp(`^[a-z0-9][a-z0-9-]{0,39}$`)

// Check reports all that makes a router impossible, by name. It is the last look
// before the kernel, which would take half of such a router and refuse the rest in
// words that nobody can find the cause by.
func (r *Router) Check() error {
	var errs []error
	bad := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	if !routerID.MatchString(r.ID) {
		bad("router %q: the ID must be 1 to 40 lowercase letters, digits and hyphens", r.ID)
	}
	for _, p := range r.CIDRs {
		if p.Addr().Is4() && p.Bits() > 28 || !p.Addr().Is4() && p.Bits() > 64 {
			bad("router %s: CIDR %s must be /28 or shorter for IPv4, or /64 or shorter for IPv6", r.ID, p)
		}
	}
	subnets := map[string]Subnet{}
	for _, s := range r.Subnets {
		if !s.Prefix.Addr().Is4() || s.Prefix.Bits() > 29 {
			bad("subnet %s: %s is not an IPv4 prefix of /29 or shorter", s.ID, s.Prefix)
		}
		if s.IPv6.IsValid() && (s.IPv6.Addr().Is4() || s.IPv6.Bits() != 64) {
			bad("subnet %s: %s is not an IPv6 prefix of /64", s.ID, s.IPv6)
		}
		subnets[s.ID] = s
	}
	taken := map[string]string{} // what may be there once, by the port that has it
	once := func(p *Port, what string) {
		if other, ok := taken[what]; ok {
			bad("port %s: has the same %s as %s", p.ID, what, other)
		}
		taken[what] = p.ID
	}
	for i := range r.Ports {
		p := &r.Ports[i]
		if mac, err := net.ParseMAC(p.MAC); err != nil || len(mac) != 6 {
			bad("port %s: %q is not a MAC address", p.ID, p.MAC)
		}
		if p.Tap == "" || len(p.Tap) > 15 {
			bad("port %s: a device name must be 1 to 15 bytes: %q", p.ID, p.Tap)
		}
		if p.Balancer != "" && !routerID.MatchString(p.ID) { // it names a namespace
			bad("port %q: the ID must be 1 to 40 lowercase letters, digits and hyphens", p.ID)
		}
		s, ok := subnets[p.Subnet]
		if !ok {
			bad("port %s: there is no subnet %q", p.ID, p.Subnet)
		} else if !s.Prefix.Contains(p.Addr) {
			bad("port %s: its address %s is not in its subnet %s", p.ID, p.Addr, s.Prefix)
		}
		for _, a := range p.IPv6 {
			if ok && !s.IPv6.Contains(a) {
				bad("port %s: its address %s is not in its subnet %s", p.ID, a, s.IPv6)
			}
		}
		for _, q := range p.Prefixes {
			if ok && (q.Bits() != PrefixBits || q != q.Masked() || !s.IPv6.Contains(q.Addr())) {
				bad("port %s: its prefix %s is not a /%d within its subnet %s", p.ID, q, PrefixBits, s.IPv6)
			}
		}
		once(p, "id "+p.ID)
		once(p, "tap "+p.Tap)
		for _, a := range p.Secondary {
			if !a.Is4() {
				bad("port %s: %s is not an IPv4 address", p.ID, a)
			}
		}
		for _, a := range p.Keys() {
			once(p, "address "+a.String())
		}
		for pub, priv := range p.Publics() {
			if !pub.Is4() || !priv.Is4() {
				bad("port %s: public address %s of %s: both must be IPv4", p.ID, pub, priv)
			}
			once(p, "public address "+pub.String())
		}
	}
	for _, e := range r.Endpoints {
		for _, a := range e.Addrs {
			if s := subnets[e.Subnet]; !s.Prefix.Contains(a) && !s.IPv6.Contains(a) {
				bad("endpoint %s: its address %s is not in its subnet %q", e.ID, a, e.Subnet)
			}
			if other, ok := taken["address "+a.String()]; ok {
				bad("endpoint %s: has the same address %s as %s", e.ID, a, other)
			}
		}
	}
	for pub, priv := range r.Publics {
		if (!pub.Is4() || !priv.Is4()) && pub != priv {
			bad("public address %s of %s: both must be IPv4", pub, priv)
		}
		if other, ok := taken["public address "+pub.String()]; ok {
			bad("public address %s: assigned to both port %s and %s on another host", pub, other, priv)
		}
	}
	if len(r.Publics) > 0 && !r.Gateway {
		bad("router %s: has public addresses of other hosts' ports but is not a gateway", r.ID)
	}
	if r.Exit.IsValid() && r.Gateway {
		bad("router %s: a gateway cannot have an exit host", r.ID)
	}
	for _, w := range r.Ways {
		if w.Number == 0 || w.Host.IsValid() && !w.Host.Is4() || w.Source.IsValid() && !w.Source.Is4() {
			bad("path %d of router %s: needs a non-zero number and IPv4 addresses", w.Number, r.ID)
		}
	}
	for _, f := range r.Forwarders {
		if f.Host.IsValid() && !f.Host.Is4() {
			bad("load balancer node %s at %s: the host must be an IPv4 address", f.Port, f.Host)
		}
	}
	return errors.Join(append(errs, r.checkRemotes())...)
}

// checkRemotes reports what makes it impossible to reach other hosts.
func (r *Router) checkRemotes() error {
	var errs []error
	bad := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	if (len(r.Remotes) > 0 || r.Exit.IsValid()) && (r.VNI < 1 || r.VNI >= 1<<24) {
		bad("router %s: VNI %d is not in 1 to 2^24-1", r.ID, r.VNI)
	}
	hosts := map[[4]byte]netip.Addr{} // by the hop that stands for them
	host := func(a netip.Addr) bool {
		if !a.Is4() {
			return false
		}
		k := Hop(a).As4()
		if other, ok := hosts[k]; !ok {
			hosts[k] = a
		} else if other != a {
			bad("router %s: hosts %s and %s differ in the first four bits only", r.ID, a, other)
		}
		return true
	}
	if r.Exit.IsValid() && !host(r.Exit) {
		bad("router %s: exit %s is not an IPv4 address", r.ID, r.Exit)
	}
	for _, m := range r.Remotes {
		if !m.Addr.IsValid() || !host(m.Host) {
			bad("remote address %s at %s: the host must be an IPv4 address", m.Addr, m.Host)
		}
	}
	sorted := r.Remotes
	if !slices.IsSortedFunc(sorted, Remote.Compare) {
		sorted = slices.SortedFunc(slices.Values(sorted), Remote.Compare)
	}
	for i := range sorted {
		if i > 0 && sorted[i].Addr == sorted[i-1].Addr {
			bad("remote address %s: listed twice", sorted[i].Addr)
		}
	}
	return errors.Join(errs...)
}
