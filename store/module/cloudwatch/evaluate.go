package cloudwatch

import (
	"cmp"
	"math"
	"slices"
	"time"

	"eucad/store/module/series"
)

// lookBack is how many older periods can stand in for missing ones. AWS's examples have two.
const lookBack = 2

// Start returns the beginning of the evaluation range that ends at end.
func (c *Condition) Start(end time.Time) time.Time {
	return end.Add(-c.Period * time.Duration(c.Periods+lookBack))
}

// A mark classifies one period.
type mark byte

const (
	missing mark = iota
	good
	breaching
	unknown // it could be any of the others
)

// A Verdict is the result of an evaluation.
type Verdict struct {
	State  State          // "" if the alarm keeps its state
	Unsure bool           // State is "" because it depends on data that eucad lacks
	Points []series.Point // those that counted, oldest first
	End    time.Time
}

// Evaluate decides on the data from Start(end) to end. It changes the state only if the periods that fall in a
// monitoring gap could not have led to another result, whatever they held.
func (c *Condition) Evaluate(data series.Result, end time.Time) Verdict {
	start, v := c.Start(end), Verdict{End: end}
	marks := make([]mark, c.Periods+lookBack)
	gaps := slices.Concat(data.Unknown, c.Suspensions)
	for i := range marks {
		if from := start.Add(c.Period * time.Duration(i)); gaps.Overlap(from, from.Add(c.Period)) {
			marks[i] = unknown
		}
	}
	for _, p := range data.Points {
		if p.Time.Before(start) || !p.Time.Before(end) || math.IsNaN(p.Value) || math.IsInf(p.Value, 0) {
			continue
		}
		m := &marks[p.Time.Sub(start)/c.Period]
		if *m = c.classify(p, *m == unknown); *m != unknown {
			v.Points = append(v.Points, p)
		}
	}
	v.Points = v.Points[max(0, len(v.Points)-c.Periods):]
	v.State = c.decide(marks, missing)
	if slices.Contains(marks, unknown) && (c.decide(marks, good) != v.State || c.decide(marks, breaching) != v.State) {
		v.State, v.Unsure = "", true
	}
	return v
}

func (c *Condition) classify(p series.Point, incomplete bool) mark {
	switch {
	case p.Count < c.minSamples:
		return unknown
	case incomplete && (c.Math || c.breaches(p.Value) != c.breaches(math.Inf(1))):
		return unknown // lost samples can only have lowered a sum, so one that has passed the threshold still counts
	case c.breaches(p.Value):
		return breaching
	}
	return good
}

func (m *Metric) breaches(value float64) bool {
	switch m.Comparison {
	case Above:
		return value > m.Threshold
	case AtLeast:
		return value >= m.Threshold
	case Below:
		return value < m.Threshold
	}
	return value <= m.Threshold
}

// decide follows "How alarm state is evaluated when data is missing" in CloudWatch's user guide.
func (m *Metric) decide(marks []mark, assumed mark) State {
	needed := cmp.Or(m.Datapoints, m.Periods)
	var present, breaches, oldestBreach int
	for age := 1; age <= len(marks) && present < m.Periods; age++ {
		k := marks[len(marks)-age]
		if k == unknown {
			k = assumed
		}
		if k != missing {
			present++
		}
		if k == breaching {
			breaches, oldestBreach = breaches+1, age
		}
	}
	switch {
	case breaches >= needed, m.Missing == "breaching" && breaches+m.Periods-present >= needed:
		return InAlarm
	case present > breaches, m.Missing == "notBreaching":
		return OK
	case m.Missing == "ignore":
		return ""
	case present == 0:
		return InsufficientData
	case oldestBreach >= needed:
		return InAlarm
	}
	return "" // too early: the next data point may be good
}

// Reading returns what scaling policies need of a verdict.
func (c *Condition) Reading(v Verdict) Reading {
	r := Reading{Values: make([]float64, len(v.Points)), Threshold: c.Threshold, Time: v.End}
	for i, p := range v.Points {
		r.Values[i], r.Time = p.Value, p.Time
	}
	return r
}
