package loggroup

import (
	"cmp"
	"slices"

	"eucad/api/console/page"
	"eucad/api/console/textfield"
	"eucad/api/console/ui"
	"eucad/api/logs/wire"
	"eucad/api/query"
)

func filters(r *page.Request, group string) ui.Section {
	t := ui.Table{Label: "Metric filters", Columns: []string{"Name", "Pattern", "Metric", "Value", ""},
		Empty: ui.Empty{Text: "No metric filters. Add one to count events, or to chart a number in them."}}
	in := &wire.DescribeMetricFiltersInput{LogGroupName: &group}
	for more := true; more; more = in.NextToken != nil {
		out, err := page.Wire[wire.DescribeMetricFiltersOutput](r, "logs:DescribeMetricFilters", in)
		if err != nil {
			return ui.Box(t.Label, ui.Failed(err))
		}
		for _, f := range out.MetricFilters {
			m := f.MetricTransformations[0]
			edit := r.Action("Edit filter", url(r, "edit-filter", "filter", *f.FilterName), "logs:PutMetricFilter")
			remove := r.Action("Delete filter", url(r, "delete-filter", "filter", *f.FilterName), "logs:DeleteMetricFilter")
			t.Add("", ui.Text(*f.FilterName), ui.Mono(*f.FilterPattern), ui.Value{Text: *m.MetricName, Note: *m.MetricNamespace},
				ui.Mono(*m.MetricValue), ui.Buttons(edit, remove))
		}
		in.NextToken = out.NextToken
	}
	return ui.Section{Title: t.Label, Body: []ui.Component{t},
		Actions: []ui.Action{r.Action("Add metric filter", url(r, "create-filter"), "logs:PutMetricFilter")}}
}

func filterPage(r *page.Request, title string, f wire.MetricFilter) *ui.Page {
	m := f.MetricTransformations[0]
	return &ui.Page{Title: title, Parent: Link(r.Value("name")), Intro: "It applies to new events.",
		Form: &ui.Form{Submit: "Save", Permission: "logs:PutMetricFilter", Fields: []ui.Field{
			textfield.With(ui.Field{Name: "filterPattern", Label: "Filter pattern", Causes: []string{"filter pattern"},
				Help: "For example ERROR, { $.status >= 500 } or [ip, ..., status=404, bytes]."}, query.Val(f.FilterPattern)),
			{Name: "metricNamespace", Label: "Namespace", Required: true, Value: query.Val(m.MetricNamespace)},
			{Name: "metricName", Label: "Metric", Required: true, Value: query.Val(m.MetricName)},
			{Name: "metricValue", Label: "Value", Required: true, Value: query.Val(m.MetricValue),
				Help: "A number, or a field such as $.latency or $bytes."}}}}
}

func filterForm(r *page.Request) (*ui.Page, error) {
	p := filterPage(r, "Add metric filter",
		wire.MetricFilter{MetricTransformations: []wire.MetricTransformation{{MetricValue: new("1")}}})
	p.Intro = "It applies to new events, and replaces any filter of the same name."
	p.Form.Fields = slices.Insert(p.Form.Fields, 0, ui.Field{Name: "filterName", Label: "Name", Required: true})
	return p, nil
}

// filterInURL returns the filter that the parameter filter names. It is the first with that prefix.
func filterInURL(r *page.Request) (wire.MetricFilter, error) {
	name := r.FormValue("filter")
	out, err := page.Wire[wire.DescribeMetricFiltersOutput](r, "logs:DescribeMetricFilters",
		&wire.DescribeMetricFiltersInput{LogGroupName: new(r.Value("name")), FilterNamePrefix: &name})
	for _, f := range query.Val(out).MetricFilters {
		if *f.FilterName == name {
			return f, nil
		}
	}
	return wire.MetricFilter{}, cmp.Or(err, page.ErrNotFound)
}

func editFilterForm(r *page.Request) (*ui.Page, error) {
	f, err := filterInURL(r)
	if err != nil {
		return nil, err
	}
	return filterPage(r, "Edit the metric filter "+*f.FilterName, f), nil
}

// editFilter keeps the default value, the dimensions and the unit, which the form does not show.
func editFilter(r *page.Request) (page.Outcome, error) {
	f, err := filterInURL(r)
	if err != nil {
		return page.Outcome{}, err
	}
	m := &f.MetricTransformations[0]
	m.MetricNamespace, m.MetricName = new(r.Value("metricNamespace")), new(r.Value("metricName"))
	m.MetricValue = new(r.Value("metricValue"))
	_, err = page.Wire[wire.PutMetricFilterOutput](r, "logs:PutMetricFilter", &wire.PutMetricFilterInput{
		LogGroupName: new(r.Value("name")), FilterName: f.FilterName, MetricTransformations: f.MetricTransformations,
		FilterPattern: new(textfield.Value(r, "filterPattern", query.Val(f.FilterPattern)))})
	return page.Done(Link(r.Value("name")).URL, "Saved the metric filter."), err
}

func putFilter(r *page.Request) (page.Outcome, error) {
	metric := input{}
	for _, name := range []string{"metricNamespace", "metricName", "metricValue"} {
		metric[name] = r.Value(name)
	}
	return change(r, "logs:PutMetricFilter", input{"filterName": r.Value("filterName"),
		"filterPattern": r.Value("filterPattern"), "metricTransformations": []input{metric}}, "Saved the metric filter.")
}

func deleteFilterForm(r *page.Request) (*ui.Page, error) {
	return confirm(r, "the metric filter "+r.FormValue("filter"),
		"Its metric gets no more values, but keeps the old ones.", "logs:DeleteMetricFilter")
}

func deleteFilter(r *page.Request) (page.Outcome, error) {
	return change(r, "logs:DeleteMetricFilter", input{"filterName": r.FormValue("filter")}, "Deleted the metric filter.")
}
