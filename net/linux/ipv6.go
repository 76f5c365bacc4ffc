package linux

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"

	"github.com/mdlayher/ndp"

	"eucad/net/fabric"
	"eucad/net/link"
)

// Addresses of every router for IPv6 (EC2 User Guide: "Instance metadata", "Amazon DNS server").
var (
	metadataIPv6 = netip.MustParseAddr("fd00:ec2::254")
	dnsIPv6      = netip.MustParseAddr("fd00:ec2::253")
	timeIPv6     = netip.MustParseAddr("fd00:ec2::123")
)

// What the host and a router go by to each other for IPv6. Nobody has these: they stand
// for MACs that each knows, so that there is nothing to ask and nothing to number.
var (
	outerIPv6 = netip.MustParseAddr("fe80::6ec:1")
	innerIPv6 = netip.MustParseAddr("fe80::6ec:2")
)

var everywhereIPv6 = netip.PrefixFrom(netip.IPv6Unspecified(), 0)

// hasIPv6 reports whether the VPC has IPv6 addresses.
func hasIPv6(cfg *fabric.Router) bool {
	return slices.ContainsFunc(cfg.CIDRs, func(p netip.Prefix) bool { return p.Addr().Is6() })
}

// KernelHasIPv6 reports false for a kernel that was booted with ipv6.disable=1.
func KernelHasIPv6() bool {
	_, err := os.Stat("/proc/sys/net/ipv6")
	return err == nil
}

// onlyIPv4 returns cfg without what needs IPv6 addresses or routes in the kernel.
func onlyIPv4(cfg fabric.Router) fabric.Router {
	cfg.CIDRs = slices.DeleteFunc(slices.Clone(cfg.CIDRs), func(p netip.Prefix) bool { return p.Addr().Is6() })
	cfg.Remotes = slices.DeleteFunc(slices.Clone(cfg.Remotes), func(m fabric.Remote) bool { return m.Addr.Is6() })
	cfg.Ports = slices.Clone(cfg.Ports)
	for i := range cfg.Ports {
		cfg.Ports[i].IPv6, cfg.Ports[i].Prefixes = nil, nil
	}
	cfg.Endpoints = slices.Clone(cfg.Endpoints)
	for i, e := range cfg.Endpoints {
		cfg.Endpoints[i].Addrs = slices.DeleteFunc(slices.Clone(e.Addrs), netip.Addr.Is6)
	}
	return cfg
}

// openIPv6 has the router carry IPv6, once its filters judge that.
func (r *router) openIPv6() error {
	if r.dual {
		return nil
	}
	if err := r.f.forwardIPv6(); err != nil {
		return err
	}
	err := r.ns.Sysctl(map[string]string{
		"ipv6/conf/default/accept_ra":     "0",
		"ipv6/conf/all/accept_ra":         "0",
		"ipv6/conf/default/dad_transmits": "0", // the router's address is the same on all links
		"ipv6/conf/all/forwarding":        "1",
		"ipv6/conf/default/disable_ipv6":  "0",
	})
	if err == nil { // after the others: devices take them over now
		err = r.ns.Sysctl(map[string]string{"ipv6/conf/all/disable_ipv6": "0"})
	}
	if err == nil {
		err = r.f.host.Sysctl(map[string]string{"ipv6/conf/" + vethName(r.id) + "/disable_ipv6": "0"})
	}
	if err != nil {
		return err
	}
	outer, ok, err := r.f.links.Device(vethName(r.id))
	inner, here, ierr := r.links.Device(uplink)
	if err != nil || ierr != nil || !ok || !here {
		return errors.Join(err, ierr, fmt.Errorf("the link of router %s is missing", r.id))
	}
	err = errors.Join(r.f.links.PutNeighbour(outer.Index, innerIPv6, inner.MAC),
		r.links.PutNeighbour(inner.Index, outerIPv6, outer.MAC))
	for _, index := range r.peers {
		err = errors.Join(err, r.links.PutNeighbour(index, peerHopIPv6, routerMAC))
	}
	if err == nil {
		r.dual, r.tunnel.known = true, false // its ends need a way for IPv6, too
	}
	return err
}

// closeIPv6 ends what openIPv6 began, when nothing of it is wanted any more.
func (r *router) closeIPv6() error {
	err := errors.Join(r.ns.Sysctl(withoutIPv6), r.f.host.Sysctl(map[string]string{
		"ipv6/conf/" + vethName(r.id) + "/disable_ipv6": "1"}))
	if err == nil {
		r.dual, r.out6 = false, link.Route{}
	}
	return err
}

// withoutIPv6 takes all IPv6 addresses and routes from a namespace.
var withoutIPv6 = map[string]string{"ipv6/conf/all/disable_ipv6": "1", "ipv6/conf/default/disable_ipv6": "1"}

// wayOutIPv6 returns the default route of IPv6 packets.
func (r *router) wayOutIPv6(cfg *fabric.Router) link.Route {
	if cfg.Exit.IsValid() {
		return r.by(everywhereIPv6, cfg.Exit)
	}
	return link.Route{Dest: everywhereIPv6, Via: outerIPv6, OnLink: true, Device: r.up}
}

// by returns the route to dest by way of another host's router.
func (r *router) by(dest netip.Prefix, host netip.Addr) link.Route {
	via := fabric.Hop(host)
	if dest.Addr().Is6() {
		via = fabric.HopIPv6(host)
	}
	return link.Route{Dest: dest, Via: via, OnLink: true, Device: r.tunnel.device}
}

// advertise tells all neighbours on the public interface that the addresses are here now
// (RFC 4861, section 7.2.6).
func (o *outside) advertise(addrs []netip.Addr) error {
	var c *ndp.Conn
	var mac net.HardwareAddr
	err := o.host.Do(func() error {
		ifi, err := net.InterfaceByName(o.opt.PublicInterface)
		if err == nil {
			mac = ifi.HardwareAddr
			c, _, err = ndp.Listen(ifi, ndp.LinkLocal)
		}
		return err
	})
	if err != nil {
		return err
	}
	defer c.Close()
	for _, a := range addrs {
		m := &ndp.NeighborAdvertisement{Router: true, Override: true, TargetAddress: a,
			Options: []ndp.Option{&ndp.LinkLayerAddress{Direction: ndp.Target, Addr: mac}}}
		if err := c.WriteTo(m, nil, netip.IPv6LinkLocalAllNodes()); err != nil {
			return err
		}
	}
	return nil
}

// alone returns the prefix of one address.
func alone(a netip.Addr) netip.Prefix { return netip.PrefixFrom(a, a.BitLen()) }

// outsideIPv6 returns the IPv6 addresses that this host answers for in the router's name.
func (r *router) outsideIPv6() (out []netip.Addr) {
	if r.cfg.Exit.IsValid() || r.cfg.Closed || !r.dual {
		return nil
	}
	for _, p := range r.ports {
		out = append(out, p.IPv6...)
	}
	for a := range r.cfg.Publics {
		if a.Is6() {
			out = append(out, a)
		}
	}
	return out
}
