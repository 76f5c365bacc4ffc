package linux

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"sync"

	"eucad/net/dhcp"
	"eucad/net/dns"
	"eucad/net/fabric"
	"eucad/net/guard"
	"eucad/net/ntp"
)

// maxGuest bounds the connections of one port at once, to metadata and DNS, by
// whichever of its addresses: a guest can't keep others from theirs.
const maxGuest = 64

// newGuests returns what bounds the connections of all guests together. When they
// are too many, the oldest one goes.
func newGuests() *guard.Guard {
	all := guard.Share()
	return &guard.Guard{All: all, Strangers: all, Each: min(maxGuest, all)}
}

// servers answer guests inside a router. The zero value serves nothing.
type servers struct {
	dhcp      *dhcp.Server
	dns       *dns.Server
	metadata  *metadataServer
	endpoints map[netip.AddrPort]*endpointListener

	ntp      []net.PacketConn
	ntpEnded *sync.WaitGroup
}

// answer starts the router's servers when they don't run, and tells them what
// they should know.
func (r *router) answer(cfg fabric.Router) error {
	r.setOwners(cfg.Ports)
	dns64 := dns64Clients(&cfg)
	if r.zone == nil || !slices.Equal(r.zoned.Names, cfg.Names) || r.zoned.Domain != cfg.Domain ||
		!reflect.DeepEqual(r.zoned.AWSNames, cfg.AWSNames) || !slices.Equal(r.zoned.Peers, cfg.Peers) ||
		!slices.Equal(r.zoned.CIDRs, cfg.CIDRs) || !slices.Equal(r.zone.DNS64, dns64) || r.zoned.Account != cfg.Account {
		r.zoned, r.zone = cfg, zone(cfg, dns64)
		r.zone.Hosted, r.zone.Vpc, r.zone.Account, r.zone.Peers = r.f.opt.Hosted, cfg.ID, cfg.Account, cfg.Peers
	}
	leases := make(map[uint32]dhcp.Lease, len(r.taps))
	for id, index := range r.taps {
		if l, ok := r.lease(r.ports[id]); ok {
			leases[index] = l
		}
	}
	if names := resolvers(cfg); !slices.Equal(names, r.names) { // also the first time
		r.names = nil
		if err := errors.Join(r.serve.close(), r.start(names, leases)); err != nil {
			return fmt.Errorf("servers: %w", errors.Join(err, r.serve.close()))
		}
		r.names = names
	}
	r.serve.dns.Set(r.zone)
	r.serve.dhcp.Set(leases)
	defer r.sockets.Sweep()
	return r.serveEndpoints(&cfg)
}

// start opens sockets in the namespace and serves on them.
func (r *router) start(names []netip.Addr, leases map[uint32]dhcp.Lease) (err error) {
	if r.serve.dhcp, err = dhcp.Serve(r.sockets, leases); err != nil {
		return err
	}
	if err := r.startNTP(); err != nil {
		return err
	}
	packets, listeners, webs, err := r.listen(names)
	if err != nil {
		for _, p := range packets {
			p.Close()
		}
		for _, l := range append(listeners, webs...) {
			l.Close()
		}
		return err
	}
	resolve := dns.Resolver(r.f.opt.Resolver)
	if resolve == nil {
		resolve = r.f.resolve
	}
	r.serve.dns = dns.Serve(r.zone, resolve, packets, listeners)
	r.serve.metadata = r.serveMetadata(webs)
	return nil
}

// listen opens the sockets of DNS and metadata. With an error, it returns those that it has opened.
func (r *router) listen(names []netip.Addr) (packets []net.PacketConn, listeners, webs []net.Listener, _ error) {
	for _, a := range names {
		at := netip.AddrPortFrom(a, 53)
		p, err := r.sockets.ListenUDP(at)
		if err != nil {
			return packets, listeners, webs, err
		}
		packets = append(packets, p)
		l, err := r.sockets.ListenTCP(at)
		if err != nil {
			return packets, listeners, webs, err
		}
		listeners = append(listeners, r.f.guests.Listen(l, r.owner))
	}
	for _, a := range []netip.Addr{metadataAddr, metadataIPv6} {
		if a.Is6() && !hasIPv6(&r.cfg) {
			break
		}
		web, err := r.sockets.ListenTCP(netip.AddrPortFrom(a, 80))
		if err != nil {
			return packets, listeners, webs, err
		}
		webs = append(webs, web)
	}
	return packets, listeners, webs, nil
}

// startNTP serves the host's time in the namespace. Its sockets are not kept: the answer to a request that had waited
// would set the guest's clock wrong by half of that wait.
func (r *router) startNTP() error {
	r.serve.ntpEnded = new(sync.WaitGroup)
	return r.ns.Do(func() error {
		for _, a := range timeServers(&r.cfg) {
			c, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(a, ntp.Port)))
			if err != nil {
				return err
			}
			r.serve.ntp = append(r.serve.ntp, c)
			r.serve.ntpEnded.Go(func() { ntp.Serve(c) })
		}
		return nil
	})
}

// setOwners notes whose private addresses are.
func (r *router) setOwners(ports []fabric.Port) {
	owners := make(map[netip.Addr]string, len(ports))
	for _, p := range ports {
		for _, a := range p.Keys() {
			owners[a] = p.ID
		}
	}
	r.owners.Store(&owners)
}

// owner names who has an address: a port, with all of its own.
func (r *router) owner(a netip.Addr) string {
	owners := *r.owners.Load()
	if id := cmp.Or(owners[a.Unmap()], owners[prefixKey(a)]); id != "" {
		return id
	}
	return r.id + " " + a.String()
}

func (s *servers) close() error {
	var errs []error
	for _, l := range s.endpoints {
		errs = append(errs, l.close())
	}
	if s.metadata != nil {
		errs = append(errs, s.metadata.close())
	}
	for _, c := range s.ntp {
		errs = append(errs, c.Close())
	}
	if s.ntpEnded != nil {
		s.ntpEnded.Wait()
	}
	if s.dns != nil {
		errs = append(errs, s.dns.Close())
	}
	if s.dhcp != nil {
		errs = append(errs, s.dhcp.Close())
	}
	*s = servers{}
	return errors.Join(errs...)
}

func zone(cfg fabric.Router, dns64 []netip.Prefix) *dns.Zone {
	z := &dns.Zone{Domain: strings.ToLower(cfg.Domain), CIDRs: cfg.CIDRs, DNS64: dns64, Overrides: overrides(cfg.AWSNames),
		Forward: make(map[string][]netip.Addr, len(cfg.Names)), Reverse: make(map[netip.Addr]string, len(cfg.Names))}
	for _, n := range cfg.Names {
		name := strings.ToLower(n.Name)
		z.Forward[name] = append(z.Forward[name], n.Addr)
		if _, ok := z.Reverse[n.Addr]; !ok && n.Addr.Is4() { // the first name of an address is its own
			z.Reverse[n.Addr] = n.Name
		}
	}
	return z
}

// dns64Clients returns the addresses that guests in subnets with DNS64 ask from.
func dns64Clients(cfg *fabric.Router) (out []netip.Prefix) {
	for _, s := range cfg.Subnets {
		switch {
		case !s.DNS64:
		case s.IPv6Only(): // other subnets have the same IPv4 prefix
			out = append(out, s.IPv6)
			for i := range cfg.Ports {
				if p := &cfg.Ports[i]; p.Subnet == s.ID {
					out = append(out, alone(p.Addr))
				}
			}
		default:
			out = append(out, rangesOf(s)...)
		}
	}
	return out
}

// lease is what DHCP tells the port's guest.
func (r *router) lease(p fabric.Port) (dhcp.Lease, bool) {
	i := slices.IndexFunc(r.cfg.Subnets, func(s fabric.Subnet) bool { return s.ID == p.Subnet })
	if i < 0 || p.Balancer != "" {
		return dhcp.Lease{}, false
	}
	subnet := r.cfg.Subnets[i].Prefix
	names := resolvers(r.cfg)
	l := dhcp.Lease{MAC: macOf(&p), Addr: netip.PrefixFrom(p.Addr, subnet.Bits()), Router: gateway(subnet),
		DNS: names[len(names)-1:],
		MTU: p.MTU, Hostname: p.Hostname, Domain: r.cfg.Domain, IPv6: p.IPv6, RouterMAC: routerMAC}
	if r.cfg.Subnets[i].IPv6Only() { // the VPC's IPv4 range is out of its reach
		l.DNS = []netip.Addr{dnsAddr}
	}
	l.NoStaticRoutes = r.cfg.AWSNames != nil && !r.cfg.Subnets[i].IPv6Only()
	if o := r.cfg.DHCP; o != nil {
		l.Domain, l.DNS, l.NTP = o.Domain, o.DNS, o.NTP
	}
	if len(p.IPv6) > 0 && (slices.Contains(l.DNS, names[len(names)-1]) || slices.Contains(l.DNS, dnsAddr)) {
		l.DNS = append(slices.Clone(l.DNS), dnsIPv6)
	}
	if l.MTU == 0 {
		l.MTU = r.f.opt.MTU
	}
	return l, true
}
