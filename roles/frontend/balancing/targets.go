package balancing

import (
	"context"

	"eucad/store"
	"eucad/store/module/elb"
)

// deregister removes terminated instances from their target groups soon, along with the targets that have drained.
func (c *Controller) deregister(instances ...string) {
	c.mu.Lock()
	c.terminated = append(c.terminated, instances...)
	c.mu.Unlock()
	c.schedule(targetsTask, 0)
}

// removeTargets deletes the targets whose instances are terminated, and those whose draining has ended.
func (c *Controller) removeTargets(ctx context.Context) error {
	c.mu.Lock()
	terminated := c.terminated
	c.mu.Unlock()
	var ended []elb.Target
	err := c.db.Read(ctx, func(rx store.Rx) error {
		for _, id := range terminated {
			targets, err := elb.TargetsNamed(ctx, rx, id)
			if err != nil {
				return err
			}
			ended = append(ended, targets...)
		}
		draining, err := elb.DrainingTargets(ctx, rx)
		for _, t := range draining {
			if left := t.Drained.Sub(rx.Now()); left > 0 {
				c.schedule(targetsTask, left)
			} else {
				ended = append(ended, t)
			}
		}
		return err
	})
	if err == nil && len(ended) > 0 {
		err = c.db.Write(ctx, func(tx store.Tx) error { return deleteTargets(ctx, tx, ended) })
	}
	if err == nil {
		c.mu.Lock()
		c.terminated = c.terminated[len(terminated):]
		c.mu.Unlock()
	}
	return err
}

func deleteTargets(ctx context.Context, tx store.Tx, targets []elb.Target) error {
	for _, read := range targets {
		t, ok, err := elb.Targets.Find(ctx, tx, read.ID)
		if ok && t.Drained.Equal(read.Drained) { // or it was registered again meanwhile
			err = elb.Targets.Delete(ctx, tx, t)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
