package node

import (
	"context"
	"maps"
	"slices"
	"time"

	"eucad/roles/plan"
	"eucad/store/base/clock"
)

const (
	// flowsEvery is about how long a stretch of time flows are told. EC2 has no longer ones
	// for instances of the kind that all are now (VPC guide: "Aggregation interval").
	flowsEvery = time.Minute

	flowsMost = 20_000 // that one call tells
	flowsKept = 10     // calls that wait for the front end, before the oldest are lost
)

// tellFlows tells what counted ports send and are sent, until ctx ends.
func (a *Agent) tellFlows(ctx context.Context) error {
	var waiting []plan.Flows
	from := a.clock.Now()
	for clock.Sleep(ctx, a.clock, flowsEvery) {
		ports := a.net.counted()
		to := a.clock.Now()
		if len(ports) > 0 {
			waiting = append(waiting, a.readFlows(ctx, ports, from, to)...)
		}
		from = to
		for len(waiting) > 0 {
			if err := a.opt.Flows(ctx, waiting[0]); err != nil {
				a.log.Warn("cannot deliver flow records", "err", err)
				break
			}
			waiting = waiting[1:]
		}
		if lost := len(waiting) - flowsKept; lost > 0 {
			waiting = slices.Clone(waiting[lost:])
		}
	}
	return nil
}

// readFlows returns what ports sent and were sent since from, in calls of a bearable size.
func (a *Agent) readFlows(ctx context.Context, ports []string, from, to time.Time) []plan.Flows {
	flows, whole, err := a.opt.Network.Flows(ctx)
	if err != nil {
		a.log.Warn("cannot read flows", "err", err)
	}
	silent := map[string]bool{}
	for _, id := range ports {
		silent[id] = true
	}
	for _, f := range flows {
		delete(silent, f.Port)
	}
	out := plan.Flows{FromMS: from.UnixMilli(), ToMS: to.UnixMilli(), Part: !whole}
	all := []plan.Flows{out}
	all[0].Silent = slices.Sorted(maps.Keys(silent))
	for part := range slices.Chunk(flows, flowsMost) {
		out.Flows = part
		all = append(all, out)
	}
	return all
}

// counted returns the ids of the ports here that are to be counted, in order.
func (n *network) counted() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	var out []string
	for _, r := range n.routers {
		for _, p := range r.Ports {
			if p.Counted && !n.closed[p.ID] {
				out = append(out, p.ID)
			}
		}
	}
	slices.Sort(out)
	return out
}
