package cron

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	robfig "github.com/robfig/cron/v3"
)

// A set has one bit for each value of a field.
type set uint64

func (s set) has(n int) bool { return s>>n&1 != 0 }

// parseField parses a list of terms. A range without a step may wrap around, as the hours 20-2 do.
func parseField(field robfig.ParseOption, text string) (all set, _ error) {
	for term := range strings.SplitSeq(text, ",") {
		values, err := parseTerm(field, term)
		if low, high, ok := strings.Cut(term, "-"); err != nil && ok && strings.Count(term, "-") == 1 && low != "*" {
			fromLow, lowErr := parseTerm(field, low+"/1")
			last, highErr := parseTerm(field, high+"-"+high)
			values, err = fromLow|(last<<1-1), cmp.Or(lowErr, highErr)
		}
		if err != nil {
			return 0, invalid(term)
		}
		all |= values
	}
	return all, nil
}

func parseTerm(field robfig.ParseOption, term string) (set, error) {
	// The library panics on "TZ=", and ignores what follows "*-".
	if strings.ContainsAny(term, "=?+") || strings.HasPrefix(term, "*-") {
		return 0, invalid(term)
	}
	parsed, err := robfig.NewParser(field).Parse(term)
	if err != nil {
		return 0, err
	}
	switch s := parsed.(*robfig.SpecSchedule); field {
	case robfig.Minute:
		return set(s.Minute), nil
	case robfig.Hour:
		return set(s.Hour), nil
	case robfig.Dom:
		return set(s.Dom), nil
	default:
		return set(s.Month), nil
	}
}

// parseWeekdays returns a set of time.Weekday. Days are numbered from sunday to 7. The library's own field ends at 6,
// so they are parsed as minutes.
func parseWeekdays(text string, sunday int) (set, error) {
	numbers := strings.ReplaceAll(text, "*", fmt.Sprintf("%d-%d", sunday, sunday+6))
	for n, name := range strings.Fields("SUN MON TUE WED THU FRI SAT") {
		numbers = strings.ReplaceAll(numbers, name, strconv.Itoa(sunday+n))
	}
	for n := range strings.FieldsFuncSeq(numbers, func(r rune) bool { return strings.ContainsRune(",-/", r) }) {
		if _, err := parseNumber(n, sunday, 7); err != nil || len(n) > 1 {
			return 0, invalid(text)
		}
	}
	days, err := parseField(robfig.Minute, numbers)
	if err != nil {
		return 0, invalid(text)
	}
	days = days & 0xff >> sunday
	return days&0x7f | days>>7, nil
}

func parseNumber(text string, low, high int) (int, error) {
	n, err := strconv.ParseUint(text, 10, 31)
	if err != nil || int(n) < low || int(n) > high {
		return 0, fmt.Errorf("%q is not a number from %d to %d", text, low, high)
	}
	return int(n), nil
}

func invalid(text string) error { return fmt.Errorf("%q is not valid in its field", text) }
