package balancing

import (
	"context"
	"slices"
	"strings"

	"eucad/net/balancer"
	"eucad/store"
	"eucad/store/module/elb"
)

// The limits of what is stored of a report, in bytes.
const (
	maxError = 1000
	maxText  = 200
)

// A report is a Status and the host that sent it.
type report struct {
	host string
	balancer.Status
}

// Report takes what a host says about its nodes, and ignores the rest. After an error, the host sends it all again.
func (c *Controller) Report(ctx context.Context, host string, statuses []balancer.Status) error {
	latest := map[string]*report{}
	var ids []string
	for _, s := range statuses {
		latest[s.ID], ids = &report{host, s}, append(ids, s.ID)
	}
	var nodes map[string]*elb.Node
	if err := c.db.Read(ctx, func(rx store.Rx) (err error) {
		nodes, err = elb.Nodes.Among(ctx, rx, ids)
		return err
	}); err != nil {
		return err
	}
	for id, n := range nodes {
		if n.Host != host && !slices.Contains(n.Former, host) {
			continue
		}
		if err := c.reconcile(ctx, n.Balancer, latest[id]); store.Damaged(err) {
			c.schedule(n.Balancer, 0) // the pass records it; the host's other reports must not wait
		} else if err != nil {
			return err
		}
	}
	return nil
}

// observe brings what is known of n up to date with the configuration, and with a report, which may be nil.
func (r *round) observe(ctx context.Context, n *elb.Node, in *report) error {
	health, err := n.Health(ctx, r.tx)
	idle := n.Idle
	switch {
	case err != nil:
		return err
	case in == nil || in.ID != n.ID:
	case in.Gone:
		n.Former = without(n.Former, in.host)
	case in.host == n.Host:
		if running := in.Rev != 0 && in.Conflict == ""; running != n.Running {
			n.Running, n.Since = running, r.tx.Now()
		}
		n.Err, health = clip(in.Err, maxError), in.Health
		idle = slices.Concat(idle, in.Idle) // a node takes none back
		if n.Conflict = in.Conflict != ""; n.Conflict {
			n.Err = "its public address " + n.PublicIP.String() + " is used by " + clip(in.Conflict, maxText)
		}
	}
	if r.config == nil { // a host repeats its reports when it gets its plan
		return nil
	}
	n.Idle = knownDrains(r.config, idle)
	health, n.Checked, n.Healthy = summarize(r.config, n.Zone, health)
	return n.SetHealth(ctx, r.tx, health)
}

// summarize returns the results for the targets that a node in zone checks, and what elb.Node says about them.
func summarize(c *balancer.Config, zone string, in balancer.Health) (out balancer.Health, checked, healthy bool) {
	out, checked = balancer.Health{}, true
	used, passing := 0, 0 // groups
	for _, g := range c.Groups {
		if g.HealthFrom != "" {
			continue
		}
		out[g.ID] = map[string]balancer.TargetHealth{}
		hasTarget, hasHealthy := false, false
		for _, t := range g.Members() {
			hasTarget = hasTarget || !t.Draining
			switch h := in[g.ID][t.ID]; {
			case t.Draining || !g.Reaches(zone, t):
			case g.IsLambda() && g.Check.Interval == 0:
				hasHealthy = true
			case h.State == balancer.Healthy:
				out[g.ID][t.ID], hasHealthy = balancer.TargetHealth{State: h.State}, true
			case h.State == balancer.Unhealthy:
				out[g.ID][t.ID] = balancer.TargetHealth{State: h.State, Reason: clip(h.Reason, maxText),
					Description: clip(h.Description, maxText), Cause: clip(h.Cause, maxText)}
			default:
				checked = false
			}
		}
		if hasTarget {
			used++
		}
		if hasHealthy {
			passing++
		}
	}
	return out, checked, passing == used && (used > 0 || len(c.Groups) == 0)
}

func clip(s string, limit int) string { return strings.ToValidUTF8(s[:min(len(s), limit)], "") }

// without returns a copy of hosts that lacks one.
func without(hosts []string, host string) []string {
	return slices.DeleteFunc(slices.Clone(hosts), func(h string) bool { return h == host })
}
