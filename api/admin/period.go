package admin

import (
	"cmp"
	"net/http"
	"strings"
	"time"

	"eucad/store/base/clock"
	"eucad/store/cloud"
)

// period reads the parameters from and to. A missing one leaves that end of the period open.
func period(r *http.Request) (from, to time.Time, err error) {
	now := time.Now()
	if from, err = parseTime(cmp.Or(r.FormValue("from"), "1970-01"), now); err != nil {
		return from, to, err
	}
	if to, err = parseTime(cmp.Or(r.FormValue("to"), "9999-01"), now); err == nil && !from.Before(to) {
		err = cloud.Faultf("InvalidParameterValue", "--from (%s) must be earlier than --to (%s).",
			from.Format(time.DateTime), to.Format(time.DateTime))
	}
	return from, to, err
}

// parseTime reads an age, or a date that starts with the year. The time zone is UTC unless the text has an offset.
func parseTime(text string, now time.Time) (time.Time, error) {
	s := strings.TrimSpace(text)
	switch today := now.UTC().Truncate(24 * time.Hour); s {
	case "now":
		return now, nil
	case "today":
		return today, nil
	case "yesterday":
		return today.AddDate(0, 0, -1), nil
	}
	if age, err := clock.ParseDuration(s); err == nil {
		return now.Add(-age.Abs()), nil // reports cover only the past, so -2h equals 2h
	}
	for _, layout := range []string{"2006-01", time.DateOnly, "2006-01-02 15:04", time.DateTime, "2006-01-02T15:04",
		"2006-01-02T15:04:05", time.RFC3339} {
		if t, err := time.Parse(layout, s); err == nil {
			return t.UTC(), nil
		}
	}
	return time.Time{}, cloud.Faultf("InvalidParameterValue",
		`Invalid time %q. Use year-month-day in UTC, such as 2026-12-24 or "2026-12-24 18:00", or an age such as 2h or 7d.`,
		text)
}
