package managed

import (
	"context"
	"strings"
	"time"

	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/base/cron"
	"eucad/store/base/textfile"
	"eucad/store/cloud"
	"eucad/store/module/ssm"
)

const minInterval = 30 * time.Minute // between scheduled runs, as on AWS

// nextRun returns an association's first scheduled time after another, or the zero time.
func nextRun(a *ssm.Association, after time.Time) (time.Time, error) {
	text := textfile.Trim(a.Schedule)
	if at, err := time.Parse("at(2006-01-02T15:04:05)", text); err == nil && at.After(after) {
		return at, nil
	} else if err == nil || text == "" {
		return time.Time{}, nil
	}
	// Unlike EventBridge, State Manager allows a field of seconds, and "1 days".
	if rest, ok := strings.CutPrefix(text, "cron(0 "); ok && len(strings.Fields(rest)) == 6 {
		text = "cron(" + rest
	} else if strings.HasPrefix(text, "rate(1 ") {
		text = strings.Replace(text, "s)", ")", 1)
	}
	start := a.Updated
	if start.After(after) { // the clock was set back
		start = after
	}
	schedule, err := cron.ParseAWS(text, start)
	if err != nil {
		return time.Time{}, cloud.Faultf("InvalidSchedule", "The schedule is invalid: %v.", err)
	}
	next := schedule.Next(after.AddDate(0, 0, -int(a.OffsetDays)))
	if next.IsZero() {
		return next, nil
	}
	return next.AddDate(0, 0, int(a.OffsetDays)), nil
}

func planNext(a *ssm.Association, now time.Time) (err error) {
	a.Planned, a.Follows = now, false
	a.Due, err = nextRun(a, now)
	return err
}

func checkSchedule(a *ssm.Association) error {
	if (a.OnlyOnSchedule || a.OffsetDays > 0) && (a.Schedule == "" || strings.Contains(a.Schedule, "rate(")) {
		return cloud.Faultf("InvalidSchedule", "ApplyOnlyAtCronInterval and ScheduleOffset need a cron expression.")
	}
	last, err := nextRun(a, a.Updated)
	for n := 0; n < 3 && !last.IsZero(); n++ {
		next, _ := nextRun(a, last)
		if !next.IsZero() && next.Sub(last) < minInterval {
			return cloud.Faultf("InvalidSchedule", "An association can run at most every 30 minutes.")
		}
		last = next
	}
	return err
}

func (s *Server) associationController() service.Controller {
	return service.Controller{Name: "associations", On: []store.Kind{ssm.Associations.Kind}, Due: ssm.AssociationsDue,
		Recurs: recurrence, Suspended: service.Drop, InDoubt: service.Wait,
		Step: func(ctx context.Context, item store.Due) error {
			ctx = query.WithAccount(ctx, "ssm", item.Account)
			return s.DB.Write(ctx, func(tx store.Tx) error { return s.runScheduled(ctx, tx, item.ID) })
		}}
}

func recurrence(ctx context.Context, rx store.Rx, item store.Due, after time.Time) (time.Time, error) {
	a, _, err := ssm.Associations.Find(ctx, rx, item.ID)
	if err != nil || !a.Due.After(a.Restored) { // its step only plans the next run
		return a.Due, err
	}
	return nextRun(&a, after)
}

// runScheduled starts an association's run if that is due. Several missed ones make one run.
func (s *Server) runScheduled(ctx context.Context, tx store.Tx, rowID string) error {
	a, _, err := ssm.Associations.Find(ctx, tx, rowID)
	if err != nil || a.Due.IsZero() || a.Due.After(tx.Now()) && !a.Planned.After(tx.Now()) {
		return err
	}
	due, run := a.Due.After(a.Restored) && (a.Follows || !a.Due.After(tx.Now())), s.runAssociation
	if a.Follows {
		run = s.runEverywhere
	}
	if err := planNext(&a, tx.Now()); err != nil {
		return err
	}
	if !due {
		return ssm.Associations.Put(ctx, tx, a)
	}
	return noteRefusal(ctx, tx, &a, run(ctx, tx, &a))
}
