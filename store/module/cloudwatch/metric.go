package cloudwatch

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"eucad/store/module/series"
)

// A Metric is the condition of a metric alarm.
type Metric struct {
	Queries []series.Query
	Math    bool `json:",omitempty"` // it was given as a list of queries, rather than as one metric

	Periods    int
	Datapoints int `json:",omitempty"` // that must breach; 0 for all
	Comparison string
	Threshold  float64
	Missing    string `json:",omitempty"` // TreatMissingData
	LowSamples string `json:",omitempty"` // EvaluateLowSampleCountPercentile
}

// The comparisons.
const (
	Above   = "GreaterThanThreshold"
	AtLeast = "GreaterThanOrEqualToThreshold"
	Below   = "LessThanThreshold"
	AtMost  = "LessThanOrEqualToThreshold"
)

var comparisonWords = map[string]string{
	Above: "greater than", AtLeast: "greater than or equal to", Below: "less than", AtMost: "less than or equal to",
}

// AWS's limits for one alarm.
const (
	maxMetrics     = 10
	maxExpressions = 10
	day            = 24 * time.Hour
)

// maxTerms is not AWS's. All alarms stay in memory, where a term takes a hundred times as much as in its text.
const maxTerms = 500

// InstanceID returns the instance that EC2 actions apply to, or "". m may be nil.
func (m *Metric) InstanceID() string {
	if m != nil && !m.Math {
		for _, d := range m.Queries[0].Dimensions {
			if d.Name == "InstanceId" {
				return d.Value
			}
		}
	}
	return ""
}

// A Condition is a Metric that is ready to be evaluated.
type Condition struct {
	*Metric
	Plan   *series.Plan
	Period time.Duration

	Suspensions series.Gaps // the alarm's

	minSamples float64 // of a percentile's data point
}

// Compile validates m.
func (m *Metric) Compile() (*Condition, error) {
	switch {
	case comparisonWords[m.Comparison] == "":
		return nil, Invalid("The comparison %s is for anomaly detection, which eucad does not support.", m.Comparison)
	case math.IsNaN(m.Threshold) || math.IsInf(m.Threshold, 0):
		return nil, Invalid("The threshold must be a finite number.")
	case m.Datapoints > m.Periods:
		return nil, Invalid("DatapointsToAlarm must be less than or equal to EvaluationPeriods")
	case !slices.Contains([]string{"", "missing", "ignore", "breaching", "notBreaching"}, m.Missing):
		return nil, Invalid("TreatMissingData must be breaching, notBreaching, ignore or missing.")
	case !slices.Contains([]string{"", "evaluate", "ignore"}, m.LowSamples):
		return nil, Invalid("EvaluateLowSampleCountPercentile must be evaluate or ignore.")
	}
	period, err := m.period()
	if err != nil {
		return nil, err
	}
	c := &Condition{Metric: m, Period: period}
	if m.LowSamples == "ignore" {
		if c.minSamples, err = m.significantSamples(); err != nil {
			return nil, err
		}
	}
	switch c.Plan, err = series.Compile(m.Queries); {
	case err != nil:
		return nil, err
	case c.Plan.Searches():
		return nil, Invalid("SEARCH is not supported on Metric Alarms.")
	case c.Plan.Terms() > maxTerms:
		return nil, Invalid("The expressions of an alarm can have at most %d terms in all.", maxTerms)
	case !c.Plan.Single():
		return nil, Invalid("Exactly one element of the metrics list should return data, as a single time series.")
	}
	return c, nil
}

// period returns the one period of all queries.
func (m *Metric) period() (time.Duration, error) {
	seconds, metrics := 0, 0
	for _, q := range m.Queries {
		if q.Expression == "" {
			metrics++
		}
		if seconds != 0 && q.Period != 0 && q.Period != seconds {
			return 0, Invalid("All metrics in the alarm should have the same period.")
		}
		seconds = max(seconds, q.Period)
	}
	switch span := float64(seconds) * float64(m.Periods); {
	case metrics == 0 || metrics > maxMetrics || len(m.Queries)-metrics > maxExpressions:
		return 0, Invalid("An alarm needs 1 to %d metrics, and can have %d expressions.", maxMetrics, maxExpressions)
	case seconds == 0 || seconds%60 != 0 && !slices.Contains([]int{10, 20, 30}, seconds):
		return 0, Invalid("Period must be 10, 20, 30 or a multiple of 60")
	case seconds < 60 && slices.ContainsFunc(m.Queries, isBuiltIn):
		return 0, Invalid(`Only a period of 60 seconds or more is supported for metrics in the "AWS/" namespaces.`)
	case span > 7*day.Seconds() || seconds < 3600 && span > day.Seconds() || seconds < 60 && span > 3600:
		return 0, Invalid("EvaluationPeriods * Period must be at most 604800. The limit is 86400 for a period below " +
			"an hour, and 3600 for one below a minute.")
	}
	return time.Duration(seconds) * time.Second, nil
}

func isBuiltIn(q series.Query) bool { return strings.HasPrefix(q.Namespace, "AWS/") }

// significantSamples returns how many samples put ten on either side of the alarm's percentile.
func (m *Metric) significantSamples() (float64, error) {
	for _, q := range m.Queries {
		p, err := strconv.ParseFloat(strings.TrimLeft(q.Stat, "pP"), 64)
		if !q.Hidden && err == nil && p > 0 && p < 100 {
			return math.Round(1000 / min(p, 100-p)), nil
		}
	}
	return 0, Invalid("EvaluateLowSampleCountPercentile applies only to percentiles between p0 and p100.")
}

// Interval returns the time between evaluations.
func (c *Condition) Interval() time.Duration {
	switch {
	case c.Period < time.Minute:
		return 10 * time.Second
	case c.Period*time.Duration(c.Periods) > day:
		return time.Hour
	}
	return time.Minute
}
