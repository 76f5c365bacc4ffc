// Package chart turns CloudWatch's metrics into the console's charts.
package chart

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"time"

	"eucad/api/cloudwatch/wire"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/query"
)

// maxLines is the most that a chart draws. A search can find hundreds.
const maxLines = 50

// A Fetcher evaluates queries.
type Fetcher func(Window, ...wire.MetricDataQuery) ([]wire.MetricDataResult, error)

// API returns the Fetcher that calls GetMetricData as the user. It reads one page, which has the latest points.
func API(r *page.Request) Fetcher {
	return func(w Window, queries ...wire.MetricDataQuery) ([]wire.MetricDataResult, error) {
		out, err := r.Call[wire.GetMetricDataOutput](
			&wire.GetMetricDataInput{StartTime: &w.From, EndTime: &w.To, MetricDataQueries: queries})
		return out.MetricDataResults, err
	}
}

// Metric returns a metric with dimensions that are pairs of name and value.
func Metric(namespace, name string, dimensions ...string) *wire.Metric {
	m := &wire.Metric{Namespace: &namespace, MetricName: &name}
	for i := 0; i+1 < len(dimensions); i += 2 {
		m.Dimensions = append(m.Dimensions, wire.Dimension{Name: &dimensions[i], Value: &dimensions[i+1]})
	}
	return m
}

// Query returns query number n of a call.
func (w Window) Query(n int, m *wire.Metric, stat string) wire.MetricDataQuery {
	return wire.MetricDataQuery{Id: new("console" + strconv.Itoa(n)),
		MetricStat: &wire.MetricStat{Metric: m, Stat: &stat, Period: new(w.Seconds())}}
}

// Draw returns a chart of the whole window, whose lines break where points are missing.
func (w Window) Draw(title string, results []wire.MetricDataResult) ui.Chart {
	c := ui.Chart{Title: title, Empty: "No data in this time."}
	if len(results) > maxLines {
		results, c.Title = results[:maxLines], title+" (the first "+strconv.Itoa(maxLines)+" lines)"
	}
	seen := map[int64]bool{}
	for _, r := range results {
		for _, t := range r.Timestamps {
			seen[t.Unix()] = true
		}
	}
	if len(seen) == 0 {
		return c
	}
	for t := w.From; t.Before(w.To); t = t.Add(w.Period) {
		seen[t.Unix()] = true
	}
	times := slices.Sorted(maps.Keys(seen))
	for _, t := range times {
		c.Times = append(c.Times, time.Unix(t, 0))
	}
	for _, r := range results {
		values := slices.Repeat([]float64{math.NaN()}, len(times))
		for i, t := range r.Timestamps {
			at, _ := slices.BinarySearch(times, t.Unix())
			values[at] = r.Values[i]
		}
		c.Series = append(c.Series, ui.Series{Label: query.Val(r.Label), Values: values})
	}
	return c
}

// AddLevel adds a horizontal line, such as a threshold.
func AddLevel(c *ui.Chart, label string, value float64) {
	values := slices.Repeat([]float64{value}, len(c.Times))
	c.Series = append(c.Series, ui.Series{Label: label, Values: values, Dashed: true})
}
