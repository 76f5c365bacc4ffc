package lend

import (
	"errors"
	"fmt"
	"strings"
	"time"
)

const (
	dayMinutes  = 24 * 60
	weekMinutes = 7 * dayMinutes
)

// Windows are the minutes of the week, as a wall clock shows them, in which a workstation is lent.
type Windows struct {
	open [weekMinutes]bool // from Sunday 00:00
}

// ParseWindows parses a list such as "Mon-Fri 19:00-07:00; Sat,Sun". A window has days, a time range, or both. A
// range that ends before it starts ends on the next day. A slash may replace the space, for files of hosts.
func ParseWindows(text string) (*Windows, error) {
	w := &Windows{}
	for part := range strings.SplitSeq(text, ";") {
		if err := w.add(part); err != nil {
			return nil, fmt.Errorf("window %q: %w", strings.TrimSpace(part), err)
		}
	}
	return w, nil
}

func (w *Windows) add(window string) (err error) {
	fields := strings.Fields(strings.ReplaceAll(window, "/", " "))
	days, times := "Sun-Sat", "00:00-24:00"
	switch {
	case len(fields) == 2 && !strings.HasSuffix(fields[0], ","):
		days, times = fields[0], fields[1]
	case len(fields) != 1:
		return errors.New(`write days, a time range or both, and separate windows with semicolons: ` +
			`"Mon-Fri 19:00-07:00; Sat,Sun"`)
	case fields[0][0] >= '0' && fields[0][0] <= '9':
		times = fields[0]
	default:
		days = fields[0]
	}
	start, length, err := parseTimes(times)
	if err != nil {
		return err
	}
	for span := range strings.SplitSeq(days, ",") {
		first, last, err := parseDays(span)
		if err != nil {
			return err
		}
		for day := first; day <= last; day++ {
			for minute := range length {
				w.open[(day*dayMinutes+start+minute)%weekMinutes] = true
			}
		}
	}
	return nil
}

// parseDays parses "Mon" or "Fri-Mon". For a range that wraps around, last is in the next week.
func parseDays(span string) (first, last int, err error) {
	from, to, isRange := strings.Cut(span, "-")
	if first, err = parseDay(from); err != nil || !isRange {
		return first, first, err
	}
	last, err = parseDay(to)
	return first, first + (last-first+7)%7, err
}

func parseDay(name string) (int, error) {
	for day := range time.Saturday + 1 {
		if full := day.String(); strings.EqualFold(name, full) || strings.EqualFold(name, full[:3]) {
			return int(day), nil
		}
	}
	return 0, fmt.Errorf("%q is not one of Mon, Tue, Wed, Thu, Fri, Sat and Sun", name)
}

// parseTimes parses "19:00-07:00" into minutes.
func parseTimes(span string) (start, length int, err error) {
	from, to, _ := strings.Cut(span, "-")
	start, startOK := parseTime(from)
	end, endOK := parseTime(to)
	switch {
	case !startOK || !endOK || start == dayMinutes:
		return 0, 0, fmt.Errorf("%q is not a time range such as 19:00-07:00", span)
	case start == end:
		return 0, 0, fmt.Errorf("%q starts and ends at the same time; write 00:00-24:00 for a whole day", span)
	case end < start:
		end += dayMinutes
	}
	return start, end - start, nil
}

func parseTime(text string) (minute int, ok bool) {
	if text == "24:00" {
		return dayMinutes, true
	}
	t, err := time.Parse("15:04", text)
	return t.Hour()*60 + t.Minute(), err == nil
}

// Contains reports whether t, read in its own time zone, is in a window.
func (w *Windows) Contains(t time.Time) bool {
	hour, minute, _ := t.Clock()
	return w.open[int(t.Weekday())*dayMinutes+hour*60+minute]
}

// NextChange returns when Contains next changes after t, or zero if it never does. It steps through real time, so
// that hours which daylight saving time skips or repeats need no special case.
func (w *Windows) NextChange(t time.Time) time.Time {
	now := w.Contains(t)
	t = t.Truncate(time.Minute)
	for range 2*weekMinutes + dayMinutes { // a window in a skipped hour opens a week later
		if t = t.Add(time.Minute); w.Contains(t) != now {
			return t
		}
	}
	return time.Time{}
}
