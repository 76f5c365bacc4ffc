package control

import (
	"context"

	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
)

// Preemption returns a function that runs the steps of preemption once, for a caller that drives virtual time
// and does not call Run. It reclaims the Spot instances whose notice period is over, and unblocks the instances that
// waited for them. A notice period counts from the first call that sees the notice.
func (c *Control) Preemption() func(context.Context) error {
	nouns := []noun{c.noticeSteps(), &unblocker{db: c.db}}
	return func(ctx context.Context) error {
		for _, n := range nouns {
			err := c.db.Read(ctx, func(rx store.Rx) error {
				_, err := n.read(ctx, rx)
				return err
			})
			if err == nil {
				err = n.write(ctx)
			}
			if err != nil {
				return err
			}
		}
		return nil
	}
}

// ReportOnce is ReportFrom for such a caller. A report starts to time the instance's state, and only the passes of
// Run forget those times, so without them memory would grow with each instance.
func (c *Control) ReportOnce(ctx context.Context, node string, s plan.Status) error {
	defer c.reported["instance"].(*steps[cloud.Instance, plan.Status]).waited.retain(nil)
	return c.ReportFrom(ctx, node, []plan.Status{s})
}
