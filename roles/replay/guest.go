package replay

import (
	"context"
	"time"

	"eucad/hyper"
	"eucad/roles/plan"
	"eucad/roles/replay/trace"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// A node is a modelled host.
type node struct {
	name     string
	capacity cloud.Load
	gpus     int
	used     cloud.Load // by guests that boot, run or shut down
	cordoned bool
	closed   bool // a workstation that takes no guests; it counts as no capacity
	failed   bool
	failedAt time.Duration
	eviction *event // see scheduleEviction
	load     nodeLoad
}

// A vm is a request of the trace, or an instance of the backup.
type vm struct {
	name            string // in the trace or the backup
	id, requestID   string // of its instance and Spot request
	account         *account
	cpus, memoryMiB int
	gpus            cloud.Devices
	spot            bool
	tags            []cloud.Tag
	load            vmLoad

	arrival time.Duration
	left    time.Duration // of its lifetime, which passes only while it runs
	endless bool
	started bool // its wait has been recorded

	phase   phase
	host    *node // where its guest is; nil for nowhere
	running bool
	since   time.Duration // when running last changed
	noticed bool
	movable bool // it is on a failed node, and can fail over

	next, reclaim, migration *event
}

// A phase is what decides the next step of an instance. That step is rescheduled whenever the phase changes.
type phase struct {
	state            cloud.InstanceState
	boot             uint64
	node             string
	preempting, idle bool // idle: its node does nothing about it
}

func (r *run) addNode(n *cloud.Node) {
	m := &node{name: n.Name, capacity: cloud.Load{CPUs: n.CPUs, MemoryMiB: n.MemoryMiB}, cordoned: n.Cordoned}
	m.load = nodeLoad{capacity: n.Host.CPUs * trace.FullLoad, guests: map[string]*vm{}}
	r.nodes, r.byName[n.Name] = append(r.nodes, m), m
	if m.closed = n.IsWorkstation() && n.Lending.State != cloud.LendingOpen; !m.closed {
		r.meter.capacity.Add(1, n.CPUs, n.MemoryMiB)
		m.gpus = len(n.Devices)
		r.meter.gpus += m.gpus
	}
}

// A writtenInstance is the last instance that a tenant has stored. Its node need not read it, unless any instance has
// been written since.
type writtenInstance struct {
	*cloud.Instance
	rev uint64
}

func (r *run) noteWritten(i *cloud.Instance) {
	r.written = writtenInstance{i, r.db.RevOf(ec2.KindInstance)}
}

func (r *run) instanceChanged(ctx context.Context, c store.Change) error {
	if c.Is == string(cloud.Terminated) { // which saves reading it
		return r.follow(ctx, &cloud.Instance{ID: c.ID, State: cloud.Terminated})
	}
	if w := &r.written; w.Instance != nil && w.ID == c.ID && w.rev == r.db.RevOf(ec2.KindInstance) {
		return r.follow(ctx, w.Instance)
	}
	var i cloud.Instance
	var found bool
	err := r.db.Read(ctx, func(rx store.Rx) (err error) {
		i, found, err = ec2.Instances.Find(ctx, rx, c.ID)
		return err
	})
	if err != nil || !found {
		return err
	}
	return r.follow(ctx, &i)
}

// follow has the modelled nodes react to the stored state of an instance, as real ones follow their plans.
func (r *run) follow(ctx context.Context, i *cloud.Instance) error {
	v := r.vms[i.ID]
	if v == nil {
		if i.State == cloud.Terminated {
			return nil
		}
		v = &vm{name: i.ID, id: i.ID, cpus: i.CPUs, memoryMiB: i.MemoryMiB, spot: i.IsSpot(), endless: true, started: true,
			gpus: i.Devices}
		r.vms[i.ID] = v
	}
	n := r.byName[i.Node]
	down := n != nil && n.failed
	was, now := v.phase, phase{i.State, i.Boot, i.Node, i.Preempting && i.Holds(), down || i.Fencing}
	if now != was {
		v.phase = now
		if now.idle || now.preempting || !i.Holds() {
			n = nil
		}
		r.observe(v, was, n)
		r.queue.cancel(v.next)
		r.queue.cancel(v.migration)
		r.scheduleStep(ctx, v, i)
		if err := r.trackFailover(ctx, v, i, down); err != nil {
			return err
		}
	}
	if i.Next() != "" && !now.idle && !v.migration.pending() {
		v.migration = r.after(r.vary(r.opt.MigrationTime), background, func() error { return r.migrate(ctx, v) })
	}
	if err := r.followNotice(ctx, v, i); err != nil || i.State != cloud.Terminated {
		return err
	}
	delete(r.vms, v.id)
	r.log(v, "terminated", was.node)
	if v.account == nil {
		return nil
	}
	return r.purge(ctx, v)
}

// observe accounts for the new phase of v, in which its guest is on host.
func (r *run) observe(v *vm, was phase, host *node) {
	now := v.phase
	if v.running {
		v.left -= r.now() - v.since
		v.load.ran += r.now() - v.since
		r.meter.run(v, -1)
	}
	if v.running, v.since = host != nil && now.state == cloud.Running, r.now(); v.running {
		r.meter.run(v, 1)
		switch {
		case was.state == cloud.Pending:
			r.log(v, "running", now.node)
		case was.state == cloud.Running && was.node != now.node:
			if r.measures(r.now()) {
				r.result.Migrations++
			}
			r.log(v, "migrated", now.node)
		}
		if !v.started && r.measures(v.arrival) {
			v.started = true
			r.meter.wait(r.now() - v.arrival)
		}
	}
	r.applyLoad(v, host)
	if was.preempting {
		r.waiting--
	}
	if now.preempting {
		r.waiting++
		r.trigger(&r.passes.preemption)
	}
	if host == v.host {
		return
	}
	if v.host != nil {
		r.meter.occupy(v.host, v, -1)
		r.guestsChanged(v.host)
	}
	if host != nil {
		r.meter.occupy(host, v, 1)
		r.guestsChanged(host)
	}
	r.loadChanged(v.host != nil)
	v.host = host
}

// scheduleStep schedules what ends the phase of v: its node's report, or its owner's call to terminate it.
func (r *run) scheduleStep(ctx context.Context, v *vm, i *cloud.Instance) {
	s := plan.Status{ID: i.ID, Boot: i.Boot, Since: i.Since}
	var takes time.Duration
	switch {
	case v.phase.idle:
		return
	case i.State == cloud.Pending && !v.phase.preempting:
		s.State, takes = hyper.Running, r.opt.BootTime
	case i.State == cloud.Running && !v.endless:
		v.next = r.after(v.left, foreground, func() error { return r.terminate(ctx, v) })
		return
	case i.State == cloud.Stopping:
		if s.State = hyper.ShutDown; !i.Cut {
			takes = r.opt.ShutdownTime
		}
	case i.State == cloud.ShuttingDown:
		if s.State, s.Ended = hyper.Absent, true; i.Graceful {
			takes = r.opt.ShutdownTime
		}
	default:
		return
	}
	node := i.Node
	v.next = r.after(r.vary(takes), foreground, func() error { return r.control.ReportOnce(ctx, node, s) })
}

// followNotice confirms a Spot instance's interruption notice, and schedules the passes that time it.
func (r *run) followNotice(ctx context.Context, v *vm, i *cloud.Instance) error {
	if !i.Spot.Interrupted() || i.State != cloud.Pending && i.State != cloud.Running {
		r.queue.cancel(v.reclaim)
		v.noticed = false
		return nil
	}
	if v.noticed {
		return nil
	}
	v.noticed = true
	if r.measures(r.now()) {
		r.result.Preempted++
		r.meter.current().preempted++
	}
	r.log(v, "preempted", i.Node)
	notice := i.Spot.Interruption
	if !v.phase.idle {
		s := plan.Status{ID: i.ID, Boot: i.Boot, Since: i.Since, State: hyper.Stopped, Notice: notice.Deadline}
		if v.running {
			s.State = hyper.Running
		}
		if err := r.control.ReportOnce(ctx, i.Node, s); err != nil {
			return err
		}
		notice.Confirm(notice.Deadline, r.clock.Wall())
	}
	r.trigger(&r.passes.preemption)
	v.reclaim = r.after(notice.Wait(), foreground, r.passes.preemption.do)
	return nil
}

// migrate ends a live migration.
func (r *run) migrate(ctx context.Context, v *vm) error {
	var i cloud.Instance
	var root cloud.Volume
	err := r.db.Read(ctx, func(rx store.Rx) (err error) {
		if i, _, err = ec2.Instances.Find(ctx, rx, v.id); err == nil && i.Next() != "" && len(i.Volumes) > 0 {
			root, _, err = ec2.Volumes.Find(ctx, rx, i.Volumes[0].VolumeID)
		}
		return err
	})
	if err != nil || root.ID == "" {
		return err
	}
	s := plan.Status{ID: i.ID, Boot: i.Boot, Since: i.Since, State: hyper.Running}
	if to := r.byName[i.Next()]; to == nil || to.failed || to.closed {
		s.Stays = &cloud.Other{Node: i.Next(), Why: "it has failed or closed"}
		return r.control.ReportOnce(ctx, i.Node, s)
	}
	s.Lease = root.Epoch + 1 // the source has passed it on
	return r.control.ReportOnce(ctx, i.Next(), s)
}

// removeStray has a node remove its copy of an instance that has left it.
func (r *run) removeStray(ctx context.Context, key string) error {
	var s cloud.Stray
	err := r.db.Read(ctx, func(rx store.Rx) (err error) {
		s, _, err = ec2.Strays.Find(ctx, rx, key)
		return err
	})
	if n := r.byName[s.Node]; err != nil || n == nil || n.failed {
		return err
	}
	return r.control.ReportOnce(ctx, s.Node, plan.Status{ID: s.InstanceID, State: hyper.Absent, Ended: true})
}

// deleteVolume stands in for the volume server.
func (r *run) deleteVolume(ctx context.Context, c store.Change) error {
	return r.db.Write(ctx, func(tx store.Tx) error {
		return ec2.Volumes.Delete(ctx, tx, cloud.Volume{ID: c.ID, AccountID: c.AccountID})
	})
}

// vary applies the jitter to d.
func (r *run) vary(d time.Duration) time.Duration {
	return d + time.Duration(float64(d)*r.opt.Jitter*(2*r.jitter.Float64()-1))
}
