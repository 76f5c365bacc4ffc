package linux

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"eucad/net/fabric"
	"eucad/net/link"
)

// outside is how public addresses reach this host and go on to routers.
type outside struct {
	host    *link.NS
	links   *link.Conn
	opt     Options
	sysctls *sysctlJournal
	mac     string       // of the public interface; a bond may change it when it fails over
	index   uint32       // of Options.PublicInterface; 0 when there is none, or while it is missing
	up      bool         // it is administratively up
	carrier bool         // it has a link
	unheard bool         // it has gained a carrier or another MAC: earlier announcements were lost
	public  netip.Prefix // where public addresses are
	source  netip.Addr   // of the host's own packets to public addresses; zero for any
	stale   bool         // routes may have another source address
	routes  map[netip.Addr]hop
	found   map[string]bool     // routers whose routes of an earlier process are known
	proxy   map[netip.Addr]bool // addresses that ARP is answered for
	claims
	gate *gate

	prefixProxy *prefixProxy // nil while there are no prefixes to answer for
}

// A hop is where a public address leads.
type hop struct {
	router string
	via    netip.Addr
	device uint32

	delegated bool // the address stands for a prefix; see fabric.Remote
}

func (h hop) dest(a netip.Addr) netip.Prefix {
	return fabric.Remote{Addr: a, Delegated: h.delegated}.Dest()
}

func (o *outside) open(host *link.NS, links *link.Conn, sysctls *sysctlJournal, opt Options) error {
	*o = outside{host: host, links: links, opt: opt, public: opt.PublicRange, routes: map[netip.Addr]hop{},
		found: map[string]bool{}, proxy: map[netip.Addr]bool{}, claims: newClaims(),
		gate: &gate{repeat: map[netip.Addr]int{}}, sysctls: sysctls}
	if err := o.refresh(); err != nil {
		return err
	}
	if opt.PublicInterface != "" && o.index == 0 {
		return fmt.Errorf("there is no device %s for public addresses; specify another public interface, or none",
			opt.PublicInterface)
	}
	return nil
}

// refresh reads the public interface, the routes and the proxy entries again. The kernel
// deletes proxy entries when their device goes down, and routes when their source
// address is removed.
func (o *outside) refresh() error {
	clear(o.routes)
	clear(o.found)
	if err := o.device(); err != nil {
		return err
	}
	o.hurry() // probes fail while the device is down
	return o.findProxies()
}

// device reads Options.PublicInterface.
func (o *outside) device() error {
	name := o.opt.PublicInterface
	if name == "" {
		return nil
	}
	d, ok, err := o.links.Device(name)
	if err != nil {
		return err
	}
	if o.up && !d.Up {
		o.opt.Log.Warn("the public interface is down or missing; public addresses are unreachable", "device", name)
	}
	o.unheard = o.unheard || d.Carrier && (!o.carrier || d.MAC.String() != o.mac) && o.index != 0
	o.index, o.up, o.carrier, o.mac = d.Index, d.Up, d.Carrier, d.MAC.String()
	addrs, err := o.links.Addresses(d.Index)
	if err != nil {
		return err
	}
	var source netip.Addr
	if len(addrs) > 0 {
		source = addrs[0].Addr()
	}
	o.source, o.stale = source, o.stale || source != o.source
	if !ok {
		return nil
	}
	return o.sysctls.set(map[string]string{"ipv4/neigh/" + name + "/proxy_delay": "0"})
}

// findProxies learns what the kernel answers ARP for. An earlier process may have
// asked for that on another device, where that ends.
func (o *outside) findProxies() error {
	proxies, err := o.links.Proxies()
	if err != nil {
		return err
	}
	clear(o.proxy)
	var errs []error
	for index, addrs := range proxies {
		for _, a := range addrs {
			if index == o.index {
				o.proxy[a] = true
			} else {
				errs = append(errs, o.links.DeleteProxy(index, a))
			}
		}
	}
	return errors.Join(errs...)
}

// apply makes public addresses lead to the routers whose ports have them.
func (o *outside) apply(routers map[string]*router) error {
	var errs []error
	want := map[netip.Addr]hop{}
	for id, r := range routers {
		if r.device == 0 {
			continue
		}
		if !o.found[id] {
			errs = append(errs, o.find(r))
		}
		current := r.current()
		for a := range r.publicAddrs() {
			if current(a) {
				want[a] = hop{router: id, via: r.inner(), device: r.device}
			}
		}
	}
	errs = append(errs, o.claim(want))
	o.tell()
	for id, r := range routers {
		current := r.current()
		for _, a := range r.outsideIPv6() { // whose range is the cloud's alone
			if current(a) {
				want[a] = hop{router: id, via: innerIPv6, device: r.device}
			}
		}
		for _, p := range r.outsidePrefixes() {
			if current(p.Addr()) {
				want[p.Addr()] = hop{router: id, via: innerIPv6, device: r.device, delegated: true}
			}
		}
	}
	for a, h := range o.routes {
		if w, ok := want[a]; ok && w.delegated == h.delegated {
			continue
		}
		if routers[h.router] != nil { // else it went with its device
			if err := o.links.DeleteRoute(link.Route{Dest: h.dest(a), Device: h.device}); err != nil {
				errs = append(errs, err)
				continue
			}
		}
		delete(o.routes, a)
	}
	rewrite := o.stale
	o.stale = false
	for a, h := range want {
		if o.routes[a] == h && !rewrite {
			continue
		}
		to := link.Route{Dest: h.dest(a), Via: h.via, OnLink: a.Is6(), Device: h.device}
		if a.Is4() {
			to.Source = o.source
		}
		if err := o.links.PutRoute(to); err != nil {
			errs, o.stale = append(errs, err), rewrite
			continue
		}
		o.routes[a] = h
	}
	for id := range o.found {
		if routers[id] == nil {
			delete(o.found, id)
		}
	}
	if o.gate.closed() {
		want = nil
	}
	return errors.Join(append(errs, o.announce(want), o.proxyPrefixes(want))...)
}

// current returns a filter that rejects the addresses that the router has only because its newest config has failed.
// Another host or router may answer for them by now.
func (r *router) current() func(netip.Addr) bool {
	if r.failed == nil {
		return func(netip.Addr) bool { return true }
	}
	next := &router{f: r.f, cfg: *r.failed, dual: r.dual, ports: map[string]fabric.Port{}}
	for _, p := range next.cfg.Ports {
		next.ports[p.ID] = p
	}
	keep := next.publicAddrs()
	for _, a := range next.outsideIPv6() {
		keep[a] = true
	}
	for _, p := range next.outsidePrefixes() {
		keep[p.Addr()] = true
	}
	return func(a netip.Addr) bool { return keep[a] }
}

// find learns the routes that an earlier process made to the router.
func (o *outside) find(r *router) error {
	routes, err := o.links.Routes(r.device)
	if err != nil {
		return err
	}
	for _, p := range routes {
		via := r.inner()
		if p.Addr().Is6() {
			via = innerIPv6
		}
		if delegated := p.Bits() == fabric.PrefixBits; delegated || p.IsSingleIP() {
			o.routes[p.Addr()] = hop{router: r.id, via: via, device: r.device, delegated: delegated}
		}
	}
	o.found[r.id] = true
	return nil
}

// announce answers ARP for the addresses on the public interface, and tells
// neighbours of those that are new there.
func (o *outside) announce(want map[netip.Addr]hop) error {
	if o.opt.PublicInterface == "" {
		return nil
	}
	var errs []error
	for a := range o.proxy {
		if _, ok := want[a]; !ok {
			errs = append(errs, o.links.DeleteProxy(o.index, a))
			delete(o.proxy, a)
		}
	}
	var fresh []netip.Addr
	proxiesIPv6 := false
	for a := range want {
		if o.up && (!o.proxy[a] || o.unheard) {
			if a.Is6() && !proxiesIPv6 {
				proxiesIPv6 = true
				errs = append(errs, o.sysctls.set(map[string]string{
					"ipv6/conf/" + o.opt.PublicInterface + "/proxy_ndp":    "1",
					"ipv6/neigh/" + o.opt.PublicInterface + "/proxy_delay": "0",
				}))
			}
			if err := o.links.PutProxy(o.index, a); err != nil {
				errs = append(errs, err)
				continue
			}
			o.proxy[a], fresh = true, append(fresh, a)
			if o.gate.on.Load() {
				o.gate.repeat[a] = repeats
			}
		}
	}
	o.unheard = false
	o.broadcast(fresh)
	return errors.Join(errs...)
}

// broadcast tells neighbours that the addresses are here. If that fails, they learn it when they ask next.
func (o *outside) broadcast(addrs []netip.Addr) {
	if ipv6 := slices.DeleteFunc(slices.Clone(addrs), netip.Addr.Is4); len(ipv6) > 0 {
		if err := o.advertise(ipv6); err != nil {
			o.opt.Log.Warn("cannot announce IPv6 addresses", "device", o.opt.PublicInterface, "err", err)
		}
	}
	if ipv4 := slices.DeleteFunc(addrs, netip.Addr.Is6); len(ipv4) > 0 {
		if err := o.arp().gratuitous(ipv4); err != nil {
			o.opt.Log.Warn("cannot announce public addresses", "device", o.opt.PublicInterface, "err", err)
		}
	}
}
