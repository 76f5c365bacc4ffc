package linux

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"eucad/net/balancer"
	"eucad/net/fabric"
	"eucad/net/link"
)

// routerMAC is that of the router on every port: a guest that goes on on another
// host need not learn another one.
var routerMAC = net.HardwareAddr{0x06, 0xec, 0, 0, 0, 0}

// OpenPort makes the tap that a machine will open; see Network. A tap that a
// machine has open already is left alone.
func (f *Fabric) OpenPort(ctx context.Context, p fabric.Port) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case f.closed:
		return errClosed
	case ctx.Err() != nil:
		return ctx.Err()
	case f.opt.Vifs:
		return nil
	}
	if err := f.openPort(ctx, p); err != nil {
		return fmt.Errorf("open port %s: %w", p.ID, err)
	}
	return nil
}

func (f *Fabric) openPort(ctx context.Context, p fabric.Port) error {
	if r := f.byPort[p.ID]; r != nil {
		open, err := r.unplug(p)
		if err != nil || open {
			return err
		}
	}
	d, ok, err := f.links.Device(p.Tap)
	if err != nil {
		return err
	}
	if ok {
		switch {
		case d.Alias != tapNote+p.ID:
			return fmt.Errorf("the host has a device %s that eucad did not create", p.Tap)
		case d.Carrier: // perhaps by an earlier attempt at this start
			w := f.waiting[p.ID]
			w.tap, w.since, w.start, w.early = p.Tap, time.Now(), ctx.Done(), w.early || !p.Addr.IsValid()
			f.waiting[p.ID] = w
			return nil
		}
		if err := f.links.Delete(p.Tap); err != nil {
			return err
		}
	}
	mtu := p.MTU
	if mtu == 0 {
		mtu = f.opt.MTU
	}
	if err := f.links.Tap(link.Tap{Name: p.Tap, MTU: mtu, MAC: routerMAC, Alias: tapNote + p.ID,
		Several: p.Queues > 1}); err != nil {
		return err
	}
	f.waiting[p.ID] = waiting{tap: p.Tap, since: time.Now(), start: ctx.Done(), early: !p.Addr.IsValid()}
	return nil
}

// unplug removes the port's tap from the router, and reports whether it is
// still open instead.
func (r *router) unplug(p fabric.Port) (open bool, err error) {
	d, ok, err := r.links.Device(p.Tap)
	if err != nil || !ok || d.Carrier {
		return ok && d.Carrier, err
	}
	r.forget(p.ID)
	return false, r.links.Delete(p.Tap)
}

// forget drops what is known of a tap that goes.
func (r *router) forget(id string) {
	if index, ok := r.taps[id]; ok {
		if r.serve.dhcp != nil {
			r.serve.dhcp.Remove(index)
		}
		delete(r.taps, id)
	}
}

// Plug moves an open tap into its router; see Network.
func (f *Fabric) Plug(ctx context.Context, id string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case f.closed:
		return errClosed
	case ctx.Err() != nil:
		return ctx.Err()
	}
	if w, ok := f.waiting[id]; ok {
		f.waiting[id] = waiting{tap: w.tap, flows: w.flows} // should this fail, Apply does it
	}
	r := f.byPort[id]
	if r == nil {
		return fmt.Errorf("plug %s: no router has this port: apply a Config with it first", id)
	}
	p, ok := r.ports[id]
	if !ok {
		return fmt.Errorf("plug %s: router %s could not be created", id, r.id)
	}
	if f.opt.Vifs {
		if err := r.takeVif(p); err != nil {
			return fmt.Errorf("plug %s: %w", id, err)
		}
	}
	if _, ok := r.taps[id]; ok {
		return nil
	}
	ok, err := r.plug(p)
	if err != nil {
		return fmt.Errorf("plug %s: %w", id, err)
	}
	if !ok {
		return fmt.Errorf("plug %s: no machine has its tap %s open", id, p.Tap)
	}
	return nil
}

// plug brings the port's tap into the namespace and up, when it is there
// already or waits on the host and somebody has it open.
func (r *router) plug(p fabric.Port) (bool, error) {
	d, ok, err := r.links.Device(p.Tap)
	if err != nil {
		return false, err
	}
	if !ok {
		if d, ok, err = r.f.links.Device(p.Tap); err != nil || !ok || !d.Carrier || d.Alias != tapNote+p.ID {
			return false, err
		}
		if err := r.f.links.Move(p.Tap, r.ns); err != nil {
			return false, err
		}
		if err := r.ns.PutFlows(r.f.waiting[p.ID].flows); err != nil { // else some break: nobody is worse off
			slog.Warn("cannot restore tracked connections; a live-migrated guest may lose open connections",
				"port", p.ID, "err", err)
		}
		delete(r.f.waiting, p.ID)
		if d, ok, err = r.links.Device(p.Tap); err != nil || !ok {
			return false, errors.Join(err, fmt.Errorf("device %s disappeared", p.Tap))
		}
	}
	// A tap of an earlier process may be half done: do it all.
	if err := r.connect(d, p); err != nil {
		return false, err
	}
	r.taps[p.ID] = d.Index
	if err := r.lead(); err != nil { // it may be one that others go by
		return false, err
	}
	if l, ok := r.lease(p); ok && r.serve.dhcp != nil {
		r.serve.dhcp.Put(d.Index, l)
	}
	return true, nil
}

// connect gives the port's tap its routes and takes it up.
func (r *router) connect(d link.Device, p fabric.Port) error {
	filter := "1"
	if p.AnySource || p.Balancer == balancer.Network {
		filter = "0" // the reverse path may be another one; nft still sees to the MAC
	}
	err := r.ns.Sysctl(map[string]string{
		"ipv4/conf/" + p.Tap + "/rp_filter":    filter,
		"ipv4/neigh/" + p.Tap + "/proxy_delay": "0", // of answers to ARP; else up to 0.8 s
	})
	if err != nil {
		return err
	}
	if !d.Up {
		if err := r.links.Up(d.Index, 0); err != nil {
			return err
		}
	}
	have, err := r.links.Routes(d.Index)
	if err != nil {
		return err
	}
	for _, a := range p.Addrs() {
		host := alone(a)
		if i := slices.Index(have, host); i >= 0 {
			have = slices.Delete(have, i, i+1)
		} else if err := r.links.PutRoute(link.Route{Dest: host, Device: d.Index}); err != nil {
			return err
		}
		if err := r.links.PutNeighbour(d.Index, a, macOf(&p)); err != nil {
			return err
		}
	}
	for _, prefix := range p.Prefixes {
		have = slices.DeleteFunc(have, func(q netip.Prefix) bool { return q == prefix })
		if err := r.links.PutNeighbour(d.Index, prefixHop, macOf(&p)); err != nil {
			return err
		}
		if err := r.links.PutRoute(link.Route{Dest: prefix, Via: prefixHop, OnLink: true, Device: d.Index}); err != nil {
			return err
		}
	}
	for _, old := range have {
		if err := r.links.DeleteRoute(link.Route{Dest: old, Device: d.Index}); err != nil {
			return err
		}
	}
	return nil
}

// applyPorts removes the taps of ports that went, brings those up to date that
// changed, and plugs those that are open.
func (r *router) applyPorts(cfg fabric.Router) error {
	var errs []error
	old := r.ports
	r.cfg, r.ports = cfg, make(map[string]fabric.Port, len(cfg.Ports))
	for _, p := range cfg.Ports {
		r.ports[p.ID] = p
	}
	if !r.swept {
		errs = append(errs, r.sweep())
	}
	for id, p := range old {
		if _, ok := r.ports[id]; !ok {
			r.forget(id)
			errs = append(errs, r.dropPort(p.Tap)) // one that waits is swept
		}
	}
	for id, p := range r.ports {
		_, plugged := r.taps[id]
		w, waits := r.f.waiting[id]
		switch {
		case p.Balancer != "":
			if err := r.applyNode(p, old[id]); err != nil {
				errs = append(errs, fmt.Errorf("port %s: %w", id, err))
			}
		case plugged && sameLink(p, old[id]):
		case !plugged && (!waits || !w.since.IsZero()):
			// Nothing to plug, or the start is still under way, however long it takes. A carrier
			// proves nothing: libvirt opens the tap early, and looks it up by name later.
		default:
			if _, err := r.plug(p); err != nil {
				errs = append(errs, fmt.Errorf("port %s: %w", id, err))
			}
		}
	}
	return errors.Join(errs...)
}

// sweep takes over the taps that an earlier process left in the namespace, and
// removes those of ports that are not wanted now.
func (r *router) sweep() error {
	all, err := r.links.Devices()
	if err != nil {
		return err
	}
	byTap := map[string]fabric.Port{}
	for _, p := range r.ports {
		byTap[p.Tap] = p
	}
	var errs []error
	for _, d := range all {
		p, ok := byTap[d.Name]
		switch {
		case d.Name == "lo" || d.Name == uplink || d.Name == tunnelDevice || strings.HasPrefix(d.Name, peerPrefix) ||
			strings.HasPrefix(d.Name, translatorPrefix) || strings.HasPrefix(d.Name, siteLinkPrefix):
		case !ok:
			errs = append(errs, r.dropPort(d.Name))
		case p.Balancer == "": // else applyNode does it
			if _, err := r.plug(p); err != nil {
				errs = append(errs, fmt.Errorf("port %s: %w", p.ID, err))
			}
		}
	}
	err = errors.Join(errs...)
	r.swept = err == nil
	return err
}

// sameLink reports whether a tap set up for q is right for p.
func sameLink(p, q fabric.Port) bool {
	return p.Tap == q.Tap && p.MAC == q.MAC && p.Addr == q.Addr && p.AnySource == q.AnySource && p.MTU == q.MTU &&
		p.Hostname == q.Hostname && p.Subnet == q.Subnet && slices.Equal(p.Addrs(), q.Addrs()) &&
		slices.Equal(p.Prefixes, q.Prefixes)
}

// Connections returns the tracked connections of a port; see Network.
func (f *Fabric) Connections(ctx context.Context, id string) ([]byte, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	r := f.byPort[id]
	if r == nil || f.closed || ctx.Err() != nil {
		return nil, fmt.Errorf("connections of port %s: the port is not on any router", id)
	}
	addrs := map[netip.Addr]bool{}
	p := r.ports[id]
	for _, a := range p.Keys() {
		addrs[a] = true
	}
	all, err := r.ns.Flows(addrs)
	if err != nil {
		return nil, fmt.Errorf("connections of port %s: %w", id, err)
	}
	return json.Marshal(all)
}

// SetConnections has Plug begin with connections; see Network.
func (f *Fabric) SetConnections(_ context.Context, id string, all []byte) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	w, ok := f.waiting[id]
	if !ok {
		return fmt.Errorf("connections of port %s: the port is not waiting for a live migration", id)
	}
	if err := json.Unmarshal(all, &w.flows); err != nil {
		return fmt.Errorf("connections of port %s: %w", id, err)
	}
	f.waiting[id] = w
	return nil
}

// Stats returns the port's counters; see Network.
func (f *Fabric) Stats(ctx context.Context, id string) (fabric.Stats, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case f.closed:
		return fabric.Stats{}, errClosed
	case ctx.Err() != nil:
		return fabric.Stats{}, ctx.Err()
	}
	r := f.byPort[id]
	if r == nil {
		return fabric.Stats{}, fmt.Errorf("port %s: the port is not on any router", id)
	}
	tap := r.ports[id].Tap
	d, ok, err := r.links.Device(tap)
	if err == nil && !ok {
		d, ok, err = f.links.Device(tap)
	}
	if err == nil && !ok {
		err = errors.New("no tap device")
	}
	if err != nil {
		return fabric.Stats{}, fmt.Errorf("counters of port %s: %w", id, err)
	}
	s := d.Stats // what the host receives from a tap, the guest sent
	return fabric.Stats{RxBytes: s.TXBytes, RxPackets: s.TXPackets, TxBytes: s.RXBytes, TxPackets: s.RXPackets}, nil
}

// publicAddrs returns the public IPv4 addresses that this host answers for in the
// router's name.
func (r *router) publicAddrs() map[netip.Addr]bool {
	out := map[netip.Addr]bool{}
	if r.cfg.Exit.IsValid() {
		return out
	}
	for _, p := range r.ports {
		for a := range maps.Keys(p.Publics()) {
			out[a] = true
		}
	}
	for a := range r.cfg.Publics {
		if a.Is4() { // see outsideIPv6
			out[a] = true
		}
	}
	for _, w := range r.cfg.Ways {
		if w.Source.IsValid() && !r.f.elsewhere(w) {
			out[w.Source] = true
		}
	}
	return out
}
