package replay

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"eucad/hyper"
	"eucad/roles/node/lend"
	"eucad/roles/plan"
	"eucad/roles/replay/borrow"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// frontEndGrace is how long a closed node leaves its guests to the front end.
const frontEndGrace = lend.EvictionTime - plan.ShutdownTime - cloud.SpotNotice

// A batch is the batch system that owns some nodes of a run.
type batch struct {
	model   *borrow.Model
	indexes map[*node]int // in the log
	changed []*node       // opened or closed, but not yet in the store
	step    func() error
	next    *event
}

func (o *Options) checkBatch() error {
	b := o.Batch
	switch {
	case b.After < 0 || b.After > maxTime || b.MaxNodes < 0:
		return errors.New("--borrow-after must be from 0 to 100 years, and --borrow-max must not be negative")
	case b.Log == nil:
	case o.Duration > b.Log.Duration() || o.WarmUp >= b.Log.Duration():
		return fmt.Errorf("the batch log covers only %s; shorten --duration or --warm-up", b.Log.Duration())
	case slices.ContainsFunc(o.Failures, func(f Failure) bool { return slices.Contains(b.Log.Nodes, f.Node) }):
		return errors.New("--fail-node cannot name a node of the batch log")
	}
	return nil
}

// setUpBatch closes the nodes of the batch log, and schedules its first step.
func (r *run) setUpBatch(ctx context.Context) error {
	log := r.opt.Batch.Log
	if log == nil {
		return nil
	}
	b := &r.batch
	b.indexes = map[*node]int{}
	for k, name := range log.Nodes {
		n := r.byName[name]
		if n == nil {
			return fmt.Errorf("node %s of the batch log has no size; add it to --nodes", name)
		}
		b.indexes[n] = k
		r.setOpen(n, false)
	}
	b.model = borrow.New(r.opt.Batch, r.opt.WarmUp, func(k int, open bool) { r.setOpen(r.byName[log.Nodes[k]], open) })
	b.step = func() error {
		b.model.Step(r.now())
		r.scheduleBatch()
		return r.reportLending(ctx)
	}
	r.scheduleBatch()
	return nil
}

func (r *run) scheduleBatch() {
	b := &r.batch
	r.queue.cancel(b.next)
	if at, ok := b.model.Next(); ok {
		b.next = r.after(at-r.now(), background, b.step)
	}
}

func (r *run) setOpen(n *node, open bool) {
	sign := 1
	if n.closed = !open; n.closed {
		sign = -1
	}
	r.meter.capacity.Add(sign, n.capacity.CPUs, n.capacity.MemoryMiB)
	r.meter.used.Add(sign, n.used.CPUs, n.used.MemoryMiB)
	r.meter.gpus += sign * n.gpus
	r.batch.changed = append(r.batch.changed, n)
}

// reportLending does what the front end does when nodes report that they have opened or closed.
func (r *run) reportLending(ctx context.Context) error {
	changed, evicts := r.batch.changed, false
	if r.batch.changed = nil; len(changed) == 0 {
		return nil
	}
	err := r.db.Write(ctx, func(tx store.Tx) error {
		for _, n := range changed {
			row, _, err := ec2.Nodes.Find(ctx, tx, n.name)
			if err != nil {
				return err
			}
			if row.Lending = (cloud.Lending{State: cloud.LendingOpen}); n.closed {
				row.Lending = cloud.Lending{State: cloud.LendingClosed, Reason: lend.NoPlaceholder, Since: tx.Now(),
					Closed: tx.Now()}
			}
			if err := ec2.Nodes.Put(ctx, tx, row); err != nil {
				return err
			}
		}
		return nil
	})
	for _, n := range changed {
		if n.closed && n.used.Instances > 0 {
			evicts = true
			r.scheduleEviction(ctx, n, r.clock.Wall())
		}
	}
	r.loadChanged(true)
	if err != nil || !evicts {
		return err
	}
	return r.rescuer.Once(ctx)
}

// scheduleEviction has a closed node give notice by itself, as a real one does, to guests that were booting or whose
// migration fails or takes too long.
func (r *run) scheduleEviction(ctx context.Context, n *node, closed time.Time) {
	n.eviction = r.after(frontEndGrace, foreground, func() error {
		now := r.clock.Wall()
		mayMigrate := now.Sub(closed) < cloud.MigrationGrace
		if mayMigrate {
			r.scheduleEviction(ctx, n, closed)
		}
		var all []cloud.Instance
		err := r.db.Read(ctx, func(rx store.Rx) (err error) {
			all, err = ec2.InstancesOnNode(ctx, rx, n.name)
			return err
		})
		for _, i := range all {
			if i.Spot.Interrupted() || i.Next() != "" && mayMigrate || i.State != cloud.Running && i.State != cloud.Pending {
				continue
			}
			notice := max(closed.Add(frontEndGrace+r.opt.SpotNotice).Sub(now), 0)
			s := plan.Status{ID: i.ID, Boot: i.Boot, Since: i.Since, State: hyper.Stopped, Eviction: &plan.Eviction{
				Launched: i.Launched, Issued: now, Deadline: now.Add(notice), Reason: lend.NoPlaceholder}}
			if i.State == cloud.Running {
				s.State = hyper.Running
			}
			err = errors.Join(err, r.control.ReportOnce(ctx, n.name, s))
		}
		return err
	})
}

// guestsChanged tells the batch system whether n has guests, if n is one of its nodes.
func (r *run) guestsChanged(n *node) {
	k, ok := r.batch.indexes[n]
	if !ok {
		return
	}
	r.batch.model.SetGuests(r.now(), k, n.used.Instances > 0)
	if n.closed && n.used.Instances == 0 {
		r.queue.cancel(n.eviction)
		r.scheduleBatch()
	}
}
