package dlm

import (
	"cmp"
	"slices"
	"time"

	"eucad/api/dlm/wire"
	"eucad/api/query"
	"eucad/store/base/cron"
)

const timeOfDay = "15:04"

func checkCreateRule(r *wire.CreateRule, now time.Time) error {
	switch {
	case r.Location != nil && *r.Location != "CLOUD":
		return invalid("A Location other than CLOUD is not supported by this cloud.")
	case r.CronExpression == nil && !slices.Contains([]int64{1, 2, 3, 4, 6, 8, 12, 24}, query.Val(r.Interval)):
		return invalid("CreateRule needs a CronExpression, or an Interval of 1, 2, 3, 4, 6, 8, 12 or 24 hours.")
	case r.CronExpression == nil:
		return nil
	case r.Interval != nil || len(r.Times) > 0:
		return invalid("CronExpression cannot be combined with Interval or Times.")
	}
	schedule, err := cron.ParseAWS(*r.CronExpression, now)
	if err != nil {
		return invalid("CronExpression is not valid: %v.", err)
	}
	// Every hour that matches has the same minutes, so the first one shows whether there are several.
	first := schedule.Next(now.Truncate(time.Hour).Add(-time.Second))
	if gap := schedule.Next(first).Sub(first); gap < time.Hour || gap > 53*7*24*time.Hour {
		return invalid("CronExpression must repeat at intervals between 1 hour and 1 year.")
	}
	return nil
}

// firstRun fills in the defaults of a valid rule, which replaces old unless that is nil, and returns its first time.
// A new interval without a start time starts now.
func firstRun(r, old *wire.CreateRule, now time.Time) time.Time {
	if r.Location = new("CLOUD"); r.CronExpression != nil {
		r.Times = nil
		return nextRun(r, now)
	}
	r.IntervalUnit = cmp.Or(r.IntervalUnit, new("HOURS"))
	if len(r.Times) == 0 && old != nil && query.Val(old.Interval) == *r.Interval {
		r.Times = old.Times
	}
	if len(r.Times) == 0 {
		r.Times = []string{now.UTC().Format(timeOfDay)}
		return now
	}
	return nextRun(r, now)
}

// nextRun returns a valid rule's first time after now, or the zero time if it has none.
func nextRun(r *wire.CreateRule, now time.Time) time.Time {
	if r.CronExpression != nil {
		schedule, err := cron.ParseAWS(*r.CronExpression, now)
		if err != nil {
			return time.Time{}
		}
		return schedule.Next(now)
	}
	start, _ := time.Parse(timeOfDay, r.Times[0])
	offset := time.Duration(60*start.Hour()+start.Minute()) * time.Minute
	interval := time.Duration(*r.Interval) * time.Hour // it divides a day
	return now.Add(-offset).Truncate(interval).Add(offset + interval)
}

// reschedule drops the runs that were planned.
func (p *policy) reschedule(now time.Time) {
	for _, s := range p.details.Schedules {
		p.Next[*s.Name] = nextRun(s.CreateRule, now)
	}
}

// retentionUnits have their length, and AWS's limit of 100 years.
var retentionUnits = map[string]struct{ months, days, limit int }{
	"DAYS": {0, 1, 36500}, "WEEKS": {0, 7, 5200}, "MONTHS": {1, 0, 1200}, "YEARS": {12, 0, 100},
}

func byCount(r *wire.RetainRule) bool { return query.Val(r.Count) > 0 }

func checkRetainRule(r *wire.RetainRule) error {
	n := int(query.Val(r.Interval))
	if byCount(r) == (n > 0) || n > retentionUnits[query.Val(r.IntervalUnit)].limit {
		return invalid("RetainRule needs either a Count of 1 to 1000, or an Interval and IntervalUnit of 1 day to 100 years.")
	}
	return nil
}

// expiry returns when a backup that is made now expires, or the zero time if it is retained by count.
func expiry(r *wire.RetainRule, now time.Time) time.Time {
	if byCount(r) {
		return time.Time{}
	}
	n, unit := int(*r.Interval), retentionUnits[*r.IntervalUnit]
	return now.AddDate(0, n*unit.months, n*unit.days)
}
