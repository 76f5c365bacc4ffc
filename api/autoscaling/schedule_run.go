package autoscaling

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"
	"uuid"

	"eucad/api/service"
	"eucad/store"
	asg "eucad/store/module/autoscaling"
)

func (s *server) scheduleController() service.Controller {
	return service.Controller{Name: "scheduled actions", On: []store.Kind{asg.KindScheduledAction}, Due: asg.SchedulesDue,
		Replan: replanSchedules, Suspended: service.Drop, InDoubt: service.Continue,
		Step: func(ctx context.Context, group store.Due) error {
			return s.DB.Write(ctx, func(tx store.Tx) error { return runSchedule(ctx, tx, group.ID) })
		}}
}

// runSchedule runs a group's due actions in the transaction that advances them, and so exactly once. After an outage,
// each runs once, in the order of their last missed times, which leaves the sizes that the schedule intends by now.
func runSchedule(ctx context.Context, tx store.Tx, group string) error {
	due, err := asg.ScheduleOf(ctx, tx, group)
	due = slices.DeleteFunc(due, func(a asg.ScheduledAction) bool { return a.Next.After(tx.Now()) })
	if len(due) == 0 {
		return err
	}
	last := map[string]time.Time{}
	var advanced []asg.ScheduledAction
	for _, a := range due {
		if last[a.Name], err = a.Advance(tx.Now()); err != nil {
			return err
		}
		advanced = append(advanced, a)
	}
	slices.SortFunc(due, func(a, b asg.ScheduledAction) int {
		return cmp.Or(last[a.Name].Compare(last[b.Name]), cmp.Compare(a.Name, b.Name))
	})
	g, groupErr := asg.Groups.Get(ctx, tx, due[0].AccountID, group)
	account, _, err := store.Accounts.Find(ctx, tx, g.AccountID)
	if err = cmp.Or(groupErr, err); err != nil {
		return err
	}
	if waits, err := postponeSchedule(ctx, tx, &g, due); waits || err != nil {
		return err
	}
	for _, a := range advanced {
		save := asg.ScheduledActions.Put
		if a.Next.IsZero() {
			save = asg.ScheduledActions.Delete
		}
		if err := save(ctx, tx, a); err != nil {
			return err
		}
	}
	if g.Deleting || !g.Runs(asg.Scheduling) || account.CheckActive() != nil {
		return nil
	}
	for _, a := range due {
		if err := runScheduled(ctx, tx, &g, &a); err != nil {
			return err
		}
	}
	return nil
}

// runScheduled records a failed activity if the action's sizes conflict with those that it leaves unchanged.
func runScheduled(ctx context.Context, tx store.Tx, g *asg.Group, a *asg.ScheduledAction) error {
	least, most := *cmp.Or(a.Min, &g.Min), *cmp.Or(a.Max, &g.Max)
	desired := *cmp.Or(a.Desired, new(min(max(g.Desired, least), most)))
	if conflict := checkSizes(least, most, desired); conflict != nil {
		return asg.Activities.Add(ctx, tx, asg.Activity{ID: uuid.New().String(), AccountID: g.AccountID,
			Group: g.ID, GroupName: g.Name, Started: tx.Now(), Ended: tx.Now(), Status: "Failed",
			Description: "Executing scheduled action " + a.Name, Message: faultOf(conflict).Msg,
			Cause: asg.Cause(tx.Now(), "the scheduled action %s was due", a.Name)})
	}
	g.Min, g.Max = least, most
	return g.SetDesired(ctx, tx, desired, fmt.Sprintf(
		"the scheduled action %s set the group's constraints to min: %d, max: %d, desired: %d", a.Name, least, most, desired))
}
