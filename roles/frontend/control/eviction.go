package control

import (
	"context"
	"log/slog"

	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// recordEviction stores the notice that a workstation has given by itself, and reclaims the instance if it has
// expired. It takes an instance before and after its step, and returns both as they are then: a guest that ends
// under a notice was interrupted, whatever its step made of that.
func recordEviction(ctx context.Context, tx store.Tx, was, next cloud.Instance, s *plan.Status) (
	_, _ cloud.Instance, err error,
) {
	if s == nil || s.Eviction == nil || !was.IsSpot() || !was.Launched.Equal(s.Eviction.Launched) ||
		was.State != cloud.Pending && was.State != cloud.Running {
		return was, next, nil
	}
	i, e := was, s.Eviction
	if err := ec2.Interrupt(ctx, tx, &i, cloud.CauseCapacity, "its node "+i.Node+" is closed: "+e.Reason); err != nil {
		return was, next, err
	}
	if n := &i.Spot.Interruption; n.Delivered.IsZero() || e.Deadline.Before(n.Deadline) {
		if n.Delivered.IsZero() {
			n.Issued, n.Delivered = e.Issued, e.Issued
		}
		n.Deadline = e.Deadline
		if err := ec2.Instances.Put(ctx, tx, i); err != nil {
			return was, next, err
		}
	}
	if !e.Expired.IsZero() || ended(i, s) || i.Spot.Hibernates {
		slog.Info("a workstation has evicted a Spot instance", "instance", i.ID, "node", i.Node)
		if err := ec2.Reclaim(ctx, tx, &i); err != nil {
			return was, next, err
		}
	}
	return i, stepInstance(i, s, 0, tx.Now()), nil
}
