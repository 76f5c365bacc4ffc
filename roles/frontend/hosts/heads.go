package hosts

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"time"

	"eucad/roles/frontend/storage"
	"eucad/roles/peer"
	"eucad/roles/peer/volume"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// checkFurtherHead returns why the head that c describes can't be one of the zone's, which has others.
func checkFurtherHead(zone, c cloud.Cluster, h cloud.Head) error {
	for _, other := range zone.Heads {
		switch {
		case other.Name == h.Name:
		case zone.Regime != c.Regime:
			return peer.Conflictf(
				"the heads of zone %s use the public routing %s, not %s; restart %s with --public-routing %[2]s",
				c.Zone, zone.Regime, c.Regime, h.Name)
		case zone.PublicRange != c.PublicRange:
			want := "without --public-range"
			if zone.PublicRange.IsValid() {
				want = "with --public-range " + zone.PublicRange.String()
			}
			return peer.Conflictf("the heads of zone %s must have the same public range; restart %s %s", c.Zone, h.Name, want)
		}
	}
	return nil
}

// removeHead takes one head out of its zone.
func (hs *Hosts) removeHead(ctx context.Context, tx store.Tx, k cloud.Cluster, name string) error {
	if len(k.Heads) == 1 {
		return hs.unhead(ctx, tx, k)
	}
	if k.Head == name && hs.Rescuer.Silence(name) < plan.GatewayAfter {
		return cloud.Faultf("IncorrectState", "%s is the gateway of zone %s and may still answer for its public "+
			"addresses. Drain it (eucad node drain %[1]s) or stop it, and retry when another head has taken over.",
			name, k.Zone)
	}
	k.Volumes = new(k.Pool())
	k.RemoveHead(name)
	return ec2.Clusters.Put(ctx, tx, k)
}

// confirm takes what a head has put into effect.
func (p *Peers) confirm(ctx context.Context, in plan.Confirmed) (plan.Grant, error) {
	id := peer.Caller(ctx)
	if id.Role != peer.Cluster {
		return plan.Grant{}, peer.Errorf(http.StatusForbidden, peer.WrongRole, "%s is not the head of a zone", id.Name)
	}
	return p.Rescuer.Confirm(ctx, id.Zone, id.Name, in)
}

// headNamed returns a client of a head on another host; "" names the zone's gateway.
func (hs *Hosts) headNamed(ctx context.Context, zone, name string) (*peer.Client, error) {
	if hs.Peers == nil {
		return nil, plan.ErrNoHead
	}
	var k cloud.Cluster
	err := hs.DB.Read(ctx, func(rx store.Rx) (err error) {
		k, _, err = ec2.Clusters.Find(ctx, rx, zone)
		return err
	})
	if err != nil {
		return nil, err
	}
	if name == "" {
		name = k.Head
	}
	h, ok := k.FindHead(name)
	if !ok {
		return nil, fmt.Errorf("zone %s has %w", zone, storage.ErrNoHead)
	}
	return hs.Peers.headAt(ctx, zone, h)
}

func (p *Peers) headAt(ctx context.Context, zone string, h cloud.Head) (*peer.Client, error) {
	return p.client(ctx, h.Net.Addr, peer.Identity{Role: peer.Cluster, Name: h.Name, Zone: zone})
}

// Node returns a client of a head or a node on another host. A node is reached through a head of its zone, unless this
// process is one or the zone has none.
func (hs *Hosts) Node(ctx context.Context, name string) (*peer.Client, error) {
	p := hs.Peers
	if p == nil {
		return nil, errNoWay
	}
	var n cloud.Node
	var isNode bool
	var zones []cloud.Cluster
	err := p.DB.Read(ctx, func(rx store.Rx) (err error) {
		if n, isNode, err = ec2.Nodes.Find(ctx, rx, name); err == nil {
			zones, err = ec2.Clusters.All(ctx, rx)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	var own cloud.Cluster
	for _, k := range zones {
		if h, ok := k.FindHead(name); ok {
			return p.headAt(ctx, k.Zone, h)
		}
		if k.Zone == n.Zone {
			own = k
		}
	}
	if !isNode {
		return nil, fmt.Errorf("there is no node %s", name)
	}
	if own.Head == "" || p.head(n.Zone) != nil {
		return p.client(ctx, n.Net.Addr, peer.Identity{Role: peer.Node, Name: name, Zone: n.Zone})
	}
	c, err := p.headAt(ctx, n.Zone, p.relayOf(own))
	if err != nil {
		return nil, err
	}
	return c.Under("/node/" + name), nil
}

// relayOf returns the head that was heard last, which is the one most likely to be up.
func (p *Peers) relayOf(k cloud.Cluster) cloud.Head {
	best, _ := k.FindHead(k.Head)
	for _, h := range k.Heads {
		if p.isolation.check(h.Name) == nil && p.Rescuer.Silence(h.Name) < p.Rescuer.Silence(best.Name) {
			best = h
		}
	}
	return best
}

// head returns the head of a zone that is in this process, or nil.
func (hs *Hosts) head(zone string) Head {
	if hs.Head == nil {
		return nil
	}
	return hs.Head(zone)
}

// OwnVolumes implements pools.Hosts.
func (hs *Hosts) OwnVolumes(zone string) (_ volume.Server, isHead bool) {
	if h := hs.head(zone); h != nil {
		return h.Volumes(), true
	}
	return nil, false
}

// Fence has a head of a zone do in, and then the volume servers; see rescue.Fencer.
func (hs *Hosts) Fence(ctx context.Context, zone string, in plan.Fence) (time.Duration, error) {
	volumes := in.Volumes
	if in.Volumes = nil; in.Node != "" {
		if wait, err := hs.askHead(ctx, zone, in); wait > 0 || err != nil {
			return wait, err
		}
	}
	return 0, hs.Pools.FenceVolumes(ctx, zone, volumes)
}

func (hs *Hosts) askHead(ctx context.Context, zone string, in plan.Fence) (time.Duration, error) {
	// Without other hosts, all heads are in this process: those of the simulator.
	if h := hs.head(zone); h != nil && (in.Head == "" || in.Head == hs.Name || hs.Peers == nil) {
		return h.Fence(ctx, in)
	}
	c, err := hs.headNamed(ctx, zone, in.Head)
	if err != nil && in.Head == "" {
		return 0, err
	}
	var out plan.Fenced
	if err == nil {
		if err = c.Call(ctx, "POST", plan.FencePath, in, &out); err == nil || peer.ErrorCode(err) != "" {
			return out.Wait(), err
		}
	}
	slog.Debug("the head of a zone does not answer", "zone", zone, "err", err)
	return 0, plan.ErrNoHead // the same words each time, for histories
}
