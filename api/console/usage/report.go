package usage

import (
	"cmp"
	"fmt"
	"time"

	"eucad/api/console/page"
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

type metric struct {
	Amount float64 `json:",string"`
	Unit   string
}

// A result is one of GetCostAndUsage's ResultsByTime.
type result struct {
	TimePeriod struct{ Start string }
	Groups     []struct {
		Keys    [2]string // the service and the usage type
		Metrics struct{ UnblendedCost, UsageQuantity metric }
	}
}

var serviceNames = map[string]string{
	"Amazon Elastic Compute Cloud - Compute": "EC2 compute",
	"EC2 - Other":                            "EC2 storage and other",
	"Amazon Virtual Private Cloud":           "VPC",
	"Amazon Simple Storage Service":          "S3",
}

// read always groups by usage type too, because the API would add up a service's different units.
func read(r *page.Request, v view, now time.Time) (*report, error) {
	type object = map[string]any
	from, to := v.dates(now)
	in := object{"Granularity": "DAILY", "Metrics": []string{"UnblendedCost", "UsageQuantity"},
		"TimePeriod": object{"Start": from.Format(time.DateOnly), "End": to.Format(time.DateOnly)},
		"GroupBy":    []object{{"Type": "DIMENSION", "Key": "SERVICE"}, {"Type": "DIMENSION", "Key": "USAGE_TYPE"}}}
	if v.per.Value == perMonth {
		in["Granularity"] = "MONTHLY"
	}
	var out struct{ ResultsByTime []result } // this cloud's answer has no further pages
	if err := r.JSON("ce:GetCostAndUsage", in, &out); err != nil {
		return nil, err
	}
	return summarize(out.ResultsByTime, v)
}

func summarize(results []result, v view) (*report, error) {
	r, index := &report{}, map[lineKey]int{}
	for period, result := range results {
		start, err := time.Parse(time.DateOnly, result.TimePeriod.Start)
		if err != nil {
			return nil, fmt.Errorf("read the usage: %w", err)
		}
		if v.per.Value == perMonth { // so that the bars are evenly spaced if the period starts within a month
			start = start.AddDate(0, 0, 1-start.Day())
		}
		r.times = append(r.times, start)
		for _, g := range result.Groups {
			quantity, cost := g.Metrics.UsageQuantity, g.Metrics.UnblendedCost
			key := lineKey{period, cmp.Or(serviceNames[g.Keys[0]], g.Keys[0]), quantity.Unit}
			if v.by.Value == byUsageType {
				key.group = g.Keys[1]
			}
			if g.Keys[1] == "vCPU-Hours" { // the API says Hrs, but these are not hours of instances
				key.unit = "vCPU-Hrs"
			}
			if quantity.Amount == 0 && cost.Amount == 0 {
				continue
			}
			if _, ok := index[key]; !ok {
				index[key], r.lines = len(r.lines), append(r.lines, line{lineKey: key})
			}
			l := &r.lines[index[key]]
			l.quantity, l.cost, r.currency = l.quantity+quantity.Amount, l.cost+cost.Amount, cost.Unit
		}
	}
	return r, nil
}
