// Package usage has the console's page for an account's usage and its cost.
package usage

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"eucad/api/console/page"
	"eucad/api/console/ui"
)

// Register adds the page.
func Register(o page.Router) { o.Page("/usage", show) }

func show(r *page.Request) (*ui.Page, error) {
	v := viewOf(r)
	report, err := read(r, v, time.Now())
	if err != nil {
		return nil, err
	}
	p := &ui.Page{Title: "Usage and cost", Body: []ui.Component{v.controls()}}
	if report.lines == nil {
		p.Body = append(p.Body, ui.Empty{
			Text:    "No usage in this period. Instances, volumes, addresses and buckets appear here once you have some.",
			Actions: []ui.Action{r.Action("Launch instance", "/instances/launch", "ec2:RunInstances")}})
		return p, nil
	}
	p.Intro = "Days and months are in UTC. Figures for the current day or month are not final."
	total, units := 0.0, map[string]bool{}
	for _, l := range report.lines {
		total, units[l.unit] = total+l.cost, true
	}
	if total > 0 {
		p.Body = append(p.Body, ui.Tiles{{Label: "Total cost", Value: amount(total, report.currency)}},
			ui.Box("Cost", report.chart("Cost in "+report.currency, report.currency,
				func(l line) float64 { return l.cost })))
	} else {
		p.Body = append(p.Body, ui.Notice{Tone: ui.Neutral, Title: "No cost",
			Text: "The cloud's operator has set no price for anything that you used in this period."})
	}
	var charts ui.Columns
	for _, unit := range slices.Sorted(maps.Keys(units)) {
		charts = append(charts, report.chart("Usage in "+unit, unit, func(l line) float64 {
			if l.unit != unit {
				return 0
			}
			return l.quantity
		}))
	}
	p.Body = append(p.Body, ui.Box("Usage", charts), ui.Box("Figures", r.List(report.table(v, total > 0), "Unit")))
	return p, nil
}

// number shows two decimals, or three significant digits of a small amount, which would otherwise show as 0.
func number(n float64) ui.Value {
	text := fmt.Sprintf("%.2f", n)
	if n > 0 && n < 0.1 {
		rounded, _ := strconv.ParseFloat(fmt.Sprintf("%.3g", n), 64)
		text = strconv.FormatFloat(rounded, 'f', -1, 64)
	}
	return ui.Value{Text: text, Order: n}
}

func amount(n float64, unit string) ui.Value {
	v := number(n)
	v.Text += " " + unit
	return v
}

// table has the newest lines first.
func (r *report) table(v view, priced bool) ui.Table {
	t := ui.Table{Label: "Figures", Columns: []string{v.per.Label, v.by.Label, "Usage", "Unit"}}
	if priced {
		t.Columns = append(t.Columns, "Cost")
	}
	layout := time.DateOnly
	if v.per.Value == perMonth {
		layout = "2006-01"
	}
	lines := slices.SortedStableFunc(slices.Values(r.lines), func(a, b line) int { return b.period - a.period })
	for i, l := range lines {
		cells := []ui.Value{ui.Text(r.times[l.period].Format(layout)), ui.Text(l.group),
			number(l.quantity), ui.Text(l.unit)}
		if priced {
			cells = append(cells, amount(l.cost, r.currency))
		}
		t.Add(fmt.Sprintf("%06d", i), cells...)
	}
	return t
}

// maxSeries is the number of colours in a chart.
const maxSeries = 8

// chart stacks a figure by group, the largest first. Groups that get no colour of their own are added up.
func (r *report) chart(title, unit string, figure func(line) float64) ui.Chart {
	totals := map[string]float64{}
	for _, l := range r.lines {
		if n := figure(l); n > 0 {
			totals[l.group] += n
		}
	}
	groups := slices.SortedFunc(maps.Keys(totals), func(a, b string) int {
		return cmp.Or(cmp.Compare(totals[b], totals[a]), strings.Compare(a, b))
	})
	c := ui.Chart{Title: title, Unit: unit, Bars: true, Times: r.times}
	for _, group := range groups[:min(len(groups), maxSeries)] {
		c.Series = append(c.Series, ui.Series{Label: group, Values: make([]float64, len(r.times))})
	}
	if len(groups) > maxSeries {
		c.Series[maxSeries-1].Label = "Others"
	}
	for _, l := range r.lines {
		if i := slices.Index(groups, l.group); i >= 0 {
			c.Series[min(i, maxSeries-1)].Values[l.period] += figure(l)
		}
	}
	return c
}
