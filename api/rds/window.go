package rds

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"eucad/store/cloud"
	"eucad/store/module/rds"
)

const minWindow = 30 * time.Minute

var weekdays = []string{"mon", "tue", "wed", "thu", "fri", "sat", "sun"}

// parseWindow reads "hh:mm-hh:mm" for rds.Day, or "ddd:hh:mm-ddd:hh:mm" for rds.Week. Without text, w stays.
func parseWindow(w *rds.Window, text *string, period time.Duration) error {
	if text == nil {
		return nil
	}
	from, to, _ := strings.Cut(strings.ToLower(*text), "-")
	start, ok1 := parseOffset(from, period)
	end, ok2 := parseOffset(to, period)
	length := (end - start + period) % period
	switch {
	case !ok1 || !ok2:
		return invalid("Invalid window time %s. Use the format hh24:mi-hh24:mi for backups, and "+
			"ddd:hh24:mi-ddd:hh24:mi for maintenance, in UTC.", cloud.Clip(*text))
	case length < minWindow || length > rds.Day-minWindow:
		return invalid("The window %s must be at least 30 minutes, and less than 24 hours.", *text)
	}
	*w = rds.Window{Start: start, Length: length}
	return nil
}

func parseOffset(text string, period time.Duration) (time.Duration, bool) {
	day := 0
	if period == rds.Week {
		name, rest, _ := strings.Cut(text, ":")
		day, text = slices.Index(weekdays, name), rest
	}
	t, err := time.Parse("15:04", text)
	return time.Duration((day*24+t.Hour())*60+t.Minute()) * time.Minute, err == nil && day >= 0
}

func formatWindow(w rds.Window, period time.Duration) string {
	format := func(offset time.Duration) string {
		text := time.Time{}.Add(offset).Format("15:04")
		if period == rds.Week {
			return weekdays[offset%period/rds.Day] + ":" + text
		}
		return text
	}
	return format(w.Start) + "-" + format(w.Start+w.Length)
}

// setWindows applies a request, and chooses the windows that a new database lacks. They spread the load over the night.
func setWindows(d *rds.Database, r *request) error {
	backup, maintenance := &d.BackupWindow, &d.Maintenance
	err := cmp.Or(parseWindow(backup, r.PreferredBackupWindow, rds.Day),
		parseWindow(maintenance, r.PreferredMaintenanceWindow, rds.Week))
	switch {
	case err != nil:
		return err
	case backup.Length == 0 && maintenance.Length == 0:
		*backup = rds.Window{Start: (3*time.Hour + rand.N(7*time.Hour)).Truncate(time.Minute), Length: minWindow}
	case backup.Length == 0:
		*backup = rds.Window{Start: (maintenance.Start + rds.Day - minWindow) % rds.Day, Length: minWindow}
	}
	if maintenance.Length == 0 {
		start := rand.N(rds.Week).Truncate(rds.Day) + backup.Start + backup.Length
		*maintenance = rds.Window{Start: start % rds.Week, Length: minWindow}
	}
	if after := (maintenance.Start - backup.Start + rds.Day) % rds.Day; after < backup.Length ||
		after+maintenance.Length > rds.Day {
		return invalid("The backup window and maintenance window must not overlap. They are %s and %s.",
			formatWindow(*backup, rds.Day), formatWindow(*maintenance, rds.Week))
	}
	return nil
}
