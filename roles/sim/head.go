package sim

import (
	"context"
	"slices"
	"time"

	"eucad/roles/cluster"
	"eucad/roles/frontend/hosts"
	"eucad/roles/frontend/rescue"
	"eucad/roles/peer/volume"
	"eucad/roles/plan"
)

var _ rescue.Fencer = (*Cloud)(nil)

// StartHead starts the head of a zone, anew if it is up: it has forgotten what
// it granted.
func (c *Cloud) StartHead(zone string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.heads[zone] = cluster.NewLeases(c.clock, c.Volumes)
}

// StopHead takes the head of a zone down.
func (c *Cloud) StopHead(zone string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.heads, zone)
}

// HasHead reports whether the head of a zone is up.
func (c *Cloud) HasHead(zone string) bool { return c.head(zone) != nil }

func (c *Cloud) head(zone string) *cluster.Leases {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.heads[zone]
}

// Fence asks the head of a zone, over a way that holds; see rescue.Fencer.
func (c *Cloud) Fence(ctx context.Context, zone string, f plan.Fence) (time.Duration, error) {
	for _, h := range c.headHosts(zone) {
		if f.Head == "" || f.Head == h.Name {
			return h.fence(ctx, f)
		}
	}
	if l := c.head(zone); l != nil {
		return l.Fence(ctx, f)
	}
	return 0, plan.ErrNoHead
}

// grant asks the head of a zone for the lease of a node.
func (c *Cloud) grant(zone, node string, r plan.GrantRequest) (plan.Grant, error) {
	if l := c.head(zone); l != nil {
		return l.Grant(node, r)
	}
	return plan.Grant{}, plan.ErrNoHead
}

// A wayTo is the front end's to the head of a zone, which may be down.
type wayTo struct {
	c    *Cloud
	zone string
}

// Volumes returns the volume server, while the head is up.
func (w wayTo) Volumes() volume.Server {
	if l := w.c.head(w.zone); l != nil {
		return l.Volumes()
	}
	return nil
}

func (c *Cloud) headOf(zone string) hosts.Head {
	if !slices.Contains(c.opt.Zones, zone) {
		return nil
	}
	return wayTo{c, zone}
}

// Grant renews the lease of a node of another host.
func (w wayTo) Grant(node string, r plan.GrantRequest) (plan.Grant, error) {
	return w.c.grant(w.zone, node, r)
}

// Fence asks by Options.Fencer.
func (w wayTo) Fence(ctx context.Context, f plan.Fence) (time.Duration, error) {
	return w.c.fencer.Fence(ctx, w.zone, f)
}
