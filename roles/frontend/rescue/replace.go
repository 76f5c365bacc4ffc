package rescue

import (
	"context"
	"errors"
	"fmt"

	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/module/ec2"
)

// ErrLeaseHeld says that a node cannot be replaced yet.
var ErrLeaseHeld = errors.New("its lease has not expired")

// Replace prepares a node for a successor that has none of its state, and recovers its instances. It returns
// ErrLeaseHeld until the node is silent here and fenced by its heads; the caller asks again.
//
// The front end and the heads each count from their own start if they have not heard the node since. Neither a
// restart nor a partition from only one of them therefore makes a live node look dead.
func (r *Rescuer) Replace(ctx context.Context, tx store.Tx, name string) error {
	n, registered, err := ec2.Nodes.Find(ctx, tx, name)
	if err != nil {
		return err
	}
	fenced, obstacle := !registered, ""
	if n.Lost {
		fenced, obstacle = r.AwaitFence(&n)
	}
	switch {
	case obstacle != "":
		return fmt.Errorf("%w, or the heads of its zone cannot confirm that", ErrLeaseHeld)
	case !fenced || r.Silence(name) < plan.MoveAfter:
		return ErrLeaseHeld
	}
	all, err := ec2.InstancesOnNode(ctx, tx.Rx, name)
	if err != nil {
		return err
	}
	for _, i := range all {
		if err := r.evacuate(ctx, tx, i.ID, n); err != nil {
			return err
		}
	}
	left, err := ec2.InstancesOnNode(ctx, tx.Rx, name)
	for _, i := range left {
		if err == nil {
			err = ec2.RecoverInPlace(ctx, tx, &i)
		}
	}
	return err
}
