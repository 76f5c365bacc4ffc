package linux

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/google/nftables"
	"golang.org/x/sys/unix"

	"eucad/net/fabric"
	"eucad/net/link"
	"eucad/net/nft"
)

const (
	sitePrefix     = "site." // of a gateway's namespace, after the Fabric's prefix; no router's ID has a dot
	siteDevice     = "site0" // a gateway's macvlan
	siteLinkPrefix = "sv"    // of both ends of a veth between a gateway and a router
)

// A siteGateway is a namespace that routes between one site network and VPCs. It has a macvlan on the host's interface,
// and a veth to each VPC's router. Packets thus never enter the host's own IP stack: its routes and firewalls need no
// change, and its services are out of reach.
type siteGateway struct {
	id    string
	f     *Fabric
	ns    *link.NS
	links *link.Conn
	table *nft.Table

	addr          netip.Addr // on the macvlan; zero while it has none
	announcements int        // of addr, still due

	conflict error      // what the last probe found,
	probed   netip.Addr // for which address,
	probedAt time.Time  // and when
}

// siteGateway returns a gateway, and makes its namespace if that is missing.
func (f *Fabric) siteGateway(id string) (g *siteGateway, err error) {
	if g = f.sites.gateways[id]; g != nil {
		return g, nil
	}
	g = &siteGateway{id: id, f: f}
	if g.ns, err = link.MakeNS(f.prefix + sitePrefix + id); err != nil {
		return nil, err
	}
	if g.links, err = g.ns.Dial(); err != nil {
		return nil, errors.Join(err, g.ns.Close())
	}
	if g.table, err = nft.Open(g.ns.FD(), nftables.TableFamilyIPv4); err != nil {
		return nil, errors.Join(err, g.links.Close(), g.ns.Close())
	}
	if err := errors.Join(g.ns.Sysctl(withoutIPv6), g.ns.Sysctl(siteSysctls)); err != nil {
		return nil, errors.Join(err, g.close())
	}
	f.sites.gateways[id] = g
	return g, nil
}

// siteSysctls override what a namespace inherits from the host.
var siteSysctls = map[string]string{
	"ipv4/ip_forward":                  "1",
	"ipv4/conf/all/rp_filter":          "1",
	"ipv4/conf/default/rp_filter":      "1",
	"ipv4/conf/all/proxy_arp":          "0",
	"ipv4/conf/default/proxy_arp":      "0",
	"ipv4/conf/all/send_redirects":     "0",
	"ipv4/conf/default/send_redirects": "0",
	"ipv4/conf/all/accept_redirects":   "0",
	"ipv4/conf/all/arp_notify":         "1", // announce the address when the carrier returns
}

// apply makes the gateway match s, filters first. granted has the blocks of each router that it connects.
func (g *siteGateway) apply(ctx context.Context, s fabric.Site, granted map[string][]netip.Prefix) error {
	f := g.f
	filter := nft.Site{Device: siteDevice, Address: s.Address.Addr(), Ranges: s.Ranges, Public: f.last.PublicRanges,
		Hosts: slices.Concat(f.last.Hosts, f.last.OtherHostAddrs, f.hostAddrs), VPCs: map[string][]netip.Prefix{}}
	if f.outside.public.IsValid() && !slices.Contains(filter.Public, f.outside.public) {
		filter.Public = append(slices.Clip(filter.Public), f.outside.public)
	}
	for id, cidrs := range granted {
		filter.VPCs[siteLinkName(id)] = cidrs
	}
	err := errors.Join(g.table.Apply(nft.CompileSite(filter)), g.putGate(),
		g.deleteDevices(func(name string) bool { return name != siteDevice && filter.VPCs[name] == nil }))
	if err != nil {
		return err
	}
	for id, cidrs := range granted {
		err = errors.Join(err, g.connect(f.routers[id], cidrs))
	}
	return errors.Join(err, g.attach(ctx, s))
}

// siteLinkName returns the name of the device towards the router or gateway with that ID.
func siteLinkName(id string) string { return siteLinkPrefix + short(id) }

// connect joins a router to the gateway. The veth has the tunnel's MTU, so that the gateway itself reports packets that
// are too large: a router has no address from which it could.
func (g *siteGateway) connect(r *router, cidrs []netip.Prefix) error {
	near, far, mtu := siteLinkName(r.id), siteLinkName(g.id), g.f.tunnelMTU
	_, hasNear, err1 := g.links.Device(near)
	_, hasFar, err2 := r.links.Device(far)
	err := errors.Join(err1, err2)
	if err == nil && (!hasNear || !hasFar) {
		err = errors.Join(g.links.Delete(near), r.links.Delete(far),
			g.links.Join(near, far, r.ns, mtu, routerMAC, routerMAC))
	}
	if err != nil {
		return err
	}
	// Only marks lead to the site, so its sources fail the reverse path check.
	err = r.ns.Sysctl(map[string]string{"ipv4/conf/" + far + "/rp_filter": "0"})
	_, err1 = openSiteLink(r.links, far, mtu)
	index, err2 := openSiteLink(g.links, near, mtu)
	if err := errors.Join(err, err1, err2); err != nil {
		return err
	}
	have, err := g.links.Routes(index)
	for _, p := range have {
		if !slices.Contains(cidrs, p) {
			err = errors.Join(err, g.links.DeleteRoute(link.Route{Dest: p, Device: index}))
		}
	}
	for _, p := range cidrs {
		err = errors.Join(err, g.links.PutRoute(link.Route{Dest: p, Via: peerHop, OnLink: true, Device: index}))
	}
	return errors.Join(err, r.lead())
}

// openSiteLink brings one end of a veth up, and returns its index.
func openSiteLink(links *link.Conn, name string, mtu int) (uint32, error) {
	d, ok, err := links.Device(name)
	if err != nil || !ok {
		return 0, errors.Join(err, fmt.Errorf("device %s disappeared", name))
	}
	return d.Index, errors.Join(links.Up(d.Index, mtu), links.PutNeighbour(d.Index, peerHop, routerMAC))
}

// toSite returns the router's route to a gateway, which is unreachable until the two are connected.
func (r *router) toSite(id string) link.Route {
	if d, _, _ := r.links.Device(siteLinkName(id)); d.Up {
		return link.Route{Dest: everywhere, Via: peerHop, OnLink: true, Device: d.Index}
	}
	return link.Route{Dest: everywhere, Unreachable: true}
}

// attach puts the gateway on the site's network.
func (g *siteGateway) attach(ctx context.Context, s fabric.Site) error {
	was := g.addr
	g.addr = netip.Addr{}
	d, err := g.macvlan(s.Interface)
	if err != nil {
		return err
	}
	have, err := g.links.Addresses(d.Index)
	if err != nil {
		return err
	}
	if !slices.Contains(have, s.Address) {
		for _, old := range have {
			err = errors.Join(err, g.links.DeleteAddress(d.Index, old))
		}
		if err := errors.Join(err, g.checkFree(ctx, s.Address.Addr())); err != nil {
			return err
		}
		if err := g.links.AddAddress(d.Index, s.Address); err != nil {
			return err
		}
		was = netip.Addr{}
	}
	if s.Router.IsValid() {
		err = g.links.PutRoute(link.Route{Dest: everywhere, Via: s.Router, Device: d.Index})
	} else {
		err = g.links.DeleteRoute(link.Route{Dest: everywhere, Device: d.Index})
	}
	if g.addr = s.Address.Addr(); g.addr != was {
		g.announcements = repeats + 1
	}
	g.announce()
	return err
}

// macvlan returns the gateway's device on the host's interface, and replaces one that is on another.
func (g *siteGateway) macvlan(name string) (link.Device, error) {
	parent, unusable := g.f.siteInterface(name)
	d, ok, err := g.links.Device(siteDevice)
	if ok && !d.IsOn(parent) {
		ok, err = false, g.links.Delete(siteDevice)
	}
	if err := errors.Join(unusable, err); err != nil {
		return d, err
	}
	if !ok {
		switch err := g.f.links.Macvlan(siteDevice, parent, g.ns); {
		case errors.Is(err, unix.EBUSY):
			return d, fmt.Errorf("the interface %s is a port of a bridge or bond; specify that instead", name)
		case errors.Is(err, unix.EOPNOTSUPP):
			return d, errors.New("the kernel lacks the module macvlan")
		case err != nil:
			return d, err
		}
		if d, _, err = g.links.Device(siteDevice); err != nil {
			return d, err
		}
	}
	return d, g.links.Up(d.Index, parent.MTU)
}

// checkFree returns an error if another machine has the address. A probe holds up the Fabric, so a conflict is
// remembered for a while.
func (g *siteGateway) checkFree(ctx context.Context, a netip.Addr) error {
	if slices.Contains(g.f.hostAddrs, a) { // a macvlan's probe does not reach its own host
		return fmt.Errorf("its address %s belongs to this host itself", a)
	}
	if g.conflict != nil && g.probed == a && time.Since(g.probedAt) < claimAgain {
		return g.conflict
	}
	taken, err := arpDevice{g.ns, siteDevice}.probe(ctx, []netip.Addr{a})
	if g.conflict, g.probed, g.probedAt = nil, a, time.Now(); taken[a] != nil {
		g.conflict = fmt.Errorf("its address %s is in use by %s", a, taken[a])
	}
	return errors.Join(err, g.conflict)
}

// putGate has the kernel silence the gateway when Renew's time is over, if the Config is Gated.
func (g *siteGateway) putGate() error {
	if !g.f.last.Gated {
		return g.table.Gate().Remove()
	}
	return openUntil(g.f.sites.until, func(d time.Duration) error { return g.table.Gate().OpenAll(siteDevice, d) })
}

// announce sends one of the announcements that are due. They bypass the gate.
func (g *siteGateway) announce() {
	if g.announcements == 0 || !g.addr.IsValid() || g.f.last.Gated && !time.Now().Before(g.f.sites.until) {
		return
	}
	g.announcements--
	if err := (arpDevice{g.ns, siteDevice}).gratuitous([]netip.Addr{g.addr}); err != nil {
		g.f.opt.Log.Warn("cannot announce the address of a site network's gateway", "address", g.addr, "err", err)
	}
}

// deleteDevices deletes those of the macvlan and the veths that match.
func (g *siteGateway) deleteDevices(match func(name string) bool) error {
	all, err := g.links.Devices()
	for _, d := range all {
		if (d.Name == siteDevice || strings.HasPrefix(d.Name, siteLinkPrefix)) && match(d.Name) {
			err = errors.Join(err, g.links.Delete(d.Name))
		}
	}
	return err
}

// remove deletes the gateway. Its devices go first, because the kernel removes a namespace only some time later.
func (g *siteGateway) remove() error {
	g.addr = netip.Addr{}
	if err := g.deleteDevices(func(string) bool { return true }); err != nil {
		return err
	}
	if err := link.DeleteNS(g.f.prefix + sitePrefix + g.id); err != nil {
		return err
	}
	delete(g.f.sites.gateways, g.id)
	return g.close()
}

// close leaves the namespace as it is.
func (g *siteGateway) close() error {
	return errors.Join(g.table.Close(), g.links.Close(), g.ns.Close())
}
