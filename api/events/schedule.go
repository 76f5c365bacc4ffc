package events

import (
	"context"
	"time"

	"eucad/api/service"
	"eucad/store"
	"eucad/store/base/cron"
	"eucad/store/module/events"
	"eucad/store/module/outbox"
)

const maxCatchUp = time.Hour // of the earlier times that an outage missed, only the first is run

// setSchedule validates a rule's schedule, and starts or stops it. An unchanged one keeps its next time, unless
// that was planned while the clock was ahead.
func setSchedule(ctx context.Context, tx store.Tx, r *events.Rule) error {
	row := events.Schedule{Rule: r.ARN, AccountID: r.AccountID, Expression: r.Schedule}
	if r.Schedule == "" {
		return saveSchedule(ctx, tx, row)
	}
	schedule, err := cron.ParseAWS(r.Schedule, tx.Now().Truncate(time.Second))
	if err != nil {
		return invalid("Parameter ScheduleExpression is not valid: %v.", err)
	}
	if !r.Disabled {
		row.Due = schedule.Next(tx.Now())
		old, _, err := events.Schedules.Find(ctx, tx, r.ARN)
		if err != nil || old.Expression == r.Schedule && (row.Due.IsZero() || old.Due.Sub(row.Due) < maxCatchUp) {
			return err
		}
	}
	return saveSchedule(ctx, tx, row)
}

func replanSchedules(ctx context.Context, tx store.Tx) error {
	rules, err := events.Rules.All(ctx, tx)
	for i := 0; err == nil && i < len(rules); i++ {
		if rules[i].Schedule != "" {
			err = setSchedule(ctx, tx, &rules[i])
		}
	}
	return err
}

func saveSchedule(ctx context.Context, tx store.Tx, row events.Schedule) error {
	if row.Due.IsZero() {
		return events.Schedules.Delete(ctx, tx, row)
	}
	return events.Schedules.Put(ctx, tx, row)
}

func (s *server) scheduleController() service.Controller {
	return service.Controller{Name: "event schedules", On: []store.Kind{events.KindSchedule}, Due: events.SchedulesDue,
		Replan: replanSchedules, Recurs: nextTime, Suspended: service.Drop, InDoubt: service.Wait,
		Step: func(ctx context.Context, rule store.Due) error {
			return s.DB.Write(ctx, func(tx store.Tx) error { return runSchedule(ctx, tx, rule.ID) })
		}}
}

func nextTime(ctx context.Context, rx store.Rx, rule store.Due, after time.Time) (time.Time, error) {
	row, ok, err := events.Schedules.Find(ctx, rx, rule.ID)
	if !ok {
		return time.Time{}, err
	}
	schedule, err := cron.ParseAWS(row.Expression, row.Due)
	if err != nil {
		return time.Time{}, err
	}
	return schedule.Next(after), nil
}

// runSchedule emits an event and advances the schedule in one transaction, so that each time is run once.
func runSchedule(ctx context.Context, tx store.Tx, rule string) error {
	row, ok, err := events.Schedules.Find(ctx, tx, rule)
	if !ok || row.Due.After(tx.Now()) {
		return err
	}
	schedule, err := cron.ParseAWS(row.Expression, row.Due)
	if err != nil {
		return err
	}
	owner, _, err := store.Accounts.Find(ctx, tx, row.AccountID)
	if err == nil && !owner.Suspended {
		err = outbox.Emit(ctx, tx, outbox.Event{Account: row.AccountID, Source: "aws.events",
			DetailType: "Scheduled Event", Resources: []string{row.Rule}, Detail: object{}, Time: row.Due, Rule: row.Rule})
	}
	if err != nil {
		return err
	}
	row.Due = schedule.Next(tx.Now().Add(-min(tx.Now().Sub(row.Due), maxCatchUp)))
	return saveSchedule(ctx, tx, row)
}
