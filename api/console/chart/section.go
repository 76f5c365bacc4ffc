package chart

import (
	"time"

	"eucad/api/cloudwatch/wire"
	"eucad/api/console/page"
	"eucad/api/console/ui"
)

// A Spec describes one chart on a resource's page.
type Spec struct {
	title, unit string
	lines       []Line
}

// New returns a Spec; see ui.Chart for the unit.
func New(title, unit string, lines ...Line) Spec { return Spec{title, unit, lines} }

// A Line is a statistic of a metric. One without data is left out.
type Line struct {
	label, stat string
	metric      *wire.Metric
	per         time.Duration
	unit        float64
}

// Per returns l as a rate, which does not depend on the window's period.
func (l Line) Per(d time.Duration) Line {
	l.per = d
	return l
}

// In returns l in a larger unit, such as 1 << 20 for a metric in bytes.
func (l Line) In(unit float64) Line {
	l.unit = unit
	return l
}

// A Source is a namespace, followed by pairs of a dimension's name and value.
type Source []string

// Line returns a statistic of one of the source's metrics.
func (s Source) Line(label, name, stat string) Line {
	return Line{label: label, stat: stat, metric: Metric(s[0], name, s[1:]...)}
}

// Rate returns the sum of a metric per second.
func (s Source) Rate(label, name string) Line { return s.Line(label, name, "Sum").Per(time.Second) }

// Section draws charts with one call of fetch.
func Section(r *page.Request, fetch Fetcher, specs ...Spec) ui.Section {
	w := WindowOf(r, 0)
	w.To = w.To.Add(-w.Period) // a rate would be too low in the current period
	var queries []wire.MetricDataQuery
	for _, s := range specs {
		for _, l := range s.lines {
			queries = append(queries, w.Query(len(queries), l.metric, l.stat))
		}
	}
	results, err := fetch(w, queries...)
	if err != nil {
		return ui.Box(w.Label, ui.Failed(err))
	}
	byID := map[string]wire.MetricDataResult{}
	for _, result := range results {
		byID[*result.Id] = result
	}
	var charts ui.Columns
	for _, s := range specs {
		var lines []wire.MetricDataResult
		for _, l := range s.lines {
			result := byID[*queries[0].Id]
			queries, result.Label = queries[1:], &l.label
			for i := 0; l.per != 0 && i < len(result.Values); i++ {
				result.Values[i] /= float64(w.Period / l.per)
			}
			for i := 0; l.unit != 0 && i < len(result.Values); i++ {
				result.Values[i] /= l.unit
			}
			if len(result.Values) > 0 {
				lines = append(lines, result)
			}
		}
		c := w.Draw(s.title, lines)
		c.Unit, c.Empty = s.unit, "No data in this time. Measurements arrive at the end of each minute."
		charts = append(charts, c)
	}
	return w.Box(r, charts)
}
