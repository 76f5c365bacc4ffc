package loggroup

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"eucad/api/console/page"
	"eucad/api/console/textfield"
	"eucad/api/console/ui"
	"eucad/api/logs/wire"
	"eucad/api/query"
)

func filters(r *page.Request, group string) ui.Section {
	t := ui.Table{Label: "Metric filters", Columns: []string{"Name", "Pattern", "Metric", "Value", ""},
		Empty: ui.Empty{Text: "No metric filters. Add one to count events, or to chart a number in them."}}
	all, err := r.All(&wire.DescribeMetricFiltersInput{LogGroupName: &group},
		func(out *wire.DescribeMetricFiltersOutput) []wire.MetricFilter { return out.MetricFilters })
	if err != nil {
		return ui.Box(t.Label, ui.Failed(err))
	}
	for _, f := range all {
		m := f.MetricTransformations[0]
		edit := r.Action("Edit filter", url(r, "edit-filter", "filter", *f.FilterName), "logs:PutMetricFilter")
		remove := r.Action("Delete filter", url(r, "delete-filter", "filter", *f.FilterName), "logs:DeleteMetricFilter")
		t.Add("", ui.Text(*f.FilterName), ui.Mono(*f.FilterPattern),
			ui.Value{Text: *m.MetricName, Note: *m.MetricNamespace},
			ui.Mono(*m.MetricValue), ui.Buttons(edit, remove))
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
	p.Form.Submit = "Add"
	p.Form.Fields = slices.Insert(p.Form.Fields, 0, ui.Field{Name: "filterName", Label: "Name", Required: true})
	return p, nil
}

// findFilter returns the group's filter of a name. It is the first with that prefix.
func findFilter(r *page.Request, name string) (wire.MetricFilter, error) {
	out, err := r.Call[wire.DescribeMetricFiltersOutput](
		&wire.DescribeMetricFiltersInput{LogGroupName: new(r.Value("name")), FilterNamePrefix: &name})
	for _, f := range out.MetricFilters {
		if *f.FilterName == name {
			return f, nil
		}
	}
	return wire.MetricFilter{}, cmp.Or(err, page.ErrNotFound)
}

func editFilterForm(r *page.Request) (*ui.Page, error) {
	f, err := findFilter(r, r.FormValue("filter"))
	if err != nil {
		return nil, err
	}
	return filterPage(r, "Edit the metric filter "+*f.FilterName, f), nil
}

// editFilter keeps the default value, the dimensions and the unit, which the form does not show.
func editFilter(r *page.Request) (page.Outcome, error) {
	f, err := findFilter(r, r.FormValue("filter"))
	if err != nil {
		return page.Outcome{}, err
	}
	return saveFilter(r, f)
}

func createFilter(r *page.Request) (page.Outcome, error) {
	name := r.Value("filterName")
	switch _, err := findFilter(r, name); { // PutMetricFilter would replace it
	case name == "" || strings.ContainsAny(name, ":*"):
		return page.Outcome{}, page.Invalid("filterName", "Enter a name without : and *.")
	case err == nil:
		return page.Outcome{}, page.Invalid("filterName", "A metric filter with this name already exists.")
	case !errors.Is(err, page.ErrNotFound):
		return page.Outcome{}, err
	}
	return saveFilter(r, wire.MetricFilter{FilterName: &name, MetricTransformations: []wire.MetricTransformation{{}}})
}

// saveFilter saves f with the posted fields.
func saveFilter(r *page.Request, f wire.MetricFilter) (page.Outcome, error) {
	m := f.MetricTransformations[0]
	m.MetricNamespace, m.MetricName = new(r.Value("metricNamespace")), new(r.Value("metricName"))
	m.MetricValue = new(r.Value("metricValue"))
	return change(r, &wire.PutMetricFilterInput{LogGroupName: r.Optional("name"), FilterName: f.FilterName,
		FilterPattern:         new(textfield.Value(r, "filterPattern", query.Val(f.FilterPattern))),
		MetricTransformations: []wire.MetricTransformation{m}}, "Saved the metric filter.")
}

func deleteFilterForm(r *page.Request) (*ui.Page, error) {
	return ui.Confirmation{Verb: "Delete", What: "the metric filter " + r.FormValue("filter"),
		Parent: Link(r.Value("name")), Permission: "logs:DeleteMetricFilter",
		Effect: "Its metric gets no more values, but keeps the old ones."}.Page(), nil
}

func deleteFilter(r *page.Request) (page.Outcome, error) {
	return change(r, &wire.DeleteMetricFilterInput{LogGroupName: r.Optional("name"),
		FilterName: new(r.FormValue("filter"))},
		"Deleted the metric filter.")
}
