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
		err := f.AddCluster(ctx, cloud.Cluster{Zone: h.Zone, Regime: c.opt.Config.Regime,
			Heads: []cloud.Head{{Name: h.Name, Net: h.opt.Node.Net, Shares: true}}})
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

// grantors are whom the host asks in a zone whose heads are hosts.
func (h *Host) grantors() node.Grantors {
	return node.Grantors{
		Head: func(ctx context.Context, name string) (plan.Grant, error) {
			head := h.c.Host(name)
			if head == nil {
				return plan.Grant{}, plan.ErrNoHead
			}
			l, err := head.reachLeases(ctx, head != h && (h.alone.Load() || head.alone.Load()))
			if err != nil {
				return plan.Grant{}, err
			}
			return l.Grant(h.Name)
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
