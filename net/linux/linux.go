// Package linux makes the network of a Linux host as a fabric.Config says, with
// network namespaces, nftables, VXLAN, and servers of its own for DHCP, DNS, NTP
// and the way to the metadata service.
package linux

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/nftables"

	"eucad/net/dns"
	"eucad/net/fabric"
	"eucad/net/firewall"
	"eucad/net/guard"
	"eucad/net/keeper"
	"eucad/net/link"
	"eucad/net/nft"
	"eucad/net/outbound"
)

const (
	ethernetMTU = 1500
	nsPrefix    = "eucad-"    // of the names of routers' namespaces
	vethPrefix  = "euv"       // of the host's ends of the links to routers
	uplink      = "up0"       // a router's end
	tapNote     = "eucad "    // alias of taps that wait in the host's namespace: this and the port's id
	vethMTU     = 9001        // EC2's largest; guests' own MTU decides
	tunnelRoom  = 50          // bytes that VXLAN takes of each packet; see Options.MTU
	freshTime   = time.Minute // for which the tap of an incoming migration stays at least
)

// A Fabric is the network of this Linux host. It needs root.
//
// A router is the namespace "eucad-" + id with the device up0 towards the host,
// the taps of its guests and, when it reaches other hosts, the VXLAN device vx0.
// The host's end of that link is "euv" + part of
// the id; a /31 of Options.Transit lies between. The host forwards (see
// Routing), and the nftables table inet eucad of the host closes the
// host's own services to guests and translates what leaves it.
//
// A node of a load balancer is the namespace "eucad-lb." + its port's id, with a veth in place of the tap.
// The gateway of a site network is the namespace "eucad-site." + its id; see siteGateway.
//
// All state is in the kernel. A new Fabric finds what is there and goes on
// with it; no packet of a guest is lost by that.
type Fabric struct {
	opt     Options
	prefix  string // of the names of routers' namespaces
	host    *link.NS
	links   *link.Conn // in the host's namespace
	table   *nft.Table // the host's
	outside outside
	resolve dns.Resolver // of what VPCs don't know
	guests  *guard.Guard // of their connections to what answers them

	tunnelMTU  int    // of routers' tunnel devices
	tunnelOver string // the host's device that carries them

	mu      sync.Mutex
	routers map[string]*router
	byPort  map[string]*router     // by port id, of the last Config
	final   []fabric.Reading       // of routers that are gone
	waiting map[string]waiting     // taps in the host's namespace, by port id
	transit map[netip.Addr]bool    // host's ends of links in use
	nodes   map[string]*forwarding // by port id, for each namespace of a load balancer's node
	sites   sites
	closed  bool

	forwards bool // the host passes IPv6 on
	routing  nft.RoutingGuard
	sysctls  *sysctlJournal

	last  fabric.Config // without its routers
	flows uint32        // most connections that a namespace tracks

	configured bool         // Apply has been called
	hostAddrs  []netip.Addr // the host's own, sorted; routers close them to guests

	tableChanged atomic.Bool // another program has changed the host's table
	firewalls    repair      // of the exemptions in other firewalls
	firewallErr  string      // what openFirewalls logged last

	stop    context.CancelFunc // ends what runs by itself,
	running sync.WaitGroup     // which is in here
}

// A waiting tap is one that a machine may open.
type waiting struct {
	tap   string
	since time.Time       // of OpenPort; zero when Apply should plug it once it is open
	start <-chan struct{} // closed when the context of OpenPort ends
	flows [][]byte        // that its machine had on the host that it comes from
	early bool            // its machine comes from another host, and no router knows of it yet
}

// starting reports whether the machine may still open the tap.
func (w waiting) starting() bool {
	select {
	case <-w.start:
	default:
		if w.start != nil {
			return true
		}
	}
	return time.Since(w.since) < freshTime
}

var _ fabric.Network = (*Fabric)(nil)

// New returns a Fabric that has taken over what is there of an earlier one.
func New(o Options) (*Fabric, error) { return newFabric(o, nsPrefix) }

// newFabric is New with another prefix for the names of namespaces, which
// hosts of one file system need.
func newFabric(o Options, prefix string) (*Fabric, error) {
	f, err := openFabric(o, prefix)
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(context.Background())
	f.stop = stop
	f.openFirewalls(ctx)
	if err := f.watchHost(ctx); err != nil {
		return nil, errors.Join(fmt.Errorf("host network: %w", err), f.Close())
	}
	if o.PublicInterface != "" {
		f.running.Go(func() { f.claimPublic(ctx) })
		f.running.Go(func() { f.watchPublic(ctx) })
	}
	return f, nil
}

// openFabric returns a Fabric that does no work in the background.
func openFabric(o Options, prefix string) (*Fabric, error) {
	host, err := link.Here()
	if err != nil {
		return nil, fmt.Errorf("host network: %w", err)
	}
	f := &Fabric{opt: o, prefix: prefix, host: host, resolve: dns.HostResolver(), guests: newGuests(),
		routers: map[string]*router{}, byPort: map[string]*router{}, waiting: map[string]waiting{},
		transit: map[netip.Addr]bool{}, nodes: map[string]*forwarding{}, firewalls: newRepair()}
	f.sites.gateways = map[string]*siteGateway{}
	if err := f.opt.complete(); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	if err := f.open(); err != nil {
		return nil, errors.Join(fmt.Errorf("host network: %w", err), f.Close())
	}
	return f, nil
}

func (f *Fabric) open() (err error) {
	if f.links, err = f.host.Dial(); err != nil {
		return err
	}
	if f.table, err = nft.Open(f.host.FD(), nftables.TableFamilyINet); err != nil {
		return err
	}
	if err := f.openTunnel(); err != nil {
		return err
	}
	if f.sysctls, err = openSysctlJournal(f.host, f.opt.SysctlFile, f.opt.Log); err != nil {
		return err
	}
	if err := f.sysctls.inherit(f.opt.Unrecorded); err != nil {
		return err
	}
	if err := f.outside.open(f.host, f.links, f.sysctls, f.opt); err != nil {
		return err
	}
	f.adoptGate()
	if err := f.readHostAddresses(); err != nil {
		return err
	}
	f.flows = maxFlows()
	devices, err := f.links.Devices()
	if err != nil {
		return err
	}
	for _, d := range devices {
		if id, ok := strings.CutPrefix(d.Alias, tapNote); ok {
			f.waiting[id] = waiting{tap: d.Name}
		}
	}
	names, err := link.ListNS(f.prefix)
	if err != nil {
		return err
	}
	alive := []keeper.Sockets{f.opt.Sockets.Host()}
	for _, name := range names {
		if id, ok := strings.CutPrefix(name, f.prefix+nodePrefix); ok {
			f.nodes[id] = new(forwarding)
			continue
		}
		if id, ok := strings.CutPrefix(name, f.prefix+sitePrefix); ok {
			if err := f.adoptSite(id); err != nil {
				return err
			}
			continue
		}
		r, err := f.adopt(strings.TrimPrefix(name, f.prefix))
		if err != nil {
			return fmt.Errorf("take over router %s: %w", name, err)
		}
		f.routers[r.id] = r
		alive = append(alive, r.sockets)
	}
	f.opt.Sockets.Retain(alive...)
	return f.reconcileRouting() // whose filters must know the tunnels of these
}

// openTunnel looks at the network between hosts.
func (f *Fabric) openTunnel() error {
	room := ethernetMTU - tunnelRoom
	if a := f.opt.Tunnel.Addr; a.IsValid() {
		d, ok, err := f.links.DeviceWith(a)
		if err != nil {
			return err
		}
		if !ok {
			return fmt.Errorf("no device has the tunnel address %s", a)
		}
		f.tunnelOver = d.Name
		if d.Index != loopback { // an address there is reached by routing, and any device
			room = min(d.MTU, vethMTU) - tunnelRoom
		}
	}
	if f.opt.MTU == 0 {
		f.opt.MTU = room
	}
	f.tunnelMTU = min(room, f.opt.MTU)
	return nil
}

// filter puts the host's own filters in place.
func (f *Fabric) filter() error {
	h := nft.Host{
		Devices: vethPrefix + "*", Transit: f.opt.Transit, PublicRange: f.outside.public,
		Open: f.opt.PublicInterface != "", Ports: f.opt.HostPorts,
		Tunnel: f.opt.Tunnel.Addr.IsValid(), Peers: f.peers(),
		Hosts: f.last.Hosts, API: f.last.API, Flows: f.flows / routerShare, Routing: f.routing,
	}
	h.IPv6, h.Reach = f.last.IPv6Range, slices.Concat(f.opt.Reach, f.last.PublicRanges)
	if f.opt.Narrow || h.IPv6.IsValid() {
		site, err := f.site()
		if err != nil {
			return err
		}
		if h.SiteIPv6 = site; f.opt.Narrow {
			h.Site = site
		}
	}
	if f.opt.Tunnel.Mesh {
		h.Mesh = f.tunnelOver
	}
	if f.tableChanged.Swap(false) {
		f.opt.Log.Warn("another program changed or removed the nftables table inet eucad; restoring it")
		f.table.Invalidate()
	}
	return f.table.Apply(nft.CompileHost(h))
}

// site returns the networks that are the site's own: the private ones, and those
// that this host is in.
func (f *Fabric) site() ([]netip.Prefix, error) {
	all, err := f.links.Networks()
	out := slices.Clone(outbound.Private)
	for _, p := range all {
		covered := func(q netip.Prefix) bool { return q.Bits() <= p.Bits() && q.Contains(p.Addr()) }
		if !p.Addr().IsLoopback() && !p.Overlaps(f.last.IPv6Range) && !slices.ContainsFunc(out, covered) {
			out = append(out, p.Masked())
		}
	}
	slices.SortFunc(out, netip.Prefix.Compare)
	return out, err
}

// What one VPC may take of the host's table of connections, and one guest of its
// router's: one part in so many.
const (
	routerShare = 8
	portShare   = 16
)

// maxFlows returns how many connections the kernel tracks in each namespace.
func maxFlows() uint32 {
	b, err := os.ReadFile("/proc/sys/net/netfilter/nf_conntrack_max")
	if n, perr := strconv.ParseUint(strings.TrimSpace(string(b)), 10, 32); err == nil && perr == nil && n > 0 {
		return uint32(n)
	}
	return 65536 // what a small host has
}

// adopt returns the router of a namespace that is there.
func (f *Fabric) adopt(id string) (*router, error) {
	ns, err := link.OpenNS(f.prefix + id)
	if err != nil {
		// A name that nothing is mounted on is what a host's restart leaves.
		return &router{id: id, f: f}, nil
	}
	r, err := f.newRouter(id, ns)
	if err != nil {
		return nil, errors.Join(err, ns.Close())
	}
	if err := r.findTunnel(); err != nil {
		return nil, errors.Join(err, r.close())
	}
	d, ok, err := f.links.Device(vethName(id))
	if err != nil || !ok {
		return r, err
	}
	addrs, err := f.links.Addresses(d.Index)
	if err != nil {
		return nil, err
	}
	for _, a := range addrs {
		if f.opt.Transit.Contains(a.Addr()) && a.Bits() == 31 {
			r.outer = a.Addr()
			f.transit[r.outer] = true
		}
	}
	return r, nil
}

// Apply makes the network match c; see Network.
func (f *Fabric) Apply(ctx context.Context, c fabric.Config) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed {
		return errClosed
	}
	var errs []error
	want := make(map[string]bool, len(c.Routers))
	for _, cfg := range c.Routers {
		want[cfg.ID] = true
	}
	for id, r := range f.routers {
		if !want[id] {
			if err := f.remove(r); err != nil {
				r.failed = &fabric.Router{}
				errs = append(errs, &fabric.RouterError{Router: id, Err: err})
			}
		}
	}
	if err := f.setPublic(c.PublicRange); err != nil {
		errs = append(errs, err)
	}
	if c.Anew {
		errs = append(errs, f.reread(), f.reconcileRouting())
		f.firewalls.request() // iptables-legacy causes no events
	}
	f.configured = true
	all := c
	all.Routers, all.Anew = nil, false
	changed := c.Anew || !reflect.DeepEqual(all, f.last)
	if changed {
		for _, r := range f.routers {
			r.rev = 0
		}
	}
	f.last = all
	if changed || c.Gated != f.outside.gate.on.Load() {
		errs = append(errs, f.setGated(c.Gated))
	}
	for _, cfg := range c.Routers {
		if err := ctx.Err(); err != nil {
			errs = append(errs, err)
			break
		}
		var failed *fabric.Router
		if err := f.applyRouter(cfg); err != nil {
			errs, failed = append(errs, &fabric.RouterError{Router: cfg.ID, Err: err}), new(cfg)
		}
		if r := f.routers[cfg.ID]; r != nil {
			r.failed = failed
		}
	}
	ports := map[string]*router{}
	for _, r := range f.routers {
		for id := range r.ports {
			ports[id] = r
		}
	}
	f.byPort = ports
	errs = append(errs, f.sweepDetached())
	errs = append(errs, f.joinPeers(), f.filter(), f.outside.apply(f.routers), f.sweep(), f.sweepNodes(c))
	f.applySites(ctx, c, changed)
	return errors.Join(errs...)
}

// setPublic takes where public addresses are from now on.
func (f *Fabric) setPublic(p netip.Prefix) error {
	if !p.IsValid() {
		p = f.opt.PublicRange
	}
	if err := f.opt.checkPublic(p); err != nil {
		return err
	}
	f.outside.public = p
	return nil
}

func (f *Fabric) applyRouter(cfg fabric.Router) error {
	if r := f.routers[cfg.ID]; r != nil && cfg.Rev != 0 && cfg.Rev == r.rev {
		return nil
	}
	if err := cfg.Check(); err != nil {
		return err
	}
	r, err := f.router(cfg.ID)
	if err != nil {
		return err
	}
	if hasIPv6(&cfg) && !KernelHasIPv6() {
		if !r.stripped {
			f.opt.Log.Warn("IPv6 is disabled in this host's kernel; the VPC's guests here get only IPv4", "router", r.id)
		}
		cfg, r.stripped = onlyIPv4(cfg), true
	}
	r.rev = 0
	if err := r.apply(cfg); err != nil {
		return err
	}
	r.rev = cfg.Rev
	return nil
}

// sweep removes taps that wait for ports which are no longer wanted.
func (f *Fabric) sweep() error {
	var errs []error
	for id, w := range f.waiting {
		if f.byPort[id] != nil || w.early && w.starting() {
			continue
		}
		if d, ok, err := f.links.Device(w.tap); err == nil && ok && d.Carrier && (w.early || w.since.IsZero()) {
			continue // its machine stands still until it goes on here
		}
		errs = append(errs, f.links.Delete(w.tap))
		delete(f.waiting, id)
	}
	return errors.Join(errs...)
}

// router returns the router, made when it is not there.
func (f *Fabric) router(id string) (*router, error) {
	left := f.routers[id]
	if left != nil && left.ns != nil {
		return left, nil
	}
	ns, err := link.MakeNS(f.prefix + id)
	if err != nil {
		return nil, err
	}
	r, err := f.newRouter(id, ns)
	if err != nil {
		return nil, errors.Join(err, ns.Close())
	}
	if left != nil {
		r.outer = left.outer
	}
	f.routers[id] = r
	return r, nil
}

// remove takes away everything of a router.
func (f *Fabric) remove(r *router) error {
	if r.ns != nil { // its VNI is free at once; the namespace goes when the kernel gets to it
		if err := r.links.Delete(tunnelDevice); err != nil {
			return fmt.Errorf("remove router %s: %w", r.id, err)
		}
	}
	f.readLast(r)
	closed := r.close()
	r.sockets.Sweep()
	f.routers[r.id] = &router{id: r.id, f: f, outer: r.outer} // what is left, should the rest fail
	err := errors.Join(closed, f.links.Delete(vethName(r.id)), link.DeleteNS(f.prefix+r.id))
	if err != nil {
		return fmt.Errorf("remove router %s: %w", r.id, err)
	}
	delete(f.transit, r.outer)
	delete(f.routers, r.id)
	f.opt.Log.Debug("router removed", "router", r.id)
	return nil
}

// freeLink returns the addresses of a link that no router has: the host's, which is
// even, and the router's (RFC 3021).
func (f *Fabric) freeLink() (netip.Addr, error) {
	for a := f.opt.Transit.Masked().Addr(); a != f.behind(); a = a.Next().Next() {
		if !f.transit[a] {
			return a, nil
		}
	}
	return netip.Addr{}, fmt.Errorf("the transit prefix %s has no free addresses for another router", f.opt.Transit)
}

// behind is the host's address of the last link, which is never made: what a
// gateway gives packets as source has to be no link's on any host.
func (f *Fabric) behind() netip.Addr {
	a := f.opt.Transit.Masked().Addr().As4()
	last := binary.BigEndian.Uint32(a[:]) | ^uint32(0)>>f.opt.Transit.Bits()
	binary.BigEndian.PutUint32(a[:], last&^1)
	return netip.AddrFrom4(a)
}

var errClosed = fmt.Errorf("the network is closed: %w", fs.ErrClosed)

// Close stops what answers guests, and leaves routers and traffic; see Network.
func (f *Fabric) Close() error {
	if f.stop != nil {
		f.stop()
		f.running.Wait()
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed {
		return nil
	}
	f.closed = true
	errs := []error{f.outside.proxyPrefixes(nil)}
	// Until the next start, nothing would restore the guard after a firewall's reload.
	if f.configured && len(f.routers) == 0 && f.opt.Routing != RoutingOn {
		errs = append(errs, f.stopForwarding())
	}
	closed := make(chan error)
	for _, r := range f.routers { // all at once, because each may wait for its guests' requests
		go func() { closed <- r.close() }()
	}
	for range f.routers {
		errs = append(errs, <-closed)
	}
	for _, n := range f.nodes {
		errs = append(errs, n.close())
	}
	for _, g := range f.sites.gateways {
		errs = append(errs, g.close())
	}
	if f.table != nil {
		errs = append(errs, f.table.Close())
	}
	if f.links != nil {
		errs = append(errs, f.links.Close())
	}
	if f.host != nil {
		errs = append(errs, f.host.Close())
	}
	return errors.Join(errs...)
}

// Remove takes away all that Fabrics made of this host, its nftables table
// and its rules in other firewalls too. Guests lose their network.
// Forwarding stays on only where other programs need it.
func Remove(ctx context.Context, o Options) error {
	o.removing = true
	f, err := openFabric(o, nsPrefix)
	if err != nil {
		return err
	}
	if err := f.restoreSysctls(); err != nil { // the guard must outlast the forwarding
		return errors.Join(err, f.Close())
	}
	return errors.Join(f.Apply(ctx, fabric.Config{}), f.table.Delete(), firewall.Remove(ctx), f.Close())
}

func vethName(id string) string { return vethPrefix + short(id) }

// short returns as much of an id as a device's name has room for.
func short(id string) string {
	if len(id) > 15 {
		return id[4:15]
	}
	return id[max(0, len(id)-12):]
}
