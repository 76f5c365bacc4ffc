package usage

import (
	"cmp"
	"fmt"
	"strconv"
	"time"

	"eucad/api/console/page"
	"eucad/api/cost/wire"
	"eucad/api/query"
)

// A report is the usage in a period.
type report struct {
	times    []time.Time // the start of each day or month
	lines    []line
	currency string
}

// A line is what a group has used in one unit, on one day or in one month.
type line struct {
	lineKey
	quantity, cost float64
}

type lineKey struct {
	period      int // an index of times
	group, unit string
}

var serviceNames = map[string]string{
	"Amazon Elastic Compute Cloud - Compute": "EC2 compute",
	"EC2 - Other":                            "EC2 storage and other",
	"Amazon Virtual Private Cloud":           "VPC",
	"Amazon Simple Storage Service":          "S3",
	"Amazon Simple Queue Service":            "SQS",
	"Amazon Simple Notification Service":     "SNS",
}

// read always groups by usage type too, because the API would add up a service's different units.
func read(r *page.Request, v view, now time.Time) (*report, error) {
	from, to := v.dates(now)
	in := &wire.GetCostAndUsageInput{Granularity: new("DAILY"), Metrics: []string{"UnblendedCost", "UsageQuantity"},
		TimePeriod: &wire.DateInterval{Start: new(from.Format(time.DateOnly)), End: new(to.Format(time.DateOnly))},
		GroupBy: []wire.GroupDefinition{{Type: new("DIMENSION"), Key: new("SERVICE")},
			{Type: new("DIMENSION"), Key: new("USAGE_TYPE")}}}
	if v.per.Value == perMonth {
		in.Granularity = new("MONTHLY")
	}
	out, err := r.Call[wire.GetCostAndUsageOutput](in) // this cloud's answer has no further pages
	if err != nil {
		return nil, err
	}
	return summarize(out.ResultsByTime, v)
}

// figure returns the amount and the unit of a group's metric.
func figure(g wire.Group, metric string) (float64, string, error) {
	m := g.Metrics[metric]
	n, err := strconv.ParseFloat(query.Val(m.Amount), 64)
	return n, query.Val(m.Unit), err
}

func summarize(results []wire.ResultByTime, v view) (*report, error) {
	r, index := &report{}, map[lineKey]int{}
	for period, result := range results {
		start, err := time.Parse(time.DateOnly, *result.TimePeriod.Start)
		if err != nil {
			return nil, fmt.Errorf("read the usage: %w", err)
		}
		if v.per.Value == perMonth { // so that the bars are evenly spaced if the period starts within a month
			start = start.AddDate(0, 0, 1-start.Day())
		}
		r.times = append(r.times, start)
		for _, g := range result.Groups {
			quantity, unit, err1 := figure(g, "UsageQuantity")
			cost, currency, err2 := figure(g, "UnblendedCost")
			if err := cmp.Or(err1, err2); err != nil {
				return nil, fmt.Errorf("read the usage: %w", err)
			}
			key := lineKey{period, cmp.Or(serviceNames[g.Keys[0]], g.Keys[0]), unit}
			if v.by.Value == byUsageType { // several services have the type Requests-Tier1
				key.group += ": " + g.Keys[1]
			}
			if g.Keys[1] == "vCPU-Hours" { // the API says Hrs, but these are not hours of instances
				key.unit = "vCPU-Hrs"
			}
			if quantity == 0 && cost == 0 {
				continue
			}
			if _, ok := index[key]; !ok {
				index[key], r.lines = len(r.lines), append(r.lines, line{lineKey: key})
			}
			l := &r.lines[index[key]]
			l.quantity, l.cost, r.currency = l.quantity+quantity, l.cost+cost, currency
		}
	}
	return r, nil
}
