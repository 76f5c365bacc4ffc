package clock

import (
	"errors"
	"time"

	"github.com/xhit/go-str2duration/v2"
)

// ParseDuration is time.ParseDuration with days and weeks, as in 1d12h or 2w.
func ParseDuration(s string) (time.Duration, error) {
	d, err := str2duration.ParseDuration(s)
	if err != nil {
		return 0, errors.New("write a duration such as 90s, 15m, 36h or 7d")
	}
	return d, nil
}
