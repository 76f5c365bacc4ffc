package clock

import (
	"errors"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// ParseDuration is time.ParseDuration with days, weeks and spelled-out units: 2h, 1d12h or "3 days".
func ParseDuration(s string) (time.Duration, error) {
	s = regexp.MustCompile(`[0-9.]+ *[A-Za-z]+ *`).ReplaceAllStringFunc(strings.TrimSpace(s), func(part string) string {
		rest := strings.TrimLeft(part, "0123456789.")
		number, unit := strings.TrimSuffix(part, rest), strings.TrimSpace(rest)
		n, err := strconv.ParseFloat(number, 64)
		if err != nil || unit == "M" { // which may mean months
			return part
		}
		switch unit = strings.ToLower(unit); unit {
		case "w", "week", "weeks":
			return strconv.FormatFloat(7*24*n, 'f', -1, 64) + "h"
		case "d", "day", "days":
			return strconv.FormatFloat(24*n, 'f', -1, 64) + "h"
		case "hour", "hours", "min", "mins", "minute", "minutes", "sec", "secs", "second", "seconds":
			unit = unit[:1]
		}
		return number + unit
	})
	d, err := time.ParseDuration(s)
	if err != nil {
		return 0, errors.New("write a duration such as 90s, 15m, 36h or 7d")
	}
	return d, nil
}
