package rescue

import (
	"context"
	"errors"
	"log/slog"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
)

// drainMost is how many instances leave a node at once: each takes a share of its network.
const drainMost = 2

// drain has instances leave the nodes that an operator wants to be empty. What is under way
// is in their rows, and goes on by itself.
func (r *Rescuer) drain(ctx context.Context) error {
	type leaving struct {
		id, node string
	}
	var all []leaving
	err := r.db.Read(ctx, func(rx store.Rx) error {
		nodes, err := store.Nodes.All(ctx, rx)
		if err != nil {
			return err
		}
		for _, n := range nodes {
			if n.Drain == "" || n.Lost {
				continue
			}
			on, err := rx.InstancesOnNode(ctx, n.Name)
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
				case i.State == cloud.Stopped:
				case i.State != cloud.Running || i.Next() != "" || i.Restarts() || busy >= drainMost:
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
		err := r.db.Write(ctx, func(tx store.Tx) error { return r.leave(ctx, tx, l.id, l.node) })
		errs = append(errs, r.wrong("the way of "+l.id+" from its node "+l.node, err))
	}
	return errors.Join(errs...)
}

// leave has one instance leave its node, or notes why it stays.
func (r *Rescuer) leave(ctx context.Context, tx store.Tx, id, node string) error {
	n, ok, err := store.Nodes.Find(ctx, tx, node)
	if err != nil || !ok || n.Drain == "" || n.Lost {
		return err
	}
	i, ok, err := store.Instances.Find(ctx, tx, id)
	if err != nil || !ok || i.Node != node || i.Next() != "" || i.Imaging != "" {
		return err
	}
	vols, err := tx.VolumesOfInstance(ctx, id)
	switch {
	case err != nil:
		return err
	case !cloud.OnNetwork(vols):
		return tx.Stay(ctx, &i, "its disks are on the node: its owner has to end it")
	case i.State == cloud.Stopped && i.Restarts():
		return r.restartDrained(ctx, tx, i)
	case i.State == cloud.Stopped: // it is placed when it starts
		if err := tx.MoveInstance(ctx, &i, ""); err != nil {
			return err
		}
		return store.Instances.Put(ctx, tx, i)
	case i.State != cloud.Running || i.Restarts():
		return nil
	}
	return r.leaveRunning(ctx, tx, i, vols, n.Drain)
}

// leaveRunning is leave for an instance that runs, with these volumes.
func (r *Rescuer) leaveRunning(
	ctx context.Context, tx store.Tx, i cloud.Instance, vols []cloud.Volume, how cloud.Drain,
) error {
	if soon, err := tidying(ctx, tx.Rx, i.ID); err != nil || soon {
		return err
	}
	var stays string
	var err error
	switch shared := slices.IndexFunc(vols, func(v cloud.Volume) bool { return v.MultiAttach }); {
	case how == cloud.DrainRestart:
	case how == cloud.DrainStopped:
		stays = "it runs: drain the node again"
	case shared >= 0:
		stays = vols[shared].ID + " may be in use by several instances, and does not move while they run"
	default:
		if stays, err = tx.Relocate(ctx, &i, r.opt.Policy); stays == "" {
			return err
		}
	}
	if how == cloud.DrainStopped || how == cloud.DrainLive {
		return tx.Stay(ctx, &i, stays)
	}
	if _, err := tx.PlaceElsewhere(ctx, &i, r.opt.Policy); err != nil { // it runs on, rather than wait for room
		return tx.Stay(ctx, &i, reasonOf(err))
	}
	slog.Info("instance is shut down, to start on another node than the one that is drained", "instance", i.ID,
		"node", i.Node, "why", stays)
	i.Relocation = &cloud.Relocation{Restart: true, Since: tx.Now()}
	return tx.StopInstance(ctx, &i, false, &cloud.StateReason{Code: "Server.ScheduledStop",
		Message: "Server.ScheduledStop: Stopped to start on another host, for its own is taken out of service"})
}

// tidying reports whether a node that is heard of has yet to remove what was left there of an
// instance: it may take the instance in a moment.
func tidying(ctx context.Context, rx store.Rx, id string) (bool, error) {
	left, err := rx.StraysOfInstance(ctx, id)
	for _, s := range left {
		if n, ok, err := store.Nodes.Find(ctx, rx, s.Node); err != nil || ok && !n.Lost && !n.Cordoned {
			return true, err
		}
	}
	return false, err
}

// restartDrained starts an instance that was shut down for that, once there is room.
func (r *Rescuer) restartDrained(ctx context.Context, tx store.Tx, i cloud.Instance) error {
	from := i.Node
	choice, err := tx.PlaceElsewhere(ctx, &i, r.opt.Policy)
	if cloud.FaultCode(err) != "" {
		return tx.Note(ctx, i.ID, waiting(i, "to start elsewhere, for its node "+from+" is drained: "+reasonOf(err),
			tx.Now()))
	}
	if err != nil {
		return err
	}
	i.Relocation = nil
	return tx.StartAgain(ctx, &i, choice, "because its node "+from+" is drained")
}

// reasonOf returns what an operator is told of a placement that failed.
func reasonOf(err error) string {
	if f, is := errors.AsType[*cloud.Fault](err); is && f.Detail != "" {
		return f.Detail
	}
	return err.Error()
}
