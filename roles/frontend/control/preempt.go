package control

import (
	"context"
	"log/slog"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// noticeSteps stop or terminate Spot instances when their notice period is over.
func (c *Control) noticeSteps() *steps[cloud.Instance, struct{}] {
	runs := func(i *cloud.Instance) bool {
		return i.Spot.Interrupted() && (i.State == cloud.Pending || i.State == cloud.Running)
	}
	due := func(_, next *cloud.Instance, _ *struct{}) bool { return runs(next) && next.Spot.Interruption.Expired }
	return &steps[cloud.Instance, struct{}]{
		db: c.db, table: ec2.Instances,
		waiting: func(ctx context.Context, rx store.Rx) ([]cloud.Instance, error) { return ec2.InstancesNoticed(ctx, rx) },
		visit: func(i *cloud.Instance) visit {
			if !runs(i) {
				return visit{id: i.ID}
			}
			return visit{i.ID, "interrupted", i.Spot.Interruption.Deadline} // which delivery moves
		},
		limits: func(i *cloud.Instance) []time.Duration { return []time.Duration{i.Spot.Interruption.Wait()} },
		step: func(i cloud.Instance, _ *struct{}, waited time.Duration, _ time.Time) cloud.Instance {
			n := &i.Spot.Interruption
			n.Expired = n.Expired || waited >= n.Wait()
			return i
		},
		due: due,
		apply: func(ctx context.Context, tx store.Tx, was, next cloud.Instance, _ *struct{}) (bool, error) {
			if !due(&was, &next, nil) {
				return false, nil
			}
			slog.Info("reclaiming a Spot instance", "instance", next.ID, "node", next.Node, "action", next.Spot.Action(),
				"notice_delivered", !next.Spot.Interruption.Delivered.IsZero())
			return false, ec2.Reclaim(ctx, tx, &next)
		},
	}
}

// An unblocker lets instances start once the Spot instances that they preempted have left.
type unblocker struct {
	db  *store.DB
	ids []string
}

func (u *unblocker) read(ctx context.Context, rx store.Rx) (soon time.Duration, err error) {
	u.ids, err = ec2.InstancesUnblocked(ctx, rx)
	return routine, err
}

func (u *unblocker) write(ctx context.Context) error {
	return each(ctx, u.db, u.ids, func(id string) string { return id }, func(part []string) error {
		return u.db.Write(ctx, func(tx store.Tx) error {
			for _, id := range part {
				if err := ec2.Unblock(ctx, tx, id); err != nil {
					return err
				}
			}
			return nil
		})
	})
}
