// Package alarm has the console's pages for CloudWatch alarms.
package alarm

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"eucad/api/cloudwatch/wire"
	"eucad/api/console/cache"
	"eucad/api/console/chart"
	"eucad/api/console/metric"
	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/query"
)

// Register adds the pages.
func Register(o page.Router) {
	owned := owner.Of("AWS::CloudWatch::")
	o.Page("/alarms", list)
	o.Page("/alarms/detail", owned.Mark(detail))
	o.Form("/alarms/create", createForm, create)
	o.Form("/alarms/edit", owned.Mark(editForm), edit)
	o.Action("/alarms/mute", mute)
	o.Action("/alarms/unmute", unmute)
	o.Form("/alarms/delete", owned.Mark(deleteForm), remove)
}

var parent = ui.Link("Alarms", "/alarms")

const maxListed = 1000

// An Alarm is a metric alarm, or the members that a composite alarm shares with one.
type Alarm struct {
	wire.MetricAlarm
	rule      string
	composite *wire.CompositeAlarm // nil for a metric alarm
}

var bothTypes = []string{"MetricAlarm", "CompositeAlarm"}

// All returns the first alarms, and whether there are more.
func All(r *page.Request) ([]Alarm, bool, error) {
	return page.FirstItems(r, page.Collection[Alarm]{Name: "alarms", Table: "cloudwatch_alarm",
		Key:  func(x *Alarm) (id, order string) { return *x.AlarmArn, fmt.Sprint(x.composite != nil, *x.AlarmName) },
		List: func([]string) ([]Alarm, error) { return page.OrMore(List(r, wire.DescribeAlarmsInput{})) }})
}

// List returns the first alarms that in selects, and whether there are more.
func List(r *page.Request, in wire.DescribeAlarmsInput) ([]Alarm, bool, error) {
	in.AlarmTypes, in.MaxRecords = bothTypes, new(int64(100))
	return r.First(maxListed, &in, func(out *wire.DescribeAlarmsOutput) (all []Alarm) {
		for _, a := range out.MetricAlarms {
			all = append(all, Alarm{MetricAlarm: a})
		}
		for _, a := range out.CompositeAlarms {
			all = append(all, Alarm{wire.MetricAlarm{AlarmName: a.AlarmName, AlarmArn: a.AlarmArn,
				AlarmDescription: a.AlarmDescription, ActionsEnabled: a.ActionsEnabled, AlarmActions: a.AlarmActions,
				OKActions: a.OKActions, InsufficientDataActions: a.InsufficientDataActions, StateValue: a.StateValue,
				StateReason: a.StateReason, StateUpdatedTimestamp: a.StateUpdatedTimestamp}, *a.AlarmRule, &a})
		}
		return all
	})
}

// Named returns those of the alarms that exist.
func Named(r *page.Request, names ...string) ([]Alarm, error) {
	if len(names) == 0 || slices.Contains(names, "") {
		return nil, nil
	}
	all, _, err := List(r, wire.DescribeAlarmsInput{AlarmNames: names})
	return all, err
}

// Link returns a link to an alarm's page.
func Link(name string) ui.Value { return ui.Link(name, page.URL("/alarms/detail", "name", name)) }

// State returns the alarm's badge.
func (a *Alarm) State() ui.Value {
	v := ui.Badge("Insufficient data", ui.Neutral)
	switch *a.StateValue {
	case "ALARM":
		v = ui.Badge("In alarm", ui.Bad)
	case "OK":
		v = ui.Badge("OK", ui.Good)
	}
	if a.muted() {
		v.Note = "Muted"
	}
	return v
}

func (a *Alarm) muted() bool { return a.ActionsEnabled != nil && !*a.ActionsEnabled }

var comparisons = []ui.Option{{Value: "GreaterThanThreshold", Label: ">"},
	{Value: "GreaterThanOrEqualToThreshold", Label: "≥"}, {Value: "LessThanThreshold", Label: "<"},
	{Value: "LessThanOrEqualToThreshold", Label: "≤"}}

func (a *Alarm) metric() *wire.Metric {
	return &wire.Metric{Namespace: a.Namespace, MetricName: a.MetricName, Dimensions: a.Dimensions}
}

// queries returns what a metric alarm watches, with its name and its period in seconds.
func (a *Alarm) queries() (all []wire.MetricDataQuery, name string, period int64) {
	if all = a.Metrics; len(all) == 0 {
		all = []wire.MetricDataQuery{{Id: new("m"), MetricStat: &wire.MetricStat{Metric: a.metric(), Period: a.Period,
			Stat: cmp.Or(a.Statistic, a.ExtendedStatistic), Unit: a.Unit}}}
	}
	for _, q := range all {
		text, s := query.Val(q.Expression), query.Val(q.MetricStat)
		if s.Metric != nil {
			text = *s.Stat + " of " + query.Val(s.Metric.MetricName)
		}
		if q.ReturnData == nil || *q.ReturnData {
			name = cmp.Or(query.Val(q.Label), text)
		}
		period = max(period, query.Val(q.Period), query.Val(s.Period))
	}
	return all, name, period
}

func (a *Alarm) condition() string {
	if a.rule != "" {
		return a.rule
	}
	sign := *a.ComparisonOperator
	for _, c := range comparisons {
		if c.Value == sign {
			sign = c.Label
		}
	}
	_, name, period := a.queries()
	return fmt.Sprintf("%s %s %g in %d of %d periods of %d s", name, sign, query.Val(a.Threshold),
		*cmp.Or(a.DatapointsToAlarm, a.EvaluationPeriods), *a.EvaluationPeriods, period)
}

// Chart draws what the alarm watches, and its threshold. The periods are the alarm's, or sums would not compare with
// the threshold, so a long window may show only its end.
func (a *Alarm) Chart(r *page.Request, w chart.Window) ui.Component {
	if a.rule != "" {
		return ui.Paragraph(a.rule)
	}
	const maxPeriods = 2016 // a week of five minutes each
	queries, name, period := a.queries()
	w = chart.Window{From: w.From, To: r.Now()}.Every(cmp.Or(period, 60))
	if w.To.Sub(w.From)/w.Period > maxPeriods {
		w.From = w.To.Add(-maxPeriods * w.Period)
	}
	results, err := chart.API(r)(w, queries...)
	if err != nil {
		return ui.Failed(err)
	}
	c := w.Draw(name, results)
	chart.AddLevel(&c, "Threshold", query.Val(a.Threshold))
	return c
}

func list(r *page.Request) (*ui.Page, error) {
	create := r.Action("Create alarm", "/alarms/create", "cloudwatch:PutMetricAlarm")
	t := ui.Table{Label: "Alarms", Columns: []string{"Name", "State", "Condition", "Changed"},
		Empty: ui.Empty{Text: "No alarms yet. An alarm acts when a metric crosses a threshold.",
			Actions: []ui.Action{create}}}
	read := func(rows *page.Rows) error {
		alarms, more, err := All(r)
		if rows.Search != "" {
			alarms, more, err = List(r, wire.DescribeAlarmsInput{AlarmNamePrefix: &rows.Search})
		}
		for _, a := range alarms {
			rows.Add("", Link(*a.AlarmName), a.State(), ui.Text(a.condition()), ui.Time(query.Val(a.StateUpdatedTimestamp)))
		}
		rows.More = more
		return err
	}
	t, listed, err := r.Paged(t, page.Listing{Read: read, Filters: []string{"State"},
		Watch: cache.Tables("cloudwatch_alarm")})
	if err != nil {
		return nil, err
	}
	p := &ui.Page{Title: "Alarms", Live: listed.Count <= 200, Body: []ui.Component{t},
		Actions: []ui.Action{create.As(ui.Primary)}}
	if listed.More {
		p.Intro = fmt.Sprintf("These are the first %d. Search for the start of a name to find others.", listed.Count)
	}
	return p, nil
}

func fromURL(r *page.Request) (*Alarm, error) {
	found, err := Named(r, r.FormValue("name"))
	if len(found) == 0 {
		return nil, cmp.Or(err, page.ErrNotFound)
	}
	return &found[0], nil
}

func detail(r *page.Request) (*ui.Page, error) {
	a, err := fromURL(r)
	if err != nil {
		return nil, err
	}
	var d ui.Details
	d.Add("Condition", ui.Text(a.condition()))
	if a.MetricName != nil {
		d.Add("Metric", metric.Link(a.metric()))
	}
	var graph ui.Component
	if a.rule == "" {
		d.Add("Missing data", ui.Text(cmp.Or(query.Val(a.TreatMissingData), "missing")))
		_, _, period := a.queries()
		w := chart.WindowOf(r, time.Duration(period*max(*a.EvaluationPeriods, 12))*time.Second)
		graph = w.Box(r, a.Chart(r, w))
	}
	d.Add("Description", ui.Text(query.Val(a.AlarmDescription)))
	var actions ui.Value
	for state, list := range a.actions() {
		for _, arn := range *list {
			v := describeAction(r, arn)
			v.Note = states[state]
			actions.Items = append(actions.Items, v)
		}
	}
	d.Add("Actions", actions)
	d.Add("Actions enabled", ui.YesNo(!a.muted()))
	d.Add("ARN", ui.Mono(*a.AlarmArn))
	button := func(label, path, permission string) ui.Action {
		return r.Action(label, page.URL("/alarms/"+path, "name", *a.AlarmName), permission)
	}
	mute := button("Mute", "mute", "cloudwatch:DisableAlarmActions")
	if a.muted() {
		mute = button("Unmute", "unmute", "cloudwatch:EnableAlarmActions")
	}
	return &ui.Page{Title: *a.AlarmName, Parent: parent, Status: a.State(), Intro: query.Val(a.StateReason), Live: true,
		Actions: []ui.Action{button("Edit", "edit", a.putAction()), mute.Immediate(),
			button("Delete", "delete", "cloudwatch:DeleteAlarms").As(ui.Danger)},
		Body: []ui.Component{graph, ui.Box("Details", d), ui.Box("Recent history", history(r, *a.AlarmName))}}, nil
}

func history(r *page.Request, name string) ui.Component {
	out, err := r.Call[wire.DescribeAlarmHistoryOutput](&wire.DescribeAlarmHistoryInput{AlarmName: &name,
		AlarmTypes: bothTypes, MaxRecords: new(int64(50)), ScanBy: new("TimestampDescending")})
	if err != nil {
		return ui.Failed(err)
	}
	t := ui.Table{Label: "History", Columns: []string{"Time", "Type", "Summary"},
		Empty: ui.Empty{Text: "Nothing has happened recently."}}
	for _, item := range out.AlarmHistoryItems {
		t.Add("", ui.Time(*item.Timestamp), ui.Text(*item.HistoryItemType), ui.Text(*item.HistorySummary))
	}
	return t
}
