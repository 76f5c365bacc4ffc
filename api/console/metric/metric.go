// Package metric has the console's browser of CloudWatch metrics.
package metric

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"eucad/api/cloudwatch/wire"
	"eucad/api/console/chart"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/service"
)

// Register adds the pages.
func Register(o page.Router) {
	o.Page("/metrics", list)
	o.Page("/metrics/detail", detail)
}

const maxListed = 2000

// params returns the pairs of parameters that name m in a URL.
func params(m *wire.Metric) []string {
	pairs := []string{"namespace", *m.Namespace, "metric", *m.MetricName}
	for _, d := range m.Dimensions {
		pairs = append(pairs, "dimension", *d.Name, "dimension", *d.Value)
	}
	return pairs
}

// FromURL returns the metric that the URL names, or nil.
func FromURL(r *page.Request) *wire.Metric {
	q := r.URL.Query()
	if q.Get("metric") == "" {
		return nil
	}
	return chart.Metric(q.Get("namespace"), q.Get("metric"), q["dimension"]...)
}

// Link returns a link to a metric's page, with its dimensions below.
func Link(m *wire.Metric) ui.Value {
	var dimensions []string
	for _, d := range m.Dimensions {
		dimensions = append(dimensions, *d.Name+"="+*d.Value)
	}
	v := ui.Link(*m.MetricName, page.URL("/metrics/detail", params(m)...))
	v.Note = strings.Join(dimensions, ", ")
	return v
}

// StatisticField asks for a statistic. Its default is that of the URL.
func StatisticField(r *page.Request) ui.Field {
	return ui.Field{Name: "stat", Label: "Statistic", Type: ui.Select, Value: cmp.Or(r.Value("stat"), "Average"),
		Options: ui.Options("Average", "Sum", "Minimum", "Maximum", "SampleCount", "p50", "p90", "p95", "p99")}
}

// collect returns the first metrics that the URL selects, and whether there are more.
func collect(r *page.Request) (all []wire.Metric, more bool, err error) {
	in := wire.ListMetricsInput{Namespace: r.Optional("namespace"), MetricName: r.Optional("metric")}
	if name, value, _ := strings.Cut(r.Value("with"), "="); name != "" || value != "" {
		in.Dimensions = []wire.DimensionFilter{{Name: &name, Value: service.Optional(value)}}
	}
	if r.Value("instance") == "" {
		return listMetrics(r, in, nil)
	}
	ids, err := instancesNamed(r, r.Value("instance"))
	for i := 0; i < len(ids) && !more && err == nil; i++ {
		one := in
		one.Dimensions = append(slices.Clip(in.Dimensions),
			wire.DimensionFilter{Name: new(instanceDimension), Value: &ids[i]})
		all, more, err = listMetrics(r, one, all)
		more = more || i+1 == maxNamesakes && len(ids) > maxNamesakes
	}
	return all, more, err
}

// listMetrics appends to all, up to about maxListed.
func listMetrics(r *page.Request, in wire.ListMetricsInput, all []wire.Metric) (_ []wire.Metric, more bool, _ error) {
	found, more, err := r.First(maxListed-len(all), &in,
		func(out *wire.ListMetricsOutput) []wire.Metric { return out.Metrics })
	return append(all, found...), more, err
}

func list(r *page.Request) (*ui.Page, error) {
	metrics, more, err := collect(r)
	if err != nil {
		return nil, err
	}
	t := ui.Table{Label: "Metrics", Columns: []string{"Metric", "Namespace", "Dimensions"},
		Empty: ui.Empty{Text: "No metrics found. Running instances report theirs at the end of each minute."}}
	namespaces, names := map[string]bool{}, map[string]bool{}
	instances, instanceNames := nameTags(r, metrics), map[string]bool{}
	for _, m := range metrics {
		link, name := Link(&m), instances[instanceOf(&m)]
		t.Add("", ui.Link(link.Text, link.URL), ui.Text(*m.Namespace), ui.Value{Text: link.Note, Note: name})
		if name != "" {
			instanceNames[name] = true
		}
		namespaces[*m.Namespace], names[*m.MetricName] = true, true
	}
	slices.SortFunc(t.Rows, func(a, b ui.Row) int { return cmp.Compare(a.Cells[0].URL, b.Cells[0].URL) }) // by resource
	field := func(name, label, example string, suggestions map[string]bool) ui.Field {
		return ui.Field{Name: name, Label: label, Value: r.Value(name), Placeholder: example,
			Options: ui.Options(slices.Sorted(maps.Keys(suggestions))...)}
	}
	filter := ui.Filter{Path: "/metrics", Submit: "Show", Fields: []ui.Field{
		field("namespace", "Namespace", "AWS/EC2", namespaces), field("metric", "Metric name", "CPUUtilization", names),
		field("instance", "Instance", "Name or ID", instanceNames), field("with", "Dimension", "Name=value", nil)}}
	p := &ui.Page{Title: "Metrics", Body: []ui.Component{filter, r.List(t)}}
	if more {
		p.Intro = fmt.Sprintf("These are the first %d. Fill in a field below to find others.", len(metrics))
	}
	return p, nil
}

func detail(r *page.Request) (*ui.Page, error) {
	m, w, stat := FromURL(r), chart.WindowOf(r, 0), StatisticField(r)
	if m == nil {
		return nil, page.ErrNotFound
	}
	results, err := chart.API(r)(w, w.Query(0, m, stat.Value))
	if err != nil {
		return nil, err
	}
	var d ui.Details
	d.Add("Namespace", ui.Text(*m.Namespace))
	for _, dimension := range m.Dimensions {
		d.Add(*dimension.Name, ui.Mono(*dimension.Value))
	}
	if id := instanceOf(m); id != "" {
		if name := nameTags(r, []wire.Metric{*m})[id]; name != "" {
			d.Add("Instance", ui.Link(name, ui.Resource(id).URL))
		}
	}
	var choices []ui.Action
	for _, o := range stat.Options {
		target := page.URL("/metrics/detail", append(params(m), "stat", o.Value, "range", r.Value("range"))...)
		choices = append(choices, r.Action(o.Label, target, ""))
	}
	create := page.URL("/alarms/create", append(params(m), "stat", stat.Value)...)
	return &ui.Page{Title: *m.MetricName, Parent: ui.Link("Metrics", "/metrics"), Live: true,
		Actions: []ui.Action{r.Action("Create alarm", create, "cloudwatch:PutMetricAlarm").As(ui.Primary)},
		Body: []ui.Component{ui.Section{Title: "Metric", Actions: choices, Body: []ui.Component{d}},
			w.Box(r, w.Draw(fmt.Sprintf("%s per %d seconds", stat.Value, w.Seconds()), results))}}, nil
}
