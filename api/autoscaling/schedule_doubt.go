package autoscaling

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"uuid"

	"eucad/api/autoscaling/decide"
	"eucad/store"
	asg "eucad/store/module/autoscaling"
	"eucad/store/module/deletion"
)

// postponeSchedule reports whether a group's due actions, which are in order, must wait for a restore or a jump of the
// clock to be accepted. They run if that can do no harm, so that the group still grows after a long outage.
func postponeSchedule(ctx context.Context, tx store.Tx, g *asg.Group, due []asg.ScheduledAction) (bool, error) {
	c, err := deletion.ClockOf(ctx, tx.Rx, deletion.Scope{})
	if err != nil || !slices.ContainsFunc(due, func(a asg.ScheduledAction) bool { return c.Skipped(a.Next) }) {
		return false, err
	}
	desired, usedUp := g.Desired, false
	for _, a := range due {
		desired = *cmp.Or(a.Desired, &desired)
		desired = max(desired, *cmp.Or(a.Min, &desired))
		desired = min(desired, *cmp.Or(a.Max, &desired))
		last := a.End
		if a.Recurrence == "" {
			last = a.Next
		}
		usedUp = usedUp || !last.IsZero() && tx.Now().Sub(last) > deletion.MaxPause // only a wrong clock is that late
	}
	if desired >= g.Desired && !usedUp {
		return false, nil
	}
	for _, a := range due {
		if a.Postponed || err != nil {
			continue
		}
		a.Postponed = true
		err = errors.Join(asg.ScheduledActions.Put(ctx, tx, a), asg.Activities.Add(ctx, tx, asg.Activity{
			ID: uuid.New().String(), AccountID: g.AccountID, Group: g.ID, GroupName: g.Name, Started: tx.Now(),
			Ended:  tx.Now(),
			Status: decide.Cancelled, Description: "Postponing scheduled action " + a.Name,
			Message: "The action waits, because " + deletion.Pause.Reason() + ".",
			Cause:   asg.Cause(tx.Now(), "the scheduled action %s was due", a.Name)}))
	}
	return true, err
}

// replanSchedules brings back the recurring actions that a fast clock has advanced.
func replanSchedules(ctx context.Context, tx store.Tx) error {
	all, err := asg.ScheduledActions.All(ctx, tx)
	for _, a := range all {
		if err == nil && a.Advanced.After(tx.Now()) {
			a.Next = tx.Now()
			if _, err = a.Advance(tx.Now()); err == nil {
				err = asg.ScheduledActions.Put(ctx, tx, a)
			}
		}
	}
	return err
}
