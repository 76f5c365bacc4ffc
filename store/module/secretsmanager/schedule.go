package secretsmanager

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"eucad/store/base/cron"
)

// AWS's limits on the time between two rotations.
const minInterval, maxInterval = 4 * time.Hour, 1000 * day

// Rules say when a secret is rotated. The zero value has no schedule.
// https://docs.aws.amazon.com/secretsmanager/latest/userguide/rotate-secrets_schedule.html
type Rules struct {
	Days       int64  `json:",omitempty"`
	Expression string `json:",omitempty"` // rate() or cron()
	Duration   string `json:",omitempty"` // of a window: "3h"
}

func (r Rules) isCron() bool { return strings.HasPrefix(r.Expression, "cron(") }

// Next returns the start of the window that follows a rotation, or the zero time.
func (r Rules) Next(rotated time.Time) time.Time {
	next, _ := r.next(rotated) // Check has passed
	return next
}

func (r Rules) next(after time.Time) (time.Time, error) {
	start, expression := after.Truncate(day), strings.Replace(r.Expression, "(1 days)", "(1 day)", 1)
	switch {
	case r.Days > 0:
		return start.Add(time.Duration(r.Days) * day), nil
	case expression == "":
		return time.Time{}, nil
	case strings.Contains(expression, "hour"):
		start = after.Truncate(time.Hour)
	}
	schedule, err := cron.ParseAWS(expression, start)
	if err != nil {
		return time.Time{}, err
	}
	return schedule.Next(after), nil
}

// WindowEnd returns when the window that starts at a time ends.
func (r Rules) WindowEnd(start time.Time) time.Time {
	hours, _ := strconv.Atoi(strings.TrimSuffix(r.Duration, "h")) // the model has a pattern
	if hours == 0 && !r.isHourly(start) {
		return start.Truncate(day).Add(day)
	}
	return start.Add(time.Duration(cmp.Or(hours, 1)) * time.Hour)
}

func (r Rules) isHourly(start time.Time) bool {
	return strings.Contains(r.Expression, "hour") || r.Next(start).Sub(start) < day ||
		r.isCron() && r.Next(start.Truncate(day).Add(-time.Second)).Before(start)
}

// Check returns what is wrong with r, for its author.
func (r Rules) Check(now time.Time) error {
	start, err := r.next(now)
	switch {
	case r.Days > 0 && r.Expression != "":
		return errors.New("set either AutomaticallyAfterDays or ScheduleExpression, but not both")
	case err != nil, r == Rules{}:
		return err
	case start.IsZero():
		return errors.New("they have no future rotation")
	case r.Duration != "" && strings.Trim(r.Duration, "0") == "h":
		return errors.New("a window must last at least one hour")
	case strings.Contains(r.Expression, "minute"), start.Minute() != 0:
		return errors.New("windows must start on the hour")
	case r.isCron() && !strings.HasSuffix(r.Expression, " *)"):
		return errors.New("the year must be *")
	}
	const windows = 32 // more than a week of the most frequent, and so all hours of a day
	for range windows {
		next, end := r.Next(start), r.WindowEnd(start)
		switch {
		case next.IsZero():
			return nil
		case next.Sub(start) < minInterval, !r.isCron() && next.Sub(start) > maxInterval:
			return fmt.Errorf("rotations must be from %d hours to %d days apart", minInterval/time.Hour, maxInterval/day)
		case end.After(next), !r.isHourly(start) && end.After(start.Truncate(day).Add(day)):
			return errors.New("a window must not extend into the next window or the next UTC day")
		}
		start = next
	}
	return nil
}
