package host

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net/netip"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"eucad/roles/config"
	"eucad/roles/loop"
	"eucad/roles/peer"
	"eucad/roles/peer/gossip"
	"eucad/roles/plan"
	"eucad/store/base/backoff"
	"eucad/store/base/clock"
)

// An uplink is how a host of a cloud whose front end is another one belongs to
// it: what it is known by, the way to the front end, and gossip, which finds the
// front end or the head again when that has moved.
type uplink struct {
	creds  *peer.Credentials
	up     *peer.Client // the leader's peer API, by whichever route works
	joined *peer.Client // the host that we joined itself
	pools  *gossip.Pools

	failover *peer.Failover // behind up

	opt uplinkOptions
	ups chan string // of a head: where the front end is now

	seedMu sync.Mutex // one seed at a time

	mu      sync.Mutex
	hosts   plan.Hosts              // as they were last told
	clients map[target]*peer.Client // see shared
}

type uplinkOptions struct {
	addr  netip.AddrPort                     // where other hosts reach this one
	all   bool                               // it listens at all its addresses
	also  string                             // where the host that we joined may be, too, host:port; "" is nowhere
	known plan.Hosts                         // from an earlier life of this host
	moved func(head string, addr netip.Addr) // learns where a node reaches a head; may be nil
}

// openUplink takes this host's place in gossip; it calls nobody yet.
func openUplink(creds *peer.Credentials, o uplinkOptions) (*uplink, error) {
	u := &uplink{creds: creds, opt: o, ups: make(chan string, 1), clients: map[target]*peer.Client{}}
	id := creds.Identity()
	server, address := creds.Server()
	var err error
	u.pools, err = gossip.OpenPools(gossip.PoolOptions{Identity: id, Zone: id.Zone, Addr: o.addr,
		Welcome: creds.Welcome(), Version: config.Version,
		// The address of a head towards the front end may not be the one that its zone knows.
		Late: o.all && id.Role == peer.Cluster})
	if err != nil {
		return nil, err
	}
	if server.Role == peer.FrontEnd {
		server = anyFrontEnd // another one may lead at that address by now
	}
	u.joined = u.client(address, server)
	first := u.joined
	if server.Role == peer.Cluster {
		first = u.joined.Under(relayPrefix)
	} else if id.Role == peer.Cluster {
		u.pools.SetUp(address)
	}
	u.failover = peer.NewFailover(peer.FailoverOptions{First: first, Routes: u.routes, Probe: plan.LeasePath})
	u.up = u.failover.Client()
	u.setHosts(o.known)
	return u, nil
}

// client returns a client of another host, wherever that is now.
func (u *uplink) client(address string, id peer.Identity) *peer.Client {
	return peer.NewClient(peer.ClientOptions{Address: address, Peer: id, Credentials: u.creds,
		Version: config.Version, Find: u.find, Moved: u.found})
}

func (u *uplink) find(id peer.Identity) []string {
	all := u.pools.Find(id)
	if server, _ := u.creds.Server(); id.Matches(server) {
		all = append(all, u.pools.Find(server)...) // a front end is in its zone's pool under its name
		if u.opt.also != "" {
			all = append(all, u.opt.also)
		}
	}
	return all
}

// found keeps where the host that we joined is, for the next start.
func (u *uplink) found(id peer.Identity, address string) {
	at, err := netip.ParseAddrPort(address)
	if err == nil && u.opt.moved != nil && id.Role == peer.Cluster && u.creds.Identity().Role == peer.Node {
		u.opt.moved(id.Name, at.Addr())
	}
	server, was := u.creds.Server()
	if !id.Matches(server) {
		return
	}
	if address != was {
		if err := u.creds.SetAddress(address); err != nil {
			slog.Warn("cannot save a peer's new address; the old one will be used after a restart",
				"host", id.String(), "err", err)
		}
		if id.Role == peer.FrontEnd && u.creds.Identity().Role == peer.Cluster {
			select {
			case <-u.ups: // an older one
			default:
			}
			select {
			case u.ups <- address:
			default:
			}
		}
	}
}

// setHosts takes who is in the cloud.
func (u *uplink) setHosts(hosts plan.Hosts) {
	u.mu.Lock()
	u.hosts = hosts
	u.mu.Unlock()
	u.seed()
}

// planned returns a host as the plan has it. Unlike the agent, the uplink exists before the first call.
func (u *uplink) planned(name string) plan.Host {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.hosts.Hosts[name]
}

// seed tells gossip of the hosts, whom it asks for others when it is alone.
func (u *uplink) seed() {
	u.seedMu.Lock()
	defer u.seedMu.Unlock()
	u.mu.Lock()
	hosts := u.hosts
	u.mu.Unlock()
	me := u.creds.Identity()
	var lan, wan []netip.AddrPort
	add := func(all *[]netip.AddrPort, addr string) {
		if at, err := netip.ParseAddrPort(addr); err == nil { // a name is looked up by whoever has to
			*all = append(*all, at)
		}
	}
	switch server, address := u.creds.Server(); {
	case server.Role == peer.Cluster:
		add(&lan, address)
	case me.Role == peer.Cluster:
		add(&wan, address)
	}
	for _, f := range u.frontEnds() {
		add(&wan, f.Address)
	}
	for name, h := range hosts.Hosts {
		if name == me.Name {
			continue
		}
		// The plan has a head's address towards other heads, which may not be in the zone's own network.
		if h.Zone == me.Zone && (me.Role != peer.Cluster || !hosts.IsHead(name)) {
			add(&lan, h.Addr)
		}
		if hosts.IsHead(name) {
			add(&wan, h.Addr)
		}
	}
	u.pools.Seeds(lan, wan)
	if me.Role != peer.Cluster {
		return
	}
	for _, a := range lan {
		own, err := peer.AddrToward(a.String())
		if err == nil {
			err = u.pools.OpenLate(own)
		}
		if err == nil {
			return
		}
		slog.Warn("this head could not join its zone's gossip pool", "toward", a.String(), "err", err)
	}
}

// run keeps what this host is known by, and follows what the front end says of
// the cloud's hosts, until ctx ends.
func (u *uplink) run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return u.pools.Run(ctx) })
	g.Go(func() error { return u.failover.Run(ctx) })
	g.Go(func() error { return u.creds.Run(ctx, u.up.Renew) })
	g.Go(func() error { return u.refresh(ctx) })
	if u.creds.Identity().Role == peer.Cluster {
		g.Go(func() error { return u.announceHead(ctx) })
	}
	return g.Wait()
}

// announceHead has a head's zone know where head and front end are, until ctx ends.
func (u *uplink) announceHead(ctx context.Context) error {
	again := time.NewTicker(loop.RetryMax) // the network of the zone may not have been there
	defer again.Stop()
	for {
		select {
		case at := <-u.ups:
			u.pools.SetUp(at) // waits a while
		case <-again.C:
			u.seed()
		case <-ctx.Done():
			return nil
		}
	}
}

// refresh takes what the front end would tell this host if it joined now.
func (u *uplink) refresh(ctx context.Context) error {
	for at, wait := "", loop.RetryMin; ; {
		err := u.up.Watch(ctx, plan.WelcomePath, at, func(now string, data json.RawMessage) error {
			var w peer.Welcome
			if err := json.Unmarshal(data, &w); err != nil {
				return err
			}
			if err := errors.Join(u.creds.SetWelcome(w), u.pools.SetKeys(w)); err != nil {
				return err
			}
			at, wait = now, loop.RetryMin
			return nil
		})
		if ctx.Err() != nil {
			return nil
		}
		// A front end of an earlier version has no news to tell.
		slog.Debug("cannot receive updates of the host list", "err", err)
		if !loop.Pause(ctx, clock.System, wait) {
			return nil
		}
		wait = backoff.Next(wait, loop.RetryMin, loop.RetryMax)
	}
}

func (u *uplink) close() {
	u.joined.Close()
	u.mu.Lock()
	for _, c := range u.clients {
		c.Close()
	}
	u.mu.Unlock()
	if err := u.pools.Close(); err != nil {
		slog.Debug("cannot shut down gossip", "err", err)
	}
}
