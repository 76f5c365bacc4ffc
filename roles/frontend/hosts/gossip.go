package hosts

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"slices"

	"eucad/roles/peer"
	"eucad/roles/peer/gossip"
	"eucad/store"
	"eucad/store/module/ec2"
)

// openPools takes this host's places in gossip.
func (p *Peers) openPools(ctx context.Context) error {
	listen, err := netip.ParseAddrPort(p.listener.Addr().String())
	if err != nil {
		return err
	}
	zone := ""
	if len(p.OwnZones) > 0 { // whose head this host is
		zone = p.OwnZones[0]
	}
	lan, wan, err := p.seeds(ctx, zone)
	if err != nil {
		return err
	}
	at, late := listen, listen.Addr().IsUnspecified()
	if late {
		for _, k := range wan { // by the way to a head that is known
			if own, err := peer.AddrToward(k.String()); err == nil {
				at, late = netip.AddrPortFrom(own, listen.Port()), false
				break
			}
		}
	}
	w, err := p.Authority.WelcomeOf(ctx, p.creds.Identity())
	if err != nil {
		return err
	}
	p.pools, err = gossip.OpenPools(gossip.PoolOptions{Identity: p.creds.Identity(), Zone: zone, Addr: at,
		Late: late, Welcome: w, Version: p.Version})
	if err != nil {
		return err
	}
	p.pools.Seeds(lan, wan)
	return nil
}

// seeds returns where the Servers of the zone's nodes are, and of heads: when
// this host is somewhere else than it was, it has to tell them.
func (p *Peers) seeds(ctx context.Context, zone string) (lan, wan []netip.AddrPort, err error) {
	err = p.DB.Read(ctx, func(rx store.Rx) error {
		nodes, err := ec2.Nodes.All(ctx, rx)
		if err != nil {
			return err
		}
		skip, err := rx.IsolatedFrom(ctx)
		if err != nil {
			return err
		}
		if zone != "" { // otherwise a head of this name is another member
			skip = append(skip, p.Name)
		}
		for _, n := range nodes {
			if at, err := netip.ParseAddrPort(n.Net.Addr); err == nil && n.Zone == zone && !slices.Contains(skip, n.Name) {
				lan = append(lan, at)
			}
		}
		clusters, err := ec2.Clusters.All(ctx, rx)
		for _, c := range clusters {
			for _, h := range c.Heads {
				if at, err := netip.ParseAddrPort(h.Net.Addr); err == nil && !slices.Contains(skip, h.Name) {
					wan = append(wan, at)
				}
			}
		}
		return err
	})
	return lan, wan, err
}

// learnAddress takes at which of this host's addresses a head has reached it, if that
// was not known.
func (p *Peers) learnAddress(ctx context.Context) {
	local, ok := ctx.Value(http.LocalAddrContextKey).(net.Addr)
	if !ok {
		return
	}
	at, err := netip.ParseAddrPort(local.String())
	if err == nil {
		err = p.pools.OpenLate(at.Addr().Unmap())
	}
	if err != nil {
		slog.Error("cannot start gossip: zone heads cannot discover this front end", "at", local.String(), "err", err)
	}
}
