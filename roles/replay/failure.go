package replay

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// A Failure is a node that loses power and does not come back.
type Failure struct {
	Node string
	At   time.Duration
}

// maxDown limits Result.Down.
const maxDown = 100

// scheduleFailures schedules those of the options. A node that is lost in the backup fails at the start.
func (r *run) scheduleFailures(ctx context.Context, nodes []cloud.Node) error {
	failures := slices.Clone(r.opt.Failures)
	for _, n := range nodes {
		if n.Lost {
			failures = append(failures, Failure{Node: n.Name})
		}
	}
	for _, f := range failures {
		n := r.byName[f.Node]
		if n == nil {
			return fmt.Errorf("cannot fail node %s: there is no such node; the first is called %s", f.Node, nodes[0].Name)
		}
		r.after(f.At, foreground, func() error { return r.fail(ctx, n) })
	}
	return nil
}

// fail stops the guests of n. The front end notices when the node's lease runs out, and restarts them when the
// node has been fenced.
func (r *run) fail(ctx context.Context, n *node) error {
	if n.failed {
		return nil
	}
	n.failed, n.failedAt = true, r.now()
	if !n.closed {
		r.meter.capacity.Add(-1, n.capacity.CPUs, n.capacity.MemoryMiB)
		r.meter.gpus -= n.gpus
	}
	r.rescuer.Renew(n.name)
	r.after(plan.LeaseTime, foreground, func() error {
		r.trigger(&r.passes.reservations)
		return r.rescuer.Lose(ctx, n.name)
	})
	r.after(plan.MoveAfter, foreground, r.passes.rescue.do)
	var all []cloud.Instance
	err := r.db.Read(ctx, func(rx store.Rx) (err error) {
		all, err = ec2.InstancesOnNode(ctx, rx, n.name)
		return err
	})
	for k := 0; err == nil && k < len(all); k++ {
		err = r.follow(ctx, &all[k])
	}
	return err
}

// trackFailover notes whether v, whose phase has changed, waits to leave a failed node or has left one.
func (r *run) trackFailover(ctx context.Context, v *vm, i *cloud.Instance, down bool) error {
	if v.movable {
		v.movable = false
		if r.movable--; !down && i.State == cloud.Pending {
			r.result.FailedOver++
		}
	}
	if !down || !i.Holds() {
		return nil
	}
	return r.db.Read(ctx, func(rx store.Rx) error {
		volumes, err := ec2.VolumesOfInstance(ctx, rx, i.ID)
		if v.movable = cloud.OnNetwork(volumes) && (!i.NoAutoRecovery || i.Ending()); v.movable {
			r.movable++
			r.trigger(&r.passes.rescue)
		}
		return err
	})
}

// listStranded adds the instances that are still on failed nodes to the result.
func (r *run) listStranded(ctx context.Context) error {
	return r.db.Read(ctx, func(rx store.Rx) error {
		for _, id := range slices.Sorted(maps.Keys(r.vms)) {
			v := r.vms[id]
			n := r.byName[v.phase.node]
			if n == nil || !n.failed || v.phase.state != cloud.Running && v.phase.state != cloud.Pending {
				continue
			}
			if r.result.Stranded++; r.result.Stranded > maxDown {
				continue
			}
			history, err := ec2.History(ctx, rx, id)
			if err != nil {
				return err
			}
			down := Down{ID: v.name, Node: n.name, Why: "waits for its node to be fenced"}
			if last := len(history) - 1; last >= 0 && history[last].Kind == cloud.EventWaiting {
				down.Why = "waits " + history[last].Text
			}
			r.result.Down = append(r.result.Down, down)
		}
		return nil
	})
}

// A head stands in for the heads of all zones.
type head struct{ r *run }

// Fence implements rescue.Fencer.
func (h head) Fence(_ context.Context, _ string, f plan.Fence) (wait time.Duration, err error) {
	if n := h.r.byName[f.Node]; n != nil && n.failed {
		wait = max(n.failedAt+plan.MoveAfter-h.r.now(), 0)
	}
	return wait, nil
}
