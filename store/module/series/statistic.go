package series

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"eucad/store/cloud"
)

// A Statistic reduces Stats to a number.
//
// https://docs.aws.amazon.com/AmazonCloudWatch/latest/monitoring/Statistics-definitions.html
type Statistic struct {
	kind      string  // a plain statistic's name, or P, TM, WM, TC, TS or PR
	low, high float64 // a range that excludes low
	percent   bool    // of the observations; else they are values
}

// ParseStatistic parses a name such as Average, p99, tm90 or TC(0.5:2).
func ParseStatistic(name string) (Statistic, error) {
	switch name {
	case "SampleCount", "Average", "Sum", "Minimum", "Maximum":
		return Statistic{kind: name}, nil
	case "IQM":
		return Statistic{"TM", 25, 75, true}, nil
	}
	st, ok := parseExtended(strings.ToUpper(name))
	if !ok {
		return st, invalid("The statistic '%s' is not valid.", cloud.Clip(name))
	}
	return st, nil
}

func parseExtended(name string) (st Statistic, ok bool) {
	const digits = "0123456789."
	ok = len(name) <= 64
	number := func(text, suffix string, absent float64) float64 {
		if text == "" {
			return absent
		}
		text, found := strings.CutSuffix(text, suffix)
		v, err := strconv.ParseFloat(text, 64)
		ok = ok && found && err == nil && strings.Trim(text, digits) == ""
		return v
	}
	kind, bounds, isRange := strings.Cut(name, "(")
	if !isRange {
		kind = strings.TrimRight(name, digits)
		st = Statistic{kind, 0, number(name[len(kind):], "", math.NaN()), true}
		return st, ok && st.high <= 100 && slices.Contains([]string{"P", "TM", "WM", "TC", "TS"}, kind)
	}
	bounds, closed := strings.CutSuffix(bounds, ")")
	low, high, two := strings.Cut(bounds, ":")
	if strings.Contains(bounds, "%") {
		st = Statistic{kind, number(low, "%", 0), number(high, "%", 100), true}
		ok = ok && st.high <= 100 && kind != "PR"
	} else {
		st = Statistic{kind, number(low, "", math.Inf(-1)), number(high, "", math.Inf(1)), false}
	}
	return st, ok && closed && two && bounds != ":" && st.low < st.high &&
		slices.Contains([]string{"PR", "TM", "WM", "TC", "TS"}, kind)
}

// Extended reports whether the statistic needs a histogram.
func (st Statistic) Extended() bool { return len(st.kind) <= 2 }

// additive reports whether each lost observation lowers the statistic.
func (st Statistic) additive() bool {
	return st.kind == "Sum" || st.kind == "SampleCount" || st.kind == "TC" || st.kind == "TS"
}

// Of returns the statistic of s, and whether s has it.
func (st Statistic) Of(s *Stats) (float64, bool) {
	v := math.NaN()
	switch {
	case st.kind == "SampleCount":
		v = s.Count
	case st.kind == "Sum":
		v = s.Sum
	case st.kind == "Average":
		v = s.Sum / s.Count
	case st.kind == "Minimum":
		v = s.Min
	case st.kind == "Maximum":
		v = s.Max
	case !s.hasPercentiles():
	case st.kind == "P":
		v = s.percentile(st.high)
	default:
		v = st.trimmed(s)
	}
	return v, !math.IsNaN(v) && !math.IsInf(v, 0)
}

// percentile returns the least value that p percent of the observations do not exceed.
func (s *Stats) percentile(p float64) float64 {
	if p == 0 {
		return s.Min
	}
	rank := s.Count * p / 100 * (1 - 1e-12) // so that a rounding error cannot skip a bin
	for _, b := range s.bins {
		if rank -= b.count; rank <= 0 && p < 100 {
			return min(max(b.value(), s.Min), s.Max)
		}
	}
	return s.Max
}

func (st Statistic) trimmed(s *Stats) float64 {
	low, high := st.low, st.high
	if st.percent {
		low, high = s.percentile(low), s.percentile(high)
	}
	var before, count, sum, winsorized float64
	for _, b := range s.histogram() {
		v, inside := min(max(b.value(), s.Min), s.Max), 0.0
		if st.percent {
			inside = max(0, min(before+b.count, s.Count*st.high/100)-max(before, s.Count*st.low/100))
		} else if low < v && v <= high {
			inside = b.count
		}
		before, count, sum = before+b.count, count+inside, sum+inside*v
		winsorized += b.count * min(max(v, low), high)
	}
	switch st.kind {
	case "TC":
		return count
	case "TS":
		return sum
	case "TM":
		return sum / count
	case "WM":
		return winsorized / s.Count
	}
	return 100 * count / s.Count
}
