package alarm

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"eucad/api/cloudwatch/wire"
	"eucad/api/console/metric"
	"eucad/api/console/page"
	"eucad/api/console/textfield"
	"eucad/api/console/ui"
	"eucad/api/query"
)

// draft returns a new alarm on the URL's metric, with the form's defaults, or nil if the URL names no metric.
func draft(r *page.Request) *Alarm {
	m := metric.FromURL(r)
	if m == nil {
		return nil
	}
	return &Alarm{MetricAlarm: wire.MetricAlarm{Namespace: m.Namespace, MetricName: m.MetricName, Dimensions: m.Dimensions,
		Statistic: new(metric.StatisticField(r).Value), ComparisonOperator: &comparisons[0].Value,
		Period: new(int64(60)), EvaluationPeriods: new(int64(3))}}
}

// fields returns the settings that creating and editing share.
func (a *Alarm) fields(r *page.Request) []ui.Field {
	fields := []ui.Field{textfield.With(ui.Field{Name: "AlarmDescription", Label: "Description"},
		query.Val(a.AlarmDescription))}
	if a.composite != nil {
		return slices.Concat(fields, []ui.Field{{Name: "AlarmRule", Label: "Rule", Type: ui.TextArea, Value: a.rule,
			Required: true, Causes: []string{"rule"}}}, actionFields(r, a))
	}
	integer := func(name, label string, value *int64) ui.Field {
		f := ui.Field{Name: name, Label: label, Type: ui.Integer, Required: true}
		if value != nil {
			f.Value = strconv.FormatInt(*value, 10)
		}
		return f
	}
	if a.MetricName != nil { // the queries of metric math have their own
		stat := metric.StatisticField(r)
		if stat.Value = *cmp.Or(a.Statistic, a.ExtendedStatistic); !stat.Offers(stat.Value) {
			stat.Options = append(stat.Options, ui.Options(stat.Value)...)
		}
		fields = append(fields, stat, integer("Period", "Period in seconds", a.Period))
	}
	threshold := ui.Field{Name: "Threshold", Label: "Threshold", Required: true}
	if a.Threshold != nil {
		threshold.Value = strconv.FormatFloat(*a.Threshold, 'f', -1, 64)
	}
	datapoints := integer("DatapointsToAlarm", "Periods that must breach", a.DatapointsToAlarm)
	datapoints.Required, datapoints.Help = false, "Leave it empty for all of the consecutive periods."
	return slices.Concat(fields, []ui.Field{
		{Name: "ComparisonOperator", Label: "Comparison", Type: ui.Select, Value: *a.ComparisonOperator,
			Options: comparisons},
		threshold, integer("EvaluationPeriods", "Consecutive periods", a.EvaluationPeriods), datapoints,
		{Name: "TreatMissingData", Label: "Treat missing data as", Type: ui.Select,
			Value:   cmp.Or(query.Val(a.TreatMissingData), "missing"),
			Options: ui.Options("missing", "notBreaching", "breaching", "ignore")},
	}, actionFields(r, a))
}

// read applies the posted fields of a metric alarm.
func (a *Alarm) read(r *page.Request) (err error) {
	integer := func(name string) *int64 {
		if r.Value(name) == "" {
			return nil
		}
		n, bad := strconv.ParseInt(r.Value(name), 10, 32)
		if bad != nil || n < 1 {
			err = page.Invalid(name, "Enter a whole number of at least 1.")
		}
		return &n
	}
	if stat := r.Value("stat"); a.MetricName != nil {
		a.Period, a.Statistic, a.ExtendedStatistic = integer("Period"), nil, &stat
		if slices.Contains([]string{"Average", "Sum", "Minimum", "Maximum", "SampleCount"}, stat) {
			a.Statistic, a.ExtendedStatistic, a.EvaluateLowSampleCountPercentile = &stat, nil, nil
		}
	}
	a.EvaluationPeriods, a.DatapointsToAlarm = integer("EvaluationPeriods"), integer("DatapointsToAlarm")
	threshold, bad := strconv.ParseFloat(r.Value("Threshold"), 64)
	if bad != nil || math.IsNaN(threshold) || math.IsInf(threshold, 0) {
		return page.Invalid("Threshold", "Enter a number, such as 80 or 0.5.")
	}
	a.Threshold, a.ComparisonOperator = &threshold, new(r.Value("ComparisonOperator"))
	if missing := r.Value("TreatMissingData"); missing != cmp.Or(query.Val(a.TreatMissingData), "missing") {
		a.TreatMissingData = &missing
	}
	return err
}

func (a *Alarm) putAction() string {
	if a.composite != nil {
		return "cloudwatch:PutCompositeAlarm"
	}
	return "cloudwatch:PutMetricAlarm"
}

// put saves the alarm with the posted fields. The API replaces all settings, so it also gets those that no field shows.
func (a *Alarm) put(r *page.Request) error {
	if text := textfield.Value(r, "AlarmDescription", query.Val(a.AlarmDescription)); text != "" {
		a.AlarmDescription = &text
	} else {
		a.AlarmDescription = nil
	}
	readActions(r, a)
	if c := a.composite; c != nil {
		return r.Exec(&wire.PutCompositeAlarmInput{
			AlarmName: a.AlarmName, AlarmDescription: a.AlarmDescription, ActionsEnabled: a.ActionsEnabled,
			AlarmActions: a.AlarmActions, OKActions: a.OKActions, InsufficientDataActions: a.InsufficientDataActions,
			AlarmRule: new(textfield.Value(r, "AlarmRule", a.rule)), ActionsSuppressor: c.ActionsSuppressor,
			ActionsSuppressorWaitPeriod:      c.ActionsSuppressorWaitPeriod,
			ActionsSuppressorExtensionPeriod: c.ActionsSuppressorExtensionPeriod})
	}
	if err := a.read(r); err != nil {
		return err
	}
	return r.Exec(&wire.PutMetricAlarmInput{
		AlarmName: a.AlarmName, AlarmDescription: a.AlarmDescription, ActionsEnabled: a.ActionsEnabled,
		AlarmActions: a.AlarmActions, OKActions: a.OKActions, InsufficientDataActions: a.InsufficientDataActions,
		Namespace: a.Namespace, MetricName: a.MetricName, Dimensions: a.Dimensions, Unit: a.Unit, Metrics: a.Metrics,
		Statistic: a.Statistic, ExtendedStatistic: a.ExtendedStatistic, Period: a.Period, Threshold: a.Threshold,
		ComparisonOperator: a.ComparisonOperator, EvaluationPeriods: a.EvaluationPeriods,
		DatapointsToAlarm: a.DatapointsToAlarm, TreatMissingData: a.TreatMissingData,
		EvaluateLowSampleCountPercentile: a.EvaluateLowSampleCountPercentile})
}

func createForm(r *page.Request) (*ui.Page, error) {
	p, a := &ui.Page{Title: "Create alarm", Parent: parent}, draft(r)
	if a == nil {
		p.Body = []ui.Component{ui.Empty{Text: "Open the metric that you want to watch, and create the alarm there.",
			Actions: []ui.Action{r.Action("Choose a metric", "/metrics", "cloudwatch:ListMetrics").As(ui.Primary)}},
			ui.Code{Label: "Or combine alarms with the AWS CLI",
				Text: `aws cloudwatch put-composite-alarm --alarm-name NAME --alarm-rule 'ALARM("ONE") AND ALARM("OTHER")'`}}
		return p, nil
	}
	p.Body = []ui.Component{ui.Details{{Label: "Metric", Value: metric.Link(a.metric())}}}
	p.Form = &ui.Form{Submit: "Create", Permission: a.putAction(),
		Fields: append([]ui.Field{{Name: "AlarmName", Label: "Name", Required: true}}, a.fields(r)...)}
	return p, nil
}

func create(r *page.Request) (page.Outcome, error) {
	name, a := r.Value("AlarmName"), draft(r)
	if a == nil {
		return page.Outcome{}, page.ErrNotFound
	}
	if existing, err := Named(r, name); err != nil {
		return page.Outcome{}, err
	} else if existing != nil { // PutMetricAlarm would replace it
		return page.Outcome{}, page.Invalid("AlarmName", "An alarm with this name already exists.")
	}
	a.AlarmName = &name
	return page.Done(Link(name).URL, "Created the alarm %s.", name), a.put(r)
}

func editForm(r *page.Request) (*ui.Page, error) {
	a, err := fromURL(r)
	if err != nil {
		return nil, err
	}
	p := &ui.Page{Title: "Edit alarm", Parent: Link(*a.AlarmName),
		Form: &ui.Form{Submit: "Save", Permission: a.putAction(), Fields: a.fields(r)}}
	if strings.HasPrefix(*a.AlarmName, "TargetTracking-") {
		p.Body = append(p.Body, ui.Notice{Tone: ui.Warning, Title: "Managed by a scaling policy",
			Text: "Change the policy's target instead. The policy relies on this alarm's settings, and can overwrite them."})
	}
	if a.MetricName != nil {
		p.Body = append(p.Body, ui.Details{{Label: "Metric", Value: metric.Link(a.metric())}})
	} else if a.composite == nil {
		_, name, _ := a.queries()
		p.Body = append(p.Body, ui.Details{{Label: "Expression", Value: ui.Text(name)}})
	}
	return p, nil
}

func edit(r *page.Request) (page.Outcome, error) {
	a, err := fromURL(r)
	if err != nil {
		return page.Outcome{}, err
	}
	return page.Done(Link(*a.AlarmName).URL, "Saved the alarm."), a.put(r)
}

func deleteForm(r *page.Request) (*ui.Page, error) {
	a, err := fromURL(r)
	if err != nil {
		return nil, err
	}
	link := Link(*a.AlarmName)
	return ui.Confirmation{Verb: "Delete", What: "alarm", Parent: link, Items: []ui.Value{link},
		Permission: "cloudwatch:DeleteAlarms",
		Effect:     "Its actions no longer run, including scaling policies. The metric remains."}.Page(), nil
}

func remove(r *page.Request) (page.Outcome, error) {
	name := r.FormValue("name")
	err := r.Exec(&wire.DeleteAlarmsInput{AlarmNames: []string{name}})
	return page.Done(parent.URL, "Deleted the alarm %s.", name), err
}
