package usage

import (
	"slices"
	"time"

	"eucad/api/console/page"
	"eucad/api/console/ui"
)

// Values of the URL's parameters.
const (
	thisMonth   = "this-month"
	lastMonth   = "last-month"
	lastYear    = "12-months"
	perMonth    = "month"
	byUsageType = "usage-type"
)

// The choices of each parameter. The first is the default.
var (
	periods = []ui.Option{{Value: "30-days", Label: "Last 30 days"}, {Value: thisMonth, Label: "This month"},
		{Value: lastMonth, Label: "Last month"}, {Value: lastYear, Label: "Last 12 months"}}
	intervals = []ui.Option{{Value: "day", Label: "Day"}, {Value: perMonth, Label: "Month"}}
	groupings = []ui.Option{{Value: "service", Label: "Service"}, {Value: byUsageType, Label: "Usage type"}}
)

// A view is what the URL asks for.
type view struct{ period, per, by ui.Option }

func viewOf(r *page.Request) view {
	chosen := func(name string, options []ui.Option) ui.Option {
		return options[max(slices.IndexFunc(options, func(o ui.Option) bool { return o.Value == r.Value(name) }), 0)]
	}
	return view{chosen("period", periods), chosen("per", intervals), chosen("by", groupings)}
}

// dates returns the first day of the period, and the day after its last.
func (v view) dates(now time.Time) (from, to time.Time) {
	year, month, day := now.UTC().Date()
	first := time.Date(year, month, 1, 0, 0, 0, 0, time.UTC)
	tomorrow := first.AddDate(0, 0, day)
	switch v.period.Value {
	case thisMonth:
		return first, tomorrow
	case lastMonth:
		return first.AddDate(0, -1, 0), first
	case lastYear:
		return first.AddDate(0, -11, 0), tomorrow
	}
	return tomorrow.AddDate(0, 0, -30), tomorrow
}

var controls = ui.Parse(`<form class="actions" action="/usage" aria-label="Period and grouping">
{{- range $field := .}}
<select name="{{.Name}}" aria-label="{{.Label}}">
  {{- range .Options}}
  <option value="{{.Value}}"{{if $field.Has .Value}} selected{{end}}>{{$field.Help}}{{.Label}}</option>
  {{- end}}
</select>
{{- end}}
<button>Show</button></form>`)

func (v view) controls() ui.Component {
	return ui.Custom{Template: controls, Data: []ui.Field{
		{Name: "period", Label: "Period", Value: v.period.Value, Options: periods},
		{Name: "per", Label: "Interval", Help: "Per: ", Value: v.per.Value, Options: intervals},
		{Name: "by", Label: "Grouping", Help: "By: ", Value: v.by.Value, Options: groupings},
	}}
}
