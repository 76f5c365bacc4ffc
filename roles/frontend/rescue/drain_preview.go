package rescue

import (
	"context"
	"errors"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

var errRollBack = errors.New("the preview is complete")

// PreviewDrain returns what a drain would do with the instances of a node now. It runs the drain's own steps and rolls
// them back, so each instance sees the capacity that the earlier ones have taken.
func (r *Rescuer) PreviewDrain(ctx context.Context, node string, how cloud.Drain) (steps []cloud.DrainStep, err error) {
	err = r.db.Write(ctx, func(tx store.Tx) error {
		err := tx.Try(ctx, func() (err error) {
			if steps, err = r.rehearseDrain(ctx, tx, node, how); err != nil {
				return err
			}
			return errRollBack
		})
		if errors.Is(err, errRollBack) {
			return nil
		}
		return err
	})
	return steps, err
}

func (r *Rescuer) rehearseDrain(
	ctx context.Context, tx store.Tx, node string, how cloud.Drain,
) (steps []cloud.DrainStep, err error) {
	n, ok, err := ec2.Nodes.Find(ctx, tx, node)
	if err != nil || !ok {
		return nil, err
	}
	n.Cordoned = true
	if err := errors.Join(ec2.Nodes.Put(ctx, tx, n), ec2.Drain(ctx, tx, node, how)); err != nil {
		return nil, err
	}
	all, err := ec2.InstancesOnNode(ctx, tx.Rx, node)
	if err != nil {
		return nil, err
	}
	for _, i := range all {
		step := cloud.DrainStep{ID: i.ID, Account: i.AccountID}
		needsNode, err := ec2.NeedsNode(ctx, tx.Rx, &i)
		switch {
		case err != nil:
			return nil, err
		case n.Lost && !needsNode:
			step.Action, step.Why = cloud.ActionLeave, "it is "+string(i.State)
		case n.Lost:
			step.Action, step.Why = cloud.ActionStay, "its node is unreachable"
		case i.Disposable():
			step.Action, step.Why = cloud.ActionLeave, "it is a service guest, which ends after its current calls"
		case how == cloud.DrainStopped && i.State == cloud.Running && i.CheckStop() == nil:
			step.Action = cloud.ActionStop
		default:
			if err := r.rehearseStep(ctx, tx, &step, node); err != nil {
				return nil, err
			}
		}
		steps = append(steps, step)
	}
	return steps, nil
}

// rehearseStep lets one instance leave, completes what nodes would do next, and fills in the outcome.
func (r *Rescuer) rehearseStep(ctx context.Context, tx store.Tx, step *cloud.DrainStep, node string) (err error) {
	if step.Why, err = r.leave(ctx, tx, step.ID, node); err != nil {
		return err
	}
	i, _, err := ec2.Instances.Find(ctx, tx, step.ID)
	switch {
	case err != nil:
		return err
	case i.Node != node, i.Ending():
		step.Action, step.Why = cloud.ActionLeave, "it is "+string(i.State)
	case i.Next() != "":
		step.Action, step.To = cloud.ActionMigrate, i.Next()
		return rehearseMigration(ctx, tx, step, i)
	case i.Restarts():
		step.Action, step.Why = cloud.ActionRestart, ec2.ShortRefusal(step.Why)
		return r.rehearseRestart(ctx, tx, step, i)
	case i.Spot.Interrupted() && i.Holds():
		step.Action, step.Why = cloud.ActionInterrupt, "it is a Spot instance that cannot move"
	case i.Relocation != nil && i.Relocation.Stays != "":
		step.Action, step.Why = cloud.ActionStay, i.Relocation.Stays
	case i.Imaging != "":
		step.Action, step.Why = cloud.ActionWait, "an image is being made of it"
	case i.State != cloud.Running:
		step.Action, step.Why = cloud.ActionWait, "it is "+string(i.State)
	default:
		step.Action, step.Why = cloud.ActionWait, "an earlier migration or restart has yet to finish"
	}
	return nil
}

func rehearseMigration(ctx context.Context, tx store.Tx, step *cloud.DrainStep, i cloud.Instance) error {
	to, _, err := ec2.Nodes.Find(ctx, tx, step.To)
	if err != nil {
		return err
	}
	if to.Kind != "sim" && (i.GuestCPU == "" || to.CPU.ID == "") {
		step.Why = "a node has not reported the CPU, so the destination may still refuse the guest"
	}
	if err := ec2.Relocated(ctx, tx, &i); err != nil {
		return err
	}
	return ec2.Instances.Put(ctx, tx, i)
}

func (r *Rescuer) rehearseRestart(ctx context.Context, tx store.Tx, step *cloud.DrainStep, i cloud.Instance) error {
	i.State = cloud.Stopped
	if err := errors.Join(ec2.Instances.Put(ctx, tx, i), r.restartDrained(ctx, tx, i.ID)); err != nil {
		return err
	}
	started, _, err := ec2.Instances.Find(ctx, tx, i.ID)
	if started.Node != i.Node {
		step.To = started.Node
	}
	return err
}
