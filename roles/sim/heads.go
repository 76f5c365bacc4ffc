package sim

import (
	"context"
	"time"

	"eucad/roles/cluster"
	"eucad/roles/frontend"
	"eucad/roles/node"
	"eucad/roles/plan"
	"eucad/store/cloud"
)

// headHosts returns the hosts of a zone that have HostOptions.Head.
func (c *Cloud) headHosts(zone string) (heads []*Host) {
	for _, h := range c.Hosts() {
		if h.Zone == zone && h.opt.Head {
			heads = append(heads, h)
		}
	}
	return heads
}

// registerHeads has the front end know those of the hosts that are heads.
func (c *Cloud) registerHeads(ctx context.Context, f *frontend.FrontEnd, hosts []*Host) error {
	for _, h := range hosts {
		if !h.opt.Head {
			continue
		}
		err := f.Hosts.AddCluster(ctx, cloud.Cluster{Zone: h.Zone, Regime: c.opt.Config.Regime,
			Heads: []cloud.Head{{Name: h.Name, Net: h.opt.Node.Net}}})
		if err != nil {
			return err
		}
	}
	return nil
}

// Freeze stops the host's eucad, or lets it go on. Its guests and its kernel keep running, and calls to it hang.
func (h *Host) Freeze(frozen bool) {
	h.frozen.Store(frozen)
	h.CutHead(frozen)
	h.CutFrontEnd(frozen)
}

// reachLeases returns the leases of a head for a call, unless the head is down or the link to it is cut.
func (h *Host) reachLeases(ctx context.Context, cut bool) (*cluster.Leases, error) {
	if h.frozen.Load() {
		<-ctx.Done()
	}
	if l := h.leases.Load(); l != nil && !cut && ctx.Err() == nil {
		return l, nil
	}
	return nil, plan.ErrNoHead
}

// fence is a call of the front end to this head.
func (h *Host) fence(ctx context.Context, f plan.Fence) (time.Duration, error) {
	l, err := h.reachLeases(ctx, h.cut.Load())
	if err != nil {
		return 0, err
	}
	return l.Fence(ctx, f)
}

// A HeadPath is the network between a host and its zone's heads. It may delay or lose what it carries.
type HeadPath interface {
	// Ask carries the host's call for a lease, which reaches the head by deliver.
	Ask(ctx context.Context, head string, r plan.GrantRequest,
		deliver func(plan.GrantRequest) (plan.Grant, error)) (plan.Grant, error)

	// Probe carries a head's probe of the host, and reports whether its answer came back.
	Probe(ctx context.Context) bool
}

// SetHeadPath replaces the perfect network between the host and the heads.
func (h *Host) SetHeadPath(p HeadPath) { h.path.Store(&p) }

// Stop is Kill as SIGTERM does it: the agent can still call the heads while it ends.
func (h *Host) Stop() error {
	h.mu.Lock()
	end := h.kill
	h.mu.Unlock()
	if end != nil {
		end() // Kill returns its error
	}
	return h.Kill()
}

// askHead is a call of this host for a lease.
func (h *Host) askHead(ctx context.Context, name string, r plan.GrantRequest) (plan.Grant, error) {
	head := h.c.Host(name)
	if killed := h.opt.Head && h.leases.Load() == nil; head == nil || killed {
		return plan.Grant{}, plan.ErrNoHead
	}
	l, err := head.reachLeases(ctx, head != h && (h.alone.Load() || head.alone.Load()))
	if err != nil {
		return plan.Grant{}, err
	}
	return l.Grant(h.Name, r)
}

// probe is this head's cluster.Probe. The kernel of a frozen host answers.
func (h *Host) probe(ctx context.Context, name string) bool {
	to := h.c.Host(name)
	if to == nil || to.leases.Load() == nil || h.alone.Load() || to.alone.Load() && !to.frozen.Load() {
		return false
	}
	p := to.path.Load()
	return p == nil || (*p).Probe(ctx)
}

// grantors are whom the host asks in a zone whose heads are hosts.
func (h *Host) grantors() node.Grantors {
	return node.Grantors{
		Head: func(ctx context.Context, name string, r plan.GrantRequest) (plan.Grant, error) {
			deliver := func(r plan.GrantRequest) (plan.Grant, error) { return h.askHead(ctx, name, r) }
			if p := h.path.Load(); p != nil {
				return (*p).Ask(ctx, name, r, deliver)
			}
			return deliver(r)
		},
		Leader: func(ctx context.Context, c plan.Confirmed) (plan.Grant, error) {
			if h.cut.Load() {
				return plan.Grant{}, errNoWay
			}
			f, leave := h.c.enter()
			if f == nil {
				return plan.Grant{}, errNoWay
			}
			defer leave()
			return f.Rescuer.Confirm(ctx, h.Zone, h.Name, c)
		},
	}
}
