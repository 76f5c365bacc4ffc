package autoscaling

import (
	"context"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// Halted reports whether an instance is stopping or stopped because its account was suspended.
func Halted(i *cloud.Instance) bool {
	return (i.State == cloud.Stopping || i.State == cloud.Stopped) && i.Reason != nil && *i.Reason == ec2.SuspensionReason
}

// restartDeadlines gives an account's hooks, refreshes and health checks their full time after its suspension, during
// which it could not meet them.
func restartDeadlines(ctx context.Context, tx store.Tx, account string, s store.Suspension) error {
	if s != store.Resumed {
		return nil
	}
	groups, err := Groups.List(ctx, tx, account)
	for _, g := range groups {
		if err := g.restartDeadlines(ctx, tx); err != nil {
			return err
		}
	}
	return err
}

func (g *Group) restartDeadlines(ctx context.Context, tx store.Tx) error {
	members, err := MembersOf(ctx, tx, g.ID)
	if err != nil {
		return err
	}
	for _, m := range members {
		m.Recovered = tx.Now()
		for _, h := range g.Hooks {
			if n := slices.IndexFunc(m.Actions, func(a Action) bool { return a.Hook == h.Name }); n >= 0 {
				m.Since, m.Actions[n].Deadline = tx.Now(), tx.Now().Add(h.Timeout)
			}
		}
		if err := Members.Put(ctx, tx, m); err != nil {
			return err
		}
	}
	if g.Refresh != nil {
		g.Refresh.Progressed = tx.Now()
	}
	return Groups.Put(ctx, tx, *g)
}
