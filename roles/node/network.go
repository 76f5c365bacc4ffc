package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"eucad/net/fabric"
	"eucad/roles/loop"
	"eucad/roles/plan"
	"eucad/store/base/clock"
)

// mendEvery is how long it takes at most until the network is mended that others broke.
const mendEvery = time.Minute

// A network applies the routers of the plan. Machines wait for the routers
// that they need; everything else is applied soon after it arrives.
type network struct {
	me    string // name of the host
	net   fabric.Network
	clock clock.Clock
	log   *slog.Logger

	gate gate

	mu       sync.Mutex
	hosts    plan.Hosts
	standing standing                // of this host among them
	addrs    []netip.Addr            // of the hosts
	reported map[string][]netip.Addr // see learnHostAddrs
	vpcs     map[string]*plan.Vpc
	routers  map[string]fabric.Router // made of the above
	closed   map[string]bool          // ports of machines that are gone, though the plan still has them
	want     uint64                   // grows with each change of the above
	held     bool                     // it stays as it is; see hold
	wake     chan struct{}

	applyMu sync.Mutex // one Apply at a time
	have    uint64     // what was last applied without error; under applyMu
	anew    bool       // the next Apply is to look at all; under applyMu
}

func (n *network) init(me string, net fabric.Network, c clock.Clock, log *slog.Logger) {
	n.me = me
	n.net = net
	n.clock = c
	n.log = log
	n.reported = map[string][]netip.Addr{}
	n.vpcs = map[string]*plan.Vpc{}
	n.routers = map[string]fabric.Router{}
	n.closed = map[string]bool{}
	n.wake = make(chan struct{}, 1)
	n.gate = gate{me: me, net: net, clock: c, log: log, changed: make(loop.Signal, 1), due: make(loop.Signal, 1),
		grants: map[string]grant{}}
}

// deliver takes what changed in the documents of VPCs and hosts. It returns
// plan.ErrBase when a change is of another revision than we have.
func (n *network) deliver(b plan.Batch) error {
	if len(b.Vpcs)+len(b.Gone) == 0 && b.Hosts == nil && !b.Full || n.net == nil {
		return nil
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	dirty := map[string]bool{}
	if b.Full && !b.Partial { // whole documents follow
		for id := range n.vpcs {
			delete(n.vpcs, id)
			dirty[id] = true
		}
	}
	if b.Hosts != nil {
		if err := n.hosts.Update(*b.Hosts); err != nil {
			return err
		}
		n.addrs = n.hosts.Addrs()
		was := n.standing
		if n.standing = newStanding(&n.hosts, n.me); b.Full || !slices.Equal(was.heads, n.standing.heads) {
			n.gate.changed.Wake()
		}
		for id := range n.vpcs {
			dirty[id] = true
		}
	}
	for _, u := range b.Vpcs {
		v := n.vpcs[u.ID]
		if v == nil {
			v = &plan.Vpc{}
		}
		if err := v.Update(u); err != nil {
			return err
		}
		n.vpcs[u.ID], dirty[u.ID] = v, true
	}
	for _, id := range b.Gone {
		delete(n.vpcs, id)
		dirty[id] = true
	}
	n.remake(dirty)
	return nil
}

// errHeld is what stands in the way while the network is held.
var errHeld = errors.New(
	"the saved plan is out of date: the network is left unchanged until the front end sends a newer plan",
)

// hold has the network stay as it is, or not. A plan that was kept, and not
// told by a front end since, may lack the ports of guests that run; without
// its port a guest would have no network before it is started again.
func (n *network) hold(on bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.held = on; !on {
		n.signal()
	}
}

// has reports whether all ports of a machine in a router are planned.
func (n *network) has(router string, ids []string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	ports, _ := n.find(router, ids)
	return len(ports) == len(ids)
}

// find returns those of a machine's ports that are planned, and their routers, of which its own is always the first.
// Only a port that this one lacks is looked for in the others. n.mu is held.
func (n *network) find(own string, ids []string) (ports []fabric.Port, routers []string) {
	routers = []string{own}
	for _, id := range ids {
		take := func(router string) bool {
			all := n.routers[router].Ports
			at := slices.IndexFunc(all, func(p fabric.Port) bool { return p.ID == id })
			if at >= 0 {
				ports = append(ports, all[at])
			}
			return at >= 0
		}
		if take(own) {
			continue
		}
		for other := range n.routers {
			if take(other) {
				routers = append(routers, other)
				break
			}
		}
	}
	return ports, routers
}

// applyFor is apply, but ignores the failures of other routers.
func (n *network) applyFor(ctx context.Context, routers []string) error {
	err := n.apply(ctx)
	for _, router := range routers {
		if err := fabric.Concerns(err, router); err != nil {
			return err
		}
	}
	return nil
}

// snapshot adds the documents to a whole plan.
func (n *network) snapshot(b *plan.Batch) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, v := range n.vpcs {
		b.Vpcs = append(b.Vpcs, v.Whole())
	}
	b.Hosts = new(n.hosts.Whole())
}

func (n *network) knownHosts() plan.Hosts {
	n.mu.Lock()
	defer n.mu.Unlock()
	return *n.hosts.Whole().Whole
}

// remake makes routers of the documents ids, and has them applied. n.mu is held.
func (n *network) remake(ids map[string]bool) {
	for id := range maps.Clone(ids) { // what a VPC is joined with follows it
		if v := n.vpcs[id]; v != nil {
			for _, p := range v.Peers {
				ids[p.Vpc] = true
			}
		}
	}
	n.want++
	for id := range ids {
		delete(n.routers, id)
		if v := n.vpcs[id]; v != nil {
			if r, ok := plan.NewRouter(v, n.vpcs, &n.hosts, n.me); ok {
				r.Rev = n.want
				n.routers[id] = r
			}
		}
	}
	n.forgetClosed()
	n.signal()
}

// changed notes that routers are to be applied again: their ports are open or closed. n.mu is held.
func (n *network) changed(routers []string) {
	n.want++
	for _, id := range routers {
		if r, ok := n.routers[id]; ok {
			r.Rev = n.want
			n.routers[id] = r
		}
	}
}

// signal has what is wanted applied soon.
func (n *network) signal() {
	select {
	case n.wake <- struct{}{}:
	default:
	}
}

// forgetClosed drops the ports that the plan no longer has. n.mu is held.
func (n *network) forgetClosed() {
	if len(n.closed) == 0 {
		return
	}
	planned := map[string]bool{}
	for _, r := range n.routers {
		for _, p := range r.Ports {
			planned[p.ID] = true
		}
	}
	for id := range n.closed {
		if !planned[id] {
			delete(n.closed, id)
		}
	}
}

// run applies what arrives until ctx ends, and tries again what failed.
func (n *network) run(ctx context.Context) error {
	if n.net == nil {
		return nil
	}
	retry := n.clock.NewTimer(0)
	defer retry.Stop()
	again, stop := n.clock.Tick(mendEvery)
	defer stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-n.wake:
		case <-retry.C():
		case <-again:
			n.lookAgain()
		}
		if want, held := n.current(); want == 0 || held {
			continue // no plan yet, or an old one: leave the network as it is
		}
		if err := n.apply(ctx); err != nil && ctx.Err() == nil {
			n.log.Error("cannot configure the network", "err", err)
			retry.Reset(2 * time.Second)
		}
	}
}

// lookAgain has the next apply mend what others took away, such as by nft flush ruleset.
func (n *network) lookAgain() {
	n.applyMu.Lock()
	defer n.applyMu.Unlock()
	n.have, n.anew = 0, true
}

func (n *network) current() (want uint64, held bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.want, n.held
}

// apply makes the network as it is wanted now, unless it is.
func (n *network) apply(ctx context.Context) error {
	want, held := n.current()
	if held {
		return errHeld
	}
	n.applyMu.Lock()
	defer n.applyMu.Unlock()
	if n.have >= want {
		return nil
	}
	c, standing, want := n.config()
	c.Anew = n.anew
	err := n.net.Apply(ctx, c)
	if ctx.Err() == nil { // it has done all that it could
		n.gate.follow(ctx, standing)
	}
	if err != nil {
		return err
	}
	n.have, n.anew = want, false
	return nil
}

// config returns the routers without the ports that are closed.
func (n *network) config() (fabric.Config, standing, uint64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	zone := n.hosts.Zones[n.hosts.Hosts[n.me].Zone]
	c := fabric.Config{PublicRange: zone.PublicRange, IPv6Range: zone.IPv6Range, Hosts: n.addrs,
		Gated: n.standing.several()}
	c.API = zone.APIs()
	if c.Sites = n.hosts.SitesOf(n.me); c.Sites != nil {
		c.OtherHostAddrs = n.otherHostAddrs()
	}
	for _, z := range n.hosts.Zones {
		if z.PublicRange.IsValid() {
			c.PublicRanges = append(c.PublicRanges, z.PublicRange)
		}
	}
	slices.SortFunc(c.PublicRanges, netip.Prefix.Compare)
	c.PublicRanges = slices.Compact(c.PublicRanges)
	for _, r := range n.routers {
		if len(n.closed) > 0 {
			var open []fabric.Port
			for _, p := range r.Ports {
				if !n.closed[p.ID] {
					open = append(open, p)
				}
			}
			r.Ports = open
		}
		if r.Wanted() {
			c.Routers = append(c.Routers, r)
		}
	}
	return c, n.standing, n.want
}

// ports returns those of a machine in a router, whose filters are then in place.
func (n *network) ports(ctx context.Context, router string, ids []string) ([]fabric.Port, error) {
	if n.net == nil {
		return nil, nil
	}
	n.mu.Lock()
	out, routers := n.find(router, ids)
	for _, id := range ids {
		if n.closed[id] {
			delete(n.closed, id)
			n.changed(routers)
		}
	}
	n.mu.Unlock()
	if len(out) != len(ids) {
		return nil, fmt.Errorf("router %s has %d of the %d planned ports", router, len(out), len(ids))
	}
	return out, n.applyFor(ctx, routers)
}

// unplug takes the ports of a machine that is gone out of the network.
func (n *network) unplug(ctx context.Context, router string, ids []string) error {
	if n.net == nil || len(ids) == 0 {
		return nil
	}
	n.mu.Lock()
	for _, id := range ids {
		n.closed[id] = true
	}
	_, routers := n.find(router, ids)
	n.changed(routers)
	n.mu.Unlock()
	if err := n.applyFor(ctx, routers); err != nil {
		return fmt.Errorf("network of ports %v: %w", ids, err)
	}
	return nil
}

// AddressesTaken reports which instances have public addresses that lead nowhere,
// for the site has other machines with them: who has each.
func (a *Agent) AddressesTaken(taken map[netip.Addr]string) {
	byPort := a.net.publicOf(taken)
	a.balancers.setConflicts(byPort, taken)
	a.mu.Lock()
	defer a.mu.Unlock()
	for id, m := range a.machines {
		lost := map[netip.Addr]string{}
		for _, port := range m.want.Ports {
			for _, ip := range byPort[port] {
				lost[ip] = taken[ip]
			}
		}
		if len(lost) > 0 {
			a.reports.add(plan.Status{ID: id, Taken: lost})
		}
	}
}

// publicOf returns which of the public addresses are planned for which port.
func (n *network) publicOf(addrs map[netip.Addr]string) map[string][]netip.Addr {
	n.mu.Lock()
	defer n.mu.Unlock()
	out := map[string][]netip.Addr{}
	for _, r := range n.routers {
		for _, p := range r.Ports {
			for ip := range p.Publics() {
				if addrs[ip] != "" {
					out[p.ID] = append(out[p.ID], ip)
				}
			}
		}
	}
	return out
}
