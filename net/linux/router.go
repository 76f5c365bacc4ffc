package linux

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync/atomic"

	"golang.org/x/sys/unix"

	"eucad/net/dns"
	"eucad/net/fabric"
	"eucad/net/keeper"
	"eucad/net/link"
	"eucad/net/nft"
	"eucad/net/ntp"
)

// Addresses of every router (EC2 User Guide: "Instance metadata", "Amazon DNS server",
// "Amazon Time Sync Service").
var (
	metadataAddr = netip.MustParseAddr("169.254.169.254")
	dnsAddr      = fabric.VpcDNS
	timeAddr     = netip.MustParseAddr("169.254.169.123")
)

// A router is one VPC's namespace.
type router struct {
	id      string
	f       *Fabric
	ns      *link.NS // nil: only the name is there
	links   *link.Conn
	sockets keeper.Sockets
	filters *nft.Filters
	outer   netip.Addr // the host's end of the link; the router's is the next one
	device  uint32     // index of the host's end
	up      uint32     // index of the router's end
	way     link.Route // the default one; zero when it isn't known
	tunnel  tunnel

	filtered *fabric.Router // what the filters were last compiled from
	failed   *fabric.Router // the newest config, if it could not be applied; empty for a failed removal

	cfg      fabric.Router // as applied last
	rev      uint64        // of what was applied without an error; 0: look again
	swept    bool          // taps of earlier processes are dealt with
	names    []netip.Addr  // DNS servers that run
	zone     *dns.Zone     // what they know, of zoned
	zoned    fabric.Router
	stripped bool                   // the VPC's IPv6 is left out, and that was logged
	dual     bool                   // it carries IPv6
	out6     link.Route             // the default one of IPv6; zero when it isn't known
	ready    bool                   // the namespace is as the rest expects it
	local    map[netip.Addr]bool    // our own addresses in it
	cidrs    map[netip.Prefix]bool  // that lead nowhere but to ports
	ports    map[string]fabric.Port // by id, as applied
	taps     map[string]uint32      // index by port id, of those in the namespace
	detached []string               // see detachTap
	ways     map[way]link.Route
	peers    map[string]uint32   // index by name, of devices towards peers; nil: not known
	held     holders             // of addresses, as applied
	moved    map[netip.Addr]bool // addresses whose connections are to be forgotten
	serve    servers
	probes   *os.File // see Probe; nil before the first

	translators map[uint16]*translator // of NAT64, by the number of the way

	owners atomic.Pointer[map[netip.Addr]string] // port ids by private address, for servers
}

func (f *Fabric) newRouter(id string, ns *link.NS) (*router, error) {
	links, err := ns.Dial()
	if err != nil {
		return nil, err
	}
	filters, err := nft.OpenFilters(ns.FD())
	if err != nil {
		return nil, errors.Join(err, links.Close())
	}
	return &router{id: id, f: f, ns: ns, links: links, filters: filters, sockets: f.opt.Sockets.In(ns),
		local: map[netip.Addr]bool{}, cidrs: map[netip.Prefix]bool{}, ports: map[string]fabric.Port{},
		taps: map[string]uint32{}, ways: map[way]link.Route{}, moved: map[netip.Addr]bool{},
		translators: map[uint16]*translator{}}, nil
}

// inner is the router's end of the link to the host.
func (r *router) inner() netip.Addr { return r.outer.Next() }

// apply makes the router match cfg: filters first.
func (r *router) apply(cfg fabric.Router) error {
	if err := r.join(hasIPv6(&cfg)); err != nil {
		return err
	}
	r.filtered = &cfg
	if err := r.filters.Apply(r.compile(cfg)); err != nil {
		return err
	}
	if err := r.prepare(hasIPv6(&cfg)); err != nil {
		return err
	}
	if hasIPv6(&cfg) {
		if err := r.openIPv6(); err != nil {
			return fmt.Errorf("IPv6: %w", err)
		}
	}
	if err := r.awaitReplies(&cfg); err != nil {
		return err
	}
	remotes := r.f.remotes(cfg)
	// Tunnel before ports, so that what moved away is never nowhere.
	err := errors.Join(r.addresses(cfg), r.reach(cfg, remotes), r.applyTranslators(&cfg), r.applyPorts(cfg), r.lead(),
		r.answer(cfg))
	// Whoever gets an address next must not get the connections of who had it.
	held := holders{local: localHolders(&cfg), remote: remotes}
	r.held.moved(held, r.moved)
	r.held = held
	if r.dual && !hasIPv6(&cfg) {
		err = errors.Join(err, r.closeIPv6())
	}
	if forget := r.ns.ForgetFlows(r.moved); forget != nil {
		return errors.Join(err, forget)
	}
	clear(r.moved)
	return err
}

// join makes the link between the host and the router.
func (r *router) join(ipv6 bool) error {
	if r.device != 0 {
		return nil
	}
	host, name := r.f.links, vethName(r.id)
	d, ok, err := host.Device(name)
	if err != nil {
		return err
	}
	if ok { // and does it lead here? A namespace may have been lost, and its name been given again
		if _, here, err := r.links.Device(uplink); err != nil {
			return err
		} else if !here {
			if err := host.Delete(name); err != nil {
				return err
			}
			ok = false
		}
	}
	if !ok {
		if err := host.Veth(name, uplink, r.ns, vethMTU); err != nil {
			return err
		}
		if d, ok, err = host.Device(name); err != nil || !ok {
			return errors.Join(err, fmt.Errorf("device %s disappeared", name))
		}
	}
	if !r.outer.IsValid() {
		if r.outer, err = r.f.freeLink(); err != nil {
			return err
		}
		r.f.transit[r.outer] = true
	}
	values := map[string]string{"ipv4/conf/" + name + "/rp_filter": "1", "ipv4/conf/" + name + "/forwarding": "1"}
	if !ipv6 {
		values["ipv6/conf/"+name+"/disable_ipv6"] = "1"
	}
	err = r.f.host.Sysctl(values)
	if err != nil {
		return err
	}
	if err := host.AddAddress(d.Index, netip.PrefixFrom(r.outer, 31)); err != nil {
		return err
	}
	if !d.Up {
		if err := host.Up(d.Index, 0); err != nil {
			return err
		}
	}
	r.device = d.Index
	return nil
}

// prepare sets up what all routers have, and finds the taps that are there.
func (r *router) prepare(ipv6 bool) error {
	if r.ready {
		return nil
	}
	if !ipv6 { // else it may be on, and an interruption would take its addresses
		if err := r.ns.Sysctl(withoutIPv6); err != nil {
			return err
		}
	}
	err := r.ns.Sysctl(map[string]string{
		"ipv4/ip_forward":                  "1",
		"ipv4/conf/all/send_redirects":     "0",
		"ipv4/conf/all/rp_filter":          "0", // the larger of this and a device's counts
		"ipv4/conf/all/accept_redirects":   "0",
		"ipv4/conf/default/send_redirects": "0",
		// A moved tap takes the defaults of its new namespace.
		"ipv4/conf/default/rp_filter":        "1",
		"ipv4/conf/default/proxy_arp":        "1", // guests believe that their subnet is on the link
		"ipv4/conf/" + uplink + "/proxy_arp": "0",
		// A guest that left and came back has connections of which the router has
		// not seen all: it must not take them for forged.
		"netfilter/nf_conntrack_tcp_be_liberal": "1",
	})
	if err != nil {
		return err
	}
	lo, _, err := r.links.Device("lo")
	if err != nil {
		return err
	}
	up, ok, err := r.links.Device(uplink)
	if err != nil || !ok {
		return errors.Join(err, fmt.Errorf("the namespace has no %s: delete the namespace, and eucad recreates it",
			uplink))
	}
	for _, i := range []uint32{lo.Index, up.Index} {
		if err := r.links.Up(i, 0); err != nil {
			return err
		}
	}
	if err := r.links.AddAddress(up.Index, netip.PrefixFrom(r.inner(), 31)); err != nil {
		return err
	}
	r.up = up.Index
	if err := r.find(lo.Index); err != nil {
		return err
	}
	r.ready = true
	return nil
}

// find learns what an earlier Fabric left in the namespace.
func (r *router) find(lo uint32) error {
	addrs, err := r.links.Addresses(lo)
	if err != nil {
		return err
	}
	more, err := r.links.AddressesIPv6(lo)
	if err != nil {
		return err
	}
	for _, a := range append(addrs, more...) {
		if !a.Addr().IsLoopback() {
			r.local[a.Addr()] = true
		}
	}
	cidrs, err := r.links.Routes(0)
	if err != nil {
		return err
	}
	for _, p := range cidrs {
		r.cidrs[p] = true
	}
	for _, ipv6 := range []bool{false, true} {
		marks, err := r.links.Ways(ipv6)
		if err != nil {
			return err
		}
		for _, m := range marks {
			r.ways[way{m, ipv6}] = link.Route{} // whatever it is, it is made anew
		}
	}
	return nil
}

const loopback = 1 // index of lo in every namespace (kernel: LOOPBACK_IFINDEX)

// addresses makes the router's own addresses, and sees that the VPC's prefixes
// lead nowhere else.
func (r *router) addresses(cfg fabric.Router) error {
	var errs []error
	local := map[netip.Addr]bool{metadataAddr: true, dnsAddr: true}
	if hasIPv6(&cfg) {
		local[metadataIPv6] = true
	}
	if cfg.AWSNames != nil {
		local[fabric.APIRelay] = true
	}
	if cfg.HasS3() {
		local[fabric.S3] = true
	}
	for _, a := range slices.Concat(resolvers(cfg), timeServers(&cfg)) {
		local[a] = true
	}
	for _, e := range cfg.Endpoints {
		for _, a := range e.Addrs {
			local[a] = true
		}
	}
	for _, s := range cfg.Subnets {
		local[gateway(s.Prefix)] = true
	}
	for a := range local {
		if !r.local[a] {
			errs = append(errs, r.links.AddAddress(loopback, alone(a)))
		}
	}
	for a := range r.local {
		if !local[a] {
			errs = append(errs, r.links.DeleteAddress(loopback, alone(a)))
		}
	}
	cidrs := map[netip.Prefix]bool{}
	for _, p := range cfg.CIDRs {
		cidrs[p.Masked()] = true
		if !r.cidrs[p.Masked()] {
			errs = append(errs, r.links.PutRoute(link.Route{Dest: p.Masked(), Unreachable: true}))
		}
	}
	for p := range r.cidrs {
		if !cidrs[p] {
			errs = append(errs, r.links.DeleteRoute(link.Route{Dest: p, Unreachable: true}))
		}
	}
	err := errors.Join(errs...)
	if err == nil {
		r.local, r.cidrs = local, cidrs
	}
	return err
}

// gateway is the subnet's router: its first address + 1 (EC2: "Subnet CIDR blocks").
func gateway(p netip.Prefix) netip.Addr { return p.Masked().Addr().Next() }

// resolvers are the DNS servers of a VPC: base + 2 of its first prefix, and the
// link-local one.
func resolvers(cfg fabric.Router) []netip.Addr {
	out := []netip.Addr{dnsAddr}
	if hasIPv6(&cfg) {
		out = append(out, dnsIPv6)
	}
	if len(cfg.CIDRs) > 0 {
		out = append(out, gateway(cfg.CIDRs[0]).Next())
	}
	return out
}

// timeServers are the addresses of a VPC's NTP service.
func timeServers(cfg *fabric.Router) []netip.Addr {
	if hasIPv6(cfg) {
		return []netip.Addr{timeAddr, timeIPv6}
	}
	return []netip.Addr{timeAddr}
}

// compile says what the filters of the router need to know of cfg, which was checked.
func (r *router) compile(cfg fabric.Router) nft.Router {
	out := nft.Router{Uplink: uplink, Address: r.inner(), Transit: r.f.opt.Transit, Public: cfg.Publics,
		Hidden: r.f.opt.PublicInterface == "", Flows: r.f.flows / portShare}
	if r.f.tunnels(&cfg) {
		out.Tunnel = tunnelDevice
		out.Relay = cfg.Transit
		out.Gateway = cfg.Gateway
		out.Behind = r.f.behind()
	}
	out.Host, out.HostServices = r.f.hostAddrs, r.f.hostServices()
	out.Private, out.Far = slices.Concat(cfg.CIDRs, cfg.Joined), cfg.Far
	out.Strict, out.IPv6 = cfg.Strict, hasIPv6(&cfg)
	if len(cfg.Peers) > 0 {
		out.Peers = peerPrefix + "*"
	}
	if len(cfg.Sites) > 0 {
		out.Sites = siteLinkPrefix + "*"
	}
	for _, t := range cfg.Tables {
		q := nft.RouteTable{ID: t.ID}
		for _, o := range t.Routes {
			q.Routes = append(q.Routes, nft.Route{Dest: o.Dest, Mark: uint32(o.Way), Drop: o.Drop, Once: o.Once})
		}
		out.Tables = append(out.Tables, q)
	}
	for _, w := range cfg.Ways {
		if w.S3 && r.f.opt.S3 != nil {
			out.Doors = map[uint32]nft.Service{uint32(w.Number): {Addr: fabric.S3, Proto: unix.IPPROTO_TCP, Port: 80}}
		}
		if w.Source.IsValid() && !r.f.elsewhere(w) {
			if out.Nats == nil {
				out.Nats = map[uint32]netip.Addr{}
			}
			out.Nats[uint32(w.Number)] = w.Source
		}
		if r.translates(&cfg, w) {
			out.NAT64 = append(out.NAT64, nft.Translator{Device: translatorName(w.Number), Mark: uint32(w.Number)})
		}
	}
	subnets := map[string]fabric.Subnet{}
	for _, s := range cfg.Subnets {
		subnets[s.ID] = s
		out.LinkLocal = out.LinkLocal || s.IPv6Only()
	}
	for _, e := range cfg.Endpoints {
		s := subnets[e.Subnet]
		out.Endpoints = append(out.Endpoints, nft.Endpoint{ID: e.ID, Addrs: e.Addrs, Ports: fabric.EndpointPorts,
			Groups: e.Groups, Table: s.Table, ACL: s.ACL, Subnets: rangesOf(s)})
	}
	if cfg.AWSNames != nil {
		out.APIRelay = fabric.APIRelay
	}
	for _, a := range cfg.ACLs {
		out.ACLs = append(out.ACLs, nft.ACL{ID: a.ID, Ingress: nftEntries(a.Ingress), Egress: nftEntries(a.Egress)})
	}
	out.Services = append(out.Services, nft.Service{Addr: metadataAddr, Proto: unix.IPPROTO_TCP, Port: 80})
	if out.IPv6 {
		out.Services = append(out.Services, nft.Service{Addr: metadataIPv6, Proto: unix.IPPROTO_TCP, Port: 80})
	}
	for _, a := range timeServers(&cfg) {
		out.Services = append(out.Services, nft.Service{Addr: a, Proto: unix.IPPROTO_UDP, Port: ntp.Port})
	}
	for _, a := range resolvers(cfg) {
		if cfg.NoDNS {
			break
		}
		out.Services = append(out.Services, nft.Service{Addr: a, Proto: unix.IPPROTO_TCP, Port: 53},
			nft.Service{Addr: a, Proto: unix.IPPROTO_UDP, Port: 53})
	}
	for _, p := range cfg.Ports {
		q := nft.Port{Device: p.Tap, MAC: macOf(&p), Addrs: p.Addrs(), AnySource: p.AnySource, Groups: p.Groups,
			Counted: p.Counted, Rate: p.Rate, Table: subnets[p.Subnet].Table, ACL: subnets[p.Subnet].ACL,
			Subnets: rangesOf(subnets[p.Subnet]), Prefixes: p.Prefixes}
		if !cfg.Exit.IsValid() { // else it is done there
			q.Public = p.Publics()
		}
		out.Ports = append(out.Ports, q)
	}
	for _, g := range cfg.Groups {
		out.Groups = append(out.Groups, nft.Group{ID: g.ID, Members: g.Members, Prefixes: g.Prefixes,
			Ingress: nftRules(g.Ingress), Egress: nftRules(g.Egress)})
	}
	r.compileNodes(&out, &cfg)
	return out
}

// rangesOf returns the IPv4 prefix of a subnet, and its IPv6 prefix if it has one.
func rangesOf(s fabric.Subnet) []netip.Prefix {
	if s.IPv6.IsValid() {
		return []netip.Prefix{s.Prefix, s.IPv6}
	}
	return []netip.Prefix{s.Prefix}
}

// macOf returns the MAC address of a port that was checked.
func macOf(p *fabric.Port) net.HardwareAddr {
	mac, _ := net.ParseMAC(p.MAC)
	return mac
}

func nftEntries(all []fabric.Entry) []nft.Entry {
	out := make([]nft.Entry, len(all))
	for i, e := range all {
		out[i] = nft.Entry(e)
	}
	return out
}

func nftRules(all []fabric.Rule) []nft.Rules {
	out := make([]nft.Rules, len(all))
	for i, r := range all {
		out[i] = nft.Rules(r)
	}
	return out
}

// close stops the servers and forgets the namespace, which stays.
func (r *router) close() error {
	if r.ns == nil {
		return nil
	}
	if r.probes != nil {
		r.probes.Close()
	}
	return errors.Join(r.serve.close(), r.stopTranslators(nil), r.filters.Close(), r.links.Close(), r.ns.Close())
}
