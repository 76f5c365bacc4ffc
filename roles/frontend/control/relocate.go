package control

import (
	"context"
	"log/slog"

	"eucad/hyper"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// relocate follows an instance that is to go on on another node while it runs, by what
// either of both says. The caller stores it.
func relocate(ctx context.Context, tx store.Tx, i *cloud.Instance, s *plan.Status) error {
	if i.Next() == "" {
		if i.Relocation != nil && i.Relocation.To != "" { // it is over
			return ec2.EndRelocation(ctx, tx, i, "")
		}
		return nil
	}
	if s == nil {
		return nil
	}
	if s.Stays != nil && s.Stays.Node == i.Next() {
		slog.Warn("instance cannot be live-migrated", "instance", i.ID, "node", i.Node, "to", i.Next(),
			"err", s.Stays.Why)
		return ec2.EndRelocation(ctx, tx, i, s.Stays.Why)
	}
	came, err := ec2.Came(ctx, tx.Rx, i, s.Lease)
	if err != nil || !came || s.State != hyper.Running {
		return err
	}
	slog.Info("instance was live-migrated", "instance", i.ID, "from", i.Node, "node", i.Next())
	return ec2.Relocated(ctx, tx, i)
}

// arrived reports whether the instance that a node speaks of is to go on there, and does.
func arrived(ctx context.Context, rx store.Rx, s *plan.Status, node string) (came, coming bool, err error) {
	i, _, err := ec2.Instances.Find(ctx, rx, s.ID)
	if err != nil || i.Next() != node {
		return false, false, err
	}
	came, err = ec2.Came(ctx, rx, &i, s.Lease)
	return came && s.State == hyper.Running, true, err
}
