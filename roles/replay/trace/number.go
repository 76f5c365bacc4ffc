package trace

import (
	"math"
	"strconv"
	"strings"
	"time"
)

// numbers is what a file has shown of how it writes numbers. "1,024" and "1.024" are either 1024 or a little over 1,
// depending on the locale of the spreadsheet that saved them. They are read as fractions, and checkMarks refuses the
// file at its end unless that was right.
type numbers struct {
	usualMark byte // the decimal mark that the field separator implies, or 0

	proved   [2]bool  // by marks: whether a number had it where it cannot separate thousands
	doubtful [2]error // about the first number that could be read both ways

	exponentLine int // of the first number such as 1.2E+07

	// err is the first bad value. Parsers read all fields of a line, and then check it once.
	err error
}

const marks = ".,"

func (t *text) fail(format string, args ...any) {
	if t.err == nil {
		t.err = t.Errorf(format, args...)
	}
}

// mayBeThousands reports whether s is like 12,345 or 12.345.
func mayBeThousands(s string) bool {
	s = strings.TrimLeft(s, "+-")
	n := strings.IndexAny(s, marks)
	return n >= 1 && n <= 3 && s[0] != '0' && len(s) == n+4 && !strings.ContainsAny(s, "eE")
}

// number parses the value s of a column. It returns 0 after a failure.
func (t *text) number(column, s string, lowest, highest float64) float64 {
	plain := s
	if n := strings.IndexAny(s, marks); n >= 0 {
		switch mark := strings.IndexByte(marks, s[n]); {
		case !mayBeThousands(s):
			t.proved[mark] = true
		case t.doubtful[mark] == nil:
			t.doubtful[mark] = t.Errorf("%s is %q, which may have a thousands separator; %s", column, s, plainNumbers)
		}
		plain = strings.Replace(s, ",", ".", 1)
	}
	if t.exponentLine == 0 && strings.Contains(s, "E+") {
		t.exponentLine = t.Line
	}
	v, err := strconv.ParseFloat(plain, 64)
	switch {
	case s == "":
		t.fail("%s is empty", column)
	case err != nil && strings.Trim(s, "0123456789.,' \u00a0\u202f") == "":
		t.fail("%s is %.40q; %s", column, s, plainNumbers)
	case err != nil || strings.Trim(plain, "0123456789.eE+-") != "" || strings.Contains(s, "_"):
		t.fail("%s is %.40q, which is not a number", column, s)
	case v < lowest || v > highest:
		t.fail("%s is %.40s; it must be from %.0f to %.0f", column, s, lowest, highest)
	default:
		return v
	}
	return 0
}

const plainNumbers = "save numbers without thousands separators"

// whole parses a whole number.
func (t *text) whole(column, s string, lowest, highest int) int {
	if mayBeThousands(s) {
		t.fail("%s is %q; it must be a whole number; %s", column, s, plainNumbers)
	}
	v := t.number(column, s, float64(lowest), float64(highest))
	if v != math.Trunc(v) {
		t.fail("%s is %.40s; it must be a whole number", column, s)
	}
	return int(v)
}

// time parses a point in time, in seconds.
func (t *text) time(column, s string) time.Duration {
	return duration(t.number(column, s, -maxSeconds, maxSeconds))
}

// until returns the lifetime of a VM whose end is s. Without an end it is Forever.
func (t *text) until(arrival time.Duration, column, s string) time.Duration {
	if s == "" {
		return Forever
	}
	end := t.time(column, s)
	if end < arrival {
		t.fail("%s is %.40s, before the VM's start at %s", column, s, seconds(arrival))
	}
	return min(end-arrival, duration(maxSeconds))
}

// duration rounds to microseconds, which a float64 holds exactly up to maxSeconds.
func duration(seconds float64) time.Duration {
	return time.Duration(math.Round(seconds*1e6)) * time.Microsecond
}

func seconds(d time.Duration) string {
	return strconv.FormatFloat(float64(d.Microseconds())/1e6, 'f', -1, 64)
}

// checkMarks fails if a number may have been misread.
func (n *numbers) checkMarks() error {
	for mark, doubt := range n.doubtful {
		if doubt != nil && (n.proved[1-mark] || !n.proved[mark] && marks[mark] != n.usualMark) {
			return doubt
		}
	}
	return nil
}
