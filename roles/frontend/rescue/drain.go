package rescue

import (
	"context"
	"errors"
	"log/slog"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// drainMost is how many instances leave a node at once: each takes a share of its network.
const drainMost = 2

// drain has instances leave the nodes that an operator wants to be empty, and closed workstations.
// What is under way is in their rows, and goes on by itself.
func (r *Rescuer) drain(ctx context.Context) error {
	type leaving struct {
		id, node string
	}
	var all []leaving
	nodes, err := r.nodes.all(ctx)
	if err != nil {
		return err
	}
	err = r.db.Read(ctx, func(rx store.Rx) error {
		for _, n := range nodes {
			closed := vacating(rx, &n)
			if !closed && (n.Drain == "" || n.Lost) {
				continue
			}
			on, err := ec2.InstancesOnNode(ctx, rx, n.Name)
			if err != nil {
				return err
			}
			busy := 0
			for _, i := range on {
				if i.Next() != "" || i.Restarts() && i.State != cloud.Stopped {
					busy++
				}
			}
			for _, i := range on {
				switch {
				case closed && mustVacate(&i): // all at once: they have one deadline
				case n.Drain == "", i.Disposable(): // it leaves by itself
					continue
				case i.State == cloud.Stopped:
				case i.State != cloud.Running || i.Next() != "" || i.Restarts() || i.Spot.Interrupted() || busy >= drainMost:
					continue
				case i.Relocation == nil: // others are tried again, but are no hindrance
					busy++
				}
				all = append(all, leaving{i.ID, n.Name})
			}
		}
		return nil
	})
	errs := []error{err}
	for _, l := range all {
		var restart string
		err := r.db.Write(ctx, func(tx store.Tx) (err error) {
			restart, err = r.leave(ctx, tx, l.id, l.node)
			return err
		})
		if err == nil && restart != "" {
			slog.Info("stopping an instance on a drained node to restart it on another node", "instance", l.id,
				"node", l.node, "why", restart)
		}
		errs = append(errs, r.wrong("draining "+l.id+" from node "+l.node, err))
	}
	return errors.Join(errs...)
}

// leave has one instance leave its node, or notes why it stays. If it shuts the guest down, it returns why.
func (r *Rescuer) leave(ctx context.Context, tx store.Tx, id, node string) (restart string, err error) {
	n, ok, err := ec2.Nodes.Find(ctx, tx, node)
	if err != nil || !ok || n.Lost {
		return "", err
	}
	i, ok, err := ec2.Instances.Find(ctx, tx, id)
	switch {
	case err != nil || !ok || i.Node != node:
		return "", err
	case vacating(tx.Rx, &n) && mustVacate(&i):
		return "", r.vacate(ctx, tx, i, &n)
	case n.Drain == "" || i.Next() != "" || i.Imaging != "" || i.Disposable():
		return "", nil
	}
	vols, err := ec2.VolumesOfInstance(ctx, tx.Rx, id)
	switch {
	case err != nil:
		return "", err
	case !cloud.OnNetwork(vols):
		return "", stayOrInterrupt(ctx, tx, &i, n.Drain, "its disks are on the node: stop it and run eucad volume "+
			"migrate, or terminate it if they are instance store")
	case i.State == cloud.Stopped && !i.Restarts(): // it is placed when it starts
		if err := ec2.MoveInstance(ctx, tx, &i, ""); err != nil {
			return "", err
		}
		return "", ec2.Instances.Put(ctx, tx, i)
	case i.State != cloud.Running || i.Restarts() || i.Spot.Interrupted():
		return "", nil
	}
	return r.leaveRunning(ctx, tx, i, vols, n.Drain)
}

// leaveRunning is leave for an instance that runs, with these volumes.
func (r *Rescuer) leaveRunning(
	ctx context.Context, tx store.Tx, i cloud.Instance, vols []cloud.Volume, how cloud.Drain,
) (restart string, err error) {
	if soon, err := tidying(ctx, tx.Rx, i.ID); err != nil || soon {
		return "", err
	}
	if wait, err := r.awaitsRestarts(ctx, tx, i); err != nil || wait {
		return "", err
	}
	var stays string
	switch shared := slices.IndexFunc(vols, func(v cloud.Volume) bool { return v.MultiAttach }); {
	case how == cloud.DrainRestart:
		stays = "the drain has --restart"
	case how == cloud.DrainStopped:
		stays = "it is running: drain the node again"
	case shared >= 0:
		stays = vols[shared].ID + " is a Multi-Attach volume, which prevents live migration"
	default:
		if stays, err = ec2.Relocate(ctx, tx, &i, r.opt.Policy); stays == "" {
			return "", err
		}
	}
	if how == cloud.DrainStopped || how == cloud.DrainLive {
		return "", ec2.Stay(ctx, tx, &i, stays)
	}
	if i.Service != nil && how != cloud.DrainRestart { // its clients would be cut off
		return "", ec2.Stay(ctx, tx, &i, stays+"; only a drain with --restart restarts a database")
	}
	if _, err := ec2.PlaceElsewhere(ctx, tx, &i, r.opt.Policy); err != nil { // it runs on, rather than wait for room
		return "", stayOrInterrupt(ctx, tx, &i, how, reasonOf(err))
	}
	i.Relocation = &cloud.Relocation{Restart: true, Since: tx.Now()}
	return stays, ec2.StopInstance(ctx, tx, &i, false, &cloud.StateReason{Code: scheduledStop,
		Message: "Server.ScheduledStop: Stopped to restart on another host, because its host is being drained"})
}

// stayOrInterrupt handles an instance that cannot leave its drained node. A running Spot instance gets its notice,
// unless the operator has asked for a drain that stops no guest.
func stayOrInterrupt(ctx context.Context, tx store.Tx, i *cloud.Instance, how cloud.Drain, why string) error {
	if !i.IsSpot() || i.State != cloud.Running || how == cloud.DrainLive || how == cloud.DrainStopped {
		return ec2.Stay(ctx, tx, i, why)
	}
	return ec2.Interrupt(ctx, tx, i, cloud.CauseCapacity, "its node "+i.Node+" is drained, and it cannot move: "+why)
}

// tidying reports whether a node that is heard of has yet to remove what was left there of an
// instance: it may take the instance in a moment.
func tidying(ctx context.Context, rx store.Rx, id string) (bool, error) {
	left, err := ec2.StraysOfInstance(ctx, rx, id)
	for _, s := range left {
		if n, ok, err := ec2.Nodes.Find(ctx, rx, s.Node); err != nil || ok && !n.Lost && !n.Cordoned {
			return true, err
		}
	}
	return false, err
}

// reasonOf returns what an operator is told of a placement that failed.
func reasonOf(err error) string {
	if f, is := errors.AsType[*cloud.Fault](err); is && f.Detail != "" {
		return f.Detail
	}
	return err.Error()
}
