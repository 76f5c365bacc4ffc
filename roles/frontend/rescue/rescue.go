// Package rescue notes which nodes are heard of, and has instances of those that
// are lost start elsewhere, once the heads of their zone have fenced the node off. It
// migrates those of drained nodes, and names another gateway when a zone's is lost.
//
// The heads measure the failover time, so a change of leader does not reset it. A restarted head has forgotten its
// leases, and waits the full time again. A fenced node gets no lease until it has removed its copies of the instances
// that failed over.
//
// With several heads, a host answers for public addresses only while it holds a lease: with three or more, from a
// majority. The nftables tables arp eucad and ip6 eucad drop its answers when a set element expires, even if eucad is
// frozen. A rebooted host answers for nothing until it has a lease, and a former gateway also needs the plan that
// names its successor. A new gateway announces its addresses four times.
package rescue

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"eucad/roles/loop"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
	"eucad/store/module/ec2"
	"eucad/store/module/elb"
)

// A Fencer is the heads of the zones, which hold the volumes of
// cloud.PoolNetwork and grant the leases of nodes.
type Fencer interface {
	// Fence has the head of a zone do f, and returns how long it takes until
	// that may be done; 0: it is done. The same call again changes nothing. An
	// error is plan.ErrNoHead when the head can't be asked.
	Fence(ctx context.Context, zone string, f plan.Fence) (wait time.Duration, err error)
}

const (
	rescueEvery = 5 * time.Second // between passes over lost nodes
	fenceTime   = 5 * time.Second // that a head has to answer
)

// A Rescuer knows which nodes are heard of.
type Rescuer struct {
	db    *store.DB
	clock clock.Clock
	opt   Options
	nodes nodeCache

	mu      sync.Mutex
	leases  leases
	awaited map[string]awaited // by lost node

	pass  *loop.Loop
	noted map[string]string // of the pass: what histories say that instances wait for
	heads map[headKey]error // and which heads did not answer in this one

	outages map[string]error // by zone, as last recorded

	confirmed loop.Signal // wakes watchGateways
}

// Options are what a Rescuer works with.
type Options struct {
	Policy place.Policy // says where instances go whose node is lost; nil for the default one
	Fencer Fencer       // nil: nobody grants leases, and nothing is started elsewhere
	Load   ec2.AskLoad  // required by Consolidate

	// OutagesExpected keeps a zone without nodes from being reported as a problem, for a replay that fails them.
	OutagesExpected bool
}

// New returns a Rescuer that does nothing before Run.
func New(db *store.DB, o Options) *Rescuer {
	if o.Policy == nil {
		o.Policy = place.DefaultPolicy
	}
	r := &Rescuer{db: db, clock: db.Clock(), opt: o, confirmed: make(loop.Signal, 1),
		nodes: nodeCache{db: db}, awaited: map[string]awaited{}}
	r.leases = leases{start: r.clock.Now(), heard: map[string]time.Time{}, own: map[string]bool{}}
	r.pass = loop.New(r.clock, db.Troubles(), "rescue", rescueEvery, r.rescue)
	return r
}

// Run rescues until ctx ends.
func (r *Rescuer) Run(ctx context.Context) error { return r.pass.Run(ctx) }

// Wake has the Rescuer look soon.
func (r *Rescuer) Wake() { r.pass.Wake() }

// A fate is what becomes of an instance whose node is not heard of.
type fate int

const (
	stays  fate = iota // as it is: its node may be back soon
	waits              // for its node, however long
	moves              // it starts on another node
	leaves             // it ends or stops without its node
)

// fateOf returns what becomes of an instance with these volumes whose node was
// not heard of for so long, once that is fenced off, and why it waits. It is a
// pure function, so one table tests it all.
func fateOf(i cloud.Instance, vols []cloud.Volume, silence time.Duration) (f fate, why string) {
	switch {
	case silence < plan.LeaseTime, i.State == cloud.Stopped, i.State == cloud.Terminated:
		return stays, ""
	case !cloud.OnNetwork(vols):
		return waits, fmt.Sprintf("for its node %s, which is unreachable and holds its disks", i.Node)
	case !i.Recovers() && (i.State == cloud.Running || i.State == cloud.Pending):
		return waits, fmt.Sprintf("for its node %s, which is unreachable: its auto-recovery is disabled", i.Node)
	case silence < plan.StopAfter:
		return stays, ""
	case i.State == cloud.Stopping || i.State == cloud.ShuttingDown:
		return leaves, ""
	}
	return moves, ""
}

// rescue takes instances from nodes that are lost and fenced off, or drained, and lets
// nodes that are back have their lease again. All that it has begun is in the
// store, so that a restart goes on.
func (r *Rescuer) rescue(ctx context.Context) error {
	r.heads = map[headKey]error{}
	return errors.Join(r.recordOutages(ctx), r.evacuateLost(ctx), r.fence(ctx), r.lift(ctx), r.drain(ctx), r.restart(ctx))
}

// wrong takes what is wrong with one thing, or that nothing is. It returns what
// makes the pass fail: what holds for all.
func (r *Rescuer) wrong(what string, err error) error {
	if store.Unusable(err) {
		return err
	}
	r.db.Troubles().Note(what, err, "")
	return nil
}

// askHead has one head of a zone do f. A head that did not answer in this pass is
// not asked again: there may be many nodes behind it.
func (r *Rescuer) askHead(ctx context.Context, zone string, f plan.Fence) (wait time.Duration, err error) {
	if r.opt.Fencer == nil {
		return 0, plan.ErrNoHead
	}
	if err := r.heads[headKey{zone, f.Head}]; err != nil {
		return 0, err
	}
	ctx, cancel := r.clock.WithTimeout(ctx, fenceTime)
	defer cancel()
	wait, err = r.opt.Fencer.Fence(ctx, zone, f)
	if errors.Is(err, plan.ErrNoHead) {
		r.heads[headKey{zone, f.Head}] = err
	}
	return wait, err
}

// A lostNode is one that is not heard of, and what becomes of its instances.
type lostNode struct {
	node  cloud.Node
	all   []cloud.Instance
	fates []fate
	why   []string
}

// lost returns the nodes that are not heard of.
func (r *Rescuer) lost(ctx context.Context) (out []lostNode, err error) {
	nodes, err := r.nodes.all(ctx)
	if err != nil {
		return nil, err
	}
	err = r.db.Read(ctx, func(rx store.Rx) (err error) {
		for _, n := range nodes {
			if !n.Lost {
				r.forgetFence(n.Name)
				continue
			}
			l := lostNode{node: n}
			if l.all, err = ec2.InstancesOnNode(ctx, rx, n.Name); err != nil {
				return err
			}
			pools, err := ec2.PoolsOf(ctx, rx, n.Zone)
			if err != nil {
				return err
			}
			for _, i := range l.all {
				vols, err := ec2.VolumesOfInstance(ctx, rx, i.ID)
				if err != nil {
					return err
				}
				f, why := fateOf(i, vols, r.Silence(n.Name))
				if f != stays && slices.ContainsFunc(vols, func(v cloud.Volume) bool { return pools.ConfinedTo(n.Name, &v) }) {
					f, why = waits, fmt.Sprintf("for its node %s, which is unreachable and alone has its volume pool", n.Name)
				}
				l.fates, l.why = append(l.fates, f), append(l.why, why)
			}
			out = append(out, l)
		}
		return nil
	})
	return out, err
}

// evacuateLost decides on the instances of nodes that are lost. Nothing leaves a
// node that is not fenced off.
func (r *Rescuer) evacuateLost(ctx context.Context) error {
	all, err := r.lost(ctx)
	errs := []error{err}
	noted := map[string]string{}
	for _, l := range all {
		var off bool
		var not string
		if slices.Contains(l.fates, moves) || slices.Contains(l.fates, leaves) || r.isAwaited(l.node.Name) {
			off, not, err = r.fenceOff(ctx, &l.node)
			r.noteFence(l.node.Name, awaited{l.node.Fence, off, not})
			errs = append(errs, r.wrong("fencing the lost node "+l.node.Name, err))
			if err != nil {
				continue
			}
		}
		for k, i := range l.all {
			why := l.why[k]
			if f := l.fates[k]; f == moves || f == leaves {
				if off {
					err := r.db.Write(ctx, func(tx store.Tx) error { return r.evacuate(ctx, tx, i.ID, l.node) })
					errs = append(errs, r.wrong("the failover of "+i.ID+" from "+i.Node, err))
					continue
				}
				why = not
			}
			if why == "" {
				continue
			}
			if noted[i.ID] = why; r.noted[i.ID] != why {
				err := r.db.Write(ctx, func(tx store.Tx) error { return noteWait(ctx, tx, i.ID, why) })
				errs = append(errs, r.wrong("recording an event of "+i.ID, err))
			}
		}
	}
	r.noted = noted
	return errors.Join(errs...)
}

// noteWait notes what an instance of a lost node waits for, also where its owner
// was told something else.
func noteWait(ctx context.Context, tx store.Tx, id, why string) error {
	i, ok, err := ec2.Instances.Find(ctx, tx, id)
	if err != nil || !ok {
		return err
	}
	n, ok, err := ec2.Nodes.Find(ctx, tx, i.Node)
	if err != nil || ok && !n.Lost { // it was heard of meanwhile
		return err
	}
	if i.Late != "" {
		i.Late = "it is waiting " + why
		if err := ec2.Instances.Put(ctx, tx, i); err != nil {
			return err
		}
	}
	return ec2.Note(ctx, tx, id, waiting(i, why, tx.Now()))
}

// fenceOff has the lost node n fenced off by the head of its zone, and reports
// whether it is, or else why not ("": in a while).
func (r *Rescuer) fenceOff(ctx context.Context, n *cloud.Node) (off bool, why string, err error) {
	if !n.Fence.On {
		err := r.db.Write(ctx, func(tx store.Tx) error {
			now, ok, err := ec2.Nodes.Find(ctx, tx, n.Name)
			if err != nil || !ok || !now.Lost || now.Fence.On {
				return err
			}
			if err := ec2.TurnFence(ctx, tx, &now, true); err != nil {
				return err
			}
			*n = now
			return ec2.Nodes.Put(ctx, tx, now)
		})
		if err != nil || !n.Fence.On {
			return false, "", err
		}
	}
	wait, err := r.askZone(ctx, n.Zone, fenceOf(*n))
	if err != nil {
		return false, fmt.Sprintf("for its node %s, which is unreachable. It cannot fail over: %s", n.Name, err), nil
	}
	return wait == 0, "", nil
}

// fenceOf returns what the head of its zone is to know of the node.
func fenceOf(n cloud.Node) plan.Fence {
	return plan.Fence{Node: n.Name, Number: n.Fence.Number, Lifted: !n.Fence.On}
}

// evacuate takes one instance from the lost node n, which is fenced off, if that
// is its fate.
func (r *Rescuer) evacuate(ctx context.Context, tx store.Tx, id string, n cloud.Node) error {
	now, ok, err := ec2.Nodes.Find(ctx, tx, n.Name)
	if err != nil || !ok || !now.Lost || now.Fence != n.Fence {
		return err
	}
	i, ok, err := ec2.Instances.Find(ctx, tx, id)
	if err != nil || !ok || i.Node != n.Name {
		return err
	}
	vols, err := ec2.VolumesOfInstance(ctx, tx.Rx, id)
	if err != nil {
		return err
	}
	switch f, _ := fateOf(i, vols, r.Silence(n.Name)); f {
	case leaves:
		if err := ec2.MoveInstance(ctx, tx, &i, ""); err != nil {
			return err
		}
		slog.Info("releasing an instance from its lost node", "instance", id, "node", n.Name)
		return ec2.Instances.Put(ctx, tx, i)
	case moves:
		return r.restartElsewhere(ctx, tx, i)
	}
	return nil
}

// restartElsewhere places the instance anew. When there is no room it stays where it is,
// and is tried again with the next pass.
func (r *Rescuer) restartElsewhere(ctx context.Context, tx store.Tx, i cloud.Instance) error {
	from := i.Node
	choice, err := ec2.PlaceElsewhere(ctx, tx, &i, r.opt.Policy)
	var full *cloud.Fault
	if errors.As(err, &full) {
		if i.IsSpot() { // it does not wait for capacity
			return ec2.LoseSpot(ctx, tx, &i)
		}
		return ec2.Note(ctx, tx, i.ID,
			waiting(i, fmt.Sprintf("to fail over, because its node %s is lost: %s", from, full.Msg), tx.Now()))
	}
	if err != nil {
		return err
	}
	why := fmt.Sprintf("because its node %s was unreachable and has been fenced", from)
	if err := ec2.StartAgain(ctx, tx, &i, choice, why); err != nil {
		return err
	}
	slog.Info("instance is failing over from a lost node", "instance", i.ID, "node", i.Node, "from", from)
	return nil
}

// waiting is the line of an instance's history that tells what it waits for.
func waiting(i cloud.Instance, why string, now time.Time) cloud.Event {
	return cloud.Event{Kind: cloud.EventWaiting, At: now, Boot: i.Boot, Text: why}
}

// fence has the heads of zones give the volumes of instances that left a node
// to the next one. Only then is that told of them.
func (r *Rescuer) fence(ctx context.Context) error {
	type leaving struct {
		i    cloud.Instance
		asks []plan.Fence
	}
	var all []leaving
	err := r.db.Read(ctx, func(rx store.Rx) error {
		fencing, err := ec2.InstancesFencing(ctx, rx)
		if err != nil {
			return err
		}
		for _, i := range fencing {
			asks, err := fencesOf(ctx, rx, i)
			if err := r.wrong("fencing "+i.ID, err); err != nil {
				return err
			}
			if err == nil {
				all = append(all, leaving{i, asks})
			}
		}
		return nil
	})
	errs := []error{err}
	for _, l := range all {
		i := l.i
		if err := r.askAll(ctx, i.Zone, l.asks); err != nil {
			why := fmt.Sprintf("until its previous node is fenced from its volumes: %s", err)
			err := r.db.Write(ctx, func(tx store.Tx) error { return ec2.Note(ctx, tx, i.ID, waiting(i, why, tx.Now())) })
			errs = append(errs, r.wrong("recording an event of "+i.ID, err))
			continue
		}
		err := r.db.Write(ctx, func(tx store.Tx) error {
			now, ok, err := ec2.Instances.Find(ctx, tx, i.ID)
			if err != nil || !ok || now.Node != i.Node || now.Boot != i.Boot {
				return err // it has left that node too
			}
			now.Fencing = false
			return ec2.Instances.Put(ctx, tx, now)
		})
		errs = append(errs, r.wrong("fencing "+i.ID, err))
	}
	return errors.Join(errs...)
}

// fencesOf returns what the head is asked for an instance that left a node.
// That it has fenced the node off is asked again, for it may have been
// restarted since, and have granted the node a lease.
func fencesOf(ctx context.Context, rx store.Rx, i cloud.Instance) (asks []plan.Fence, err error) {
	vols, err := ec2.VolumesOfInstance(ctx, rx, i.ID)
	if err != nil {
		return nil, err
	}
	var leases []plan.VolumeLease
	for _, v := range vols {
		if v.Pool == cloud.PoolNetwork {
			leases = append(leases, plan.VolumeLease{Volume: v.Lease(), Holder: v.Holder, Epoch: v.Epoch})
		}
	}
	strays, err := ec2.StraysOfInstance(ctx, rx, i.ID)
	if err != nil {
		return nil, err
	}
	for _, s := range strays {
		n, ok, err := ec2.Nodes.Find(ctx, rx, s.Node)
		if err != nil {
			return nil, err
		}
		if ok && n.Fence.On {
			f := fenceOf(n)
			f.Volumes = leases
			asks = append(asks, f)
		}
	}
	if len(asks) == 0 { // it was stopped there, or nothing is left of it
		asks = append(asks, plan.Fence{Volumes: leases})
	}
	return asks, nil
}

var errNotYet = errors.New("its zone's head has just started and is waiting for any leases that it granted earlier " +
	"to expire")

func (r *Rescuer) askAll(ctx context.Context, zone string, asks []plan.Fence) error {
	for _, f := range asks {
		wait, err := r.askZone(ctx, zone, f)
		if err != nil {
			return err
		}
		if wait > 0 {
			return errNotYet
		}
	}
	return nil
}

// lift lets nodes that are back have their lease again, once they have removed
// their copies of what was started elsewhere. That it is decided is in the store
// (Fence.Lift) before the head is told, and that the head was told after: a kill in
// between has it told twice, and never leaves a node without a lease for good.
func (r *Rescuer) lift(ctx context.Context) error {
	var back, untold []cloud.Node
	nodes, err := r.nodes.all(ctx)
	for _, n := range nodes {
		switch {
		case n.Fence.Lift:
			untold = append(untold, n)
		case n.Fence.On && !n.Lost:
			back = append(back, n)
		}
	}
	errs := []error{err}
	for _, n := range back {
		err := r.db.Write(ctx, func(tx store.Tx) error {
			now, ok, err := ec2.Nodes.Find(ctx, tx, n.Name)
			if err != nil || !ok || now.Lost || now.Fence != n.Fence {
				return err
			}
			left, err := ec2.StraysOnNode(ctx, tx.Rx, n.Name)
			if err != nil || len(left) > 0 {
				return err
			}
			if left, err := elb.NodesLeaving(ctx, tx, n.Name); err != nil || len(left) > 0 {
				return err
			}
			if err := ec2.TurnFence(ctx, tx, &now, false); err != nil {
				return err
			}
			untold = append(untold, now)
			return ec2.Nodes.Put(ctx, tx, now)
		})
		errs = append(errs, r.wrong("the lease of node "+n.Name, err))
	}
	for _, n := range untold {
		if _, err := r.askZone(ctx, n.Zone, fenceOf(n)); err != nil {
			slog.Debug("cannot unfence a recovered node yet", "node", n.Name, "err", err)
			continue
		}
		err := r.db.Write(ctx, func(tx store.Tx) error {
			now, ok, err := ec2.Nodes.Find(ctx, tx, n.Name)
			if err != nil || !ok || now.Fence != n.Fence {
				return err
			}
			now.Fence.Lift = false
			return ec2.Nodes.Put(ctx, tx, now)
		})
		errs = append(errs, r.wrong("the lease of node "+n.Name, err))
	}
	return errors.Join(errs...)
}
