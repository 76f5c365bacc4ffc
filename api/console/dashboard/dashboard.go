// Package dashboard has the console's pages for CloudWatch dashboards, which it draws from their JSON.
//
// Widgets keep their order and roughly their width, and are as high as their content. One that cannot be drawn says why
// in its place.
package dashboard

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"eucad/api/cloudwatch/wire"
	"eucad/api/console/cache"
	"eucad/api/console/chart"
	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/query"
	"eucad/store/base/clock"
	"eucad/store/cloud"
)

// Register adds the pages.
func Register(o page.Router) {
	owned := owner.Of("AWS::CloudWatch::Dashboard")
	o.Page("/dashboards", list)
	o.Page("/dashboards/detail", owned.Mark(detail))
	o.Form("/dashboards/create", createForm, create)
	o.Form("/dashboards/edit", owned.Mark(editForm), put)
	o.Form("/dashboards/delete", owned.Mark(deleteForm), remove)
}

var parent = ui.Link("Dashboards", "/dashboards")

// maxWidgets limits the calls that one page makes.
const maxWidgets = 50

// Link returns a link to a dashboard's page.
func Link(name string) ui.Value { return ui.Link(name, page.URL("/dashboards/detail", "name", name)) }

// List returns the account's dashboards.
func List(r *page.Request) ([]wire.DashboardEntry, error) {
	return page.Items(r, page.Collection[wire.DashboardEntry]{Name: "dashboards", Table: "cloudwatch_dashboard",
		Key:  func(x *wire.DashboardEntry) (id, order string) { return *x.DashboardArn, "" },
		List: func([]string) ([]wire.DashboardEntry, error) { return readAll(r) }})
}

func readAll(r *page.Request) ([]wire.DashboardEntry, error) {
	return r.All(&wire.ListDashboardsInput{},
		func(out *wire.ListDashboardsOutput) []wire.DashboardEntry { return out.DashboardEntries })
}

func list(r *page.Request) (*ui.Page, error) {
	create := r.Action("Create dashboard", "/dashboards/create", "cloudwatch:PutDashboard")
	t := ui.Table{Label: "Dashboards", Columns: []string{"Name", "Changed"},
		Empty: ui.Empty{Text: "No dashboards yet. Create one to see charts and alarms together.",
			Actions: []ui.Action{create}}}
	read := func(rows *page.Rows) error {
		all, err := List(r)
		for _, d := range all {
			rows.Add("", Link(*d.DashboardName), ui.Time(*d.LastModified))
		}
		return err
	}
	t, _, err := r.Paged(t, page.Listing{Read: read, Watch: cache.Tables("cloudwatch_dashboard")})
	return &ui.Page{Title: "Dashboards", Live: true, Body: []ui.Component{t},
		Actions: []ui.Action{create.As(ui.Primary)}}, err
}

func source(r *page.Request) (string, error) {
	out, err := r.Call[wire.GetDashboardOutput](&wire.GetDashboardInput{DashboardName: r.Optional("name")})
	return query.Val(out.DashboardBody), err
}

type document struct {
	Start   string
	Widgets []widget
}

// length returns the duration of a relative start such as -PT3H or -P1W, or 0.
func (d *document) length() time.Duration {
	text, _ := strings.CutPrefix(strings.ToLower(d.Start), "-p")
	length, _ := clock.ParseDuration(strings.Replace(text, "t", "", 1))
	if strings.HasSuffix(text, "m") && !strings.Contains(text, "t") { // months
		return 30 * 24 * time.Hour
	}
	return length
}

var grid = ui.Parse(`<div class="dashboard">
{{- range .}}<div class="widget span-{{.Span}}">{{with .Title}}<h3>{{.}}</h3>{{end}}{{render .Body}}</div>{{end -}}
</div>`)

type cell struct {
	Span  int // of 12 columns
	Title string
	Body  ui.Component
}

func detail(r *page.Request) (*ui.Page, error) {
	text, err := source(r)
	if err != nil {
		return nil, err
	}
	name := r.Value("name")
	p := &ui.Page{Title: name, Parent: parent, Live: true, Styles: []string{"dashboard.css"}, Actions: []ui.Action{
		r.Action("Edit", page.URL("/dashboards/edit", "name", name), "cloudwatch:PutDashboard"),
		r.Action("Delete", page.URL("/dashboards/delete", "name", name), "cloudwatch:DeleteDashboards").As(ui.Danger)}}
	var d document
	if err := json.Unmarshal([]byte(text), &d); err != nil {
		p.Body = []ui.Component{undrawn(err)}
		return p, nil
	}
	if !slices.ContainsFunc(d.Widgets, func(w widget) bool { return w.Y == nil }) {
		slices.SortStableFunc(d.Widgets, func(a, b widget) int {
			return cmp.Or(cmp.Compare(*a.Y, *b.Y), cmp.Compare(a.X, b.X))
		})
	}
	if len(d.Widgets) > maxWidgets {
		p.Intro = fmt.Sprintf("These are the first %d of %d widgets.", maxWidgets, len(d.Widgets))
		d.Widgets = d.Widgets[:maxWidgets]
	}
	window := chart.WindowOf(r, d.length())
	var cells []cell
	for _, w := range d.Widgets {
		cells = append(cells, w.draw(r, window))
	}
	p.Body = []ui.Component{window.Box(r, ui.Custom{Template: grid, Data: cells})}
	return p, nil
}

const example = `{"widgets": [
  {"type": "metric", "width": 24, "properties": {"title": "CPU", "region": %q, "metrics": [
    [{"expression": "SEARCH('{AWS/EC2,InstanceId} MetricName=\"CPUUtilization\"', 'Average', 60)"}]
  ]}}
]}`

func form(body string, first ...ui.Field) *ui.Form {
	return &ui.Form{Submit: "Save", Permission: "cloudwatch:PutDashboard", Fields: append(first,
		ui.Field{Name: "DashboardBody", Label: "Source", Type: ui.TextArea, Value: body, Required: true,
			Help: "CloudWatch's dashboard body, in JSON.", Causes: []string{"dashboard body"}})}
}

func createForm(r *page.Request) (*ui.Page, error) {
	return &ui.Page{Title: "Create dashboard", Parent: parent, Form: form(fmt.Sprintf(example, r.Site.Region),
		ui.Field{Name: "name", Label: "Name", Required: true, Causes: []string{"DashboardName"}})}, nil
}

func create(r *page.Request) (page.Outcome, error) {
	if _, err := source(r); !strings.Contains(cloud.FaultCode(err), "NotFound") { // PutDashboard would replace it
		return page.Outcome{}, cmp.Or(err, page.Invalid("name", "A dashboard with this name already exists."))
	}
	return put(r)
}

func editForm(r *page.Request) (*ui.Page, error) {
	text, err := source(r)
	return &ui.Page{Title: "Edit dashboard", Parent: Link(r.Value("name")), Form: form(text)}, err
}

func put(r *page.Request) (page.Outcome, error) {
	name := r.Value("name")
	err := r.Exec(&wire.PutDashboardInput{DashboardName: &name, DashboardBody: new(r.Text("DashboardBody"))})
	return page.Done(Link(name).URL, "Saved the dashboard %s.", name), err
}

func deleteForm(r *page.Request) (*ui.Page, error) {
	dashboard := Link(r.Value("name"))
	return ui.Confirmation{Verb: "Delete", What: "dashboard", Parent: dashboard, Items: []ui.Value{dashboard},
		Permission: "cloudwatch:DeleteDashboards", Effect: "Its metrics and alarms remain."}.Page(), nil
}

func remove(r *page.Request) (page.Outcome, error) {
	err := r.Exec(&wire.DeleteDashboardsInput{DashboardNames: []string{r.Value("name")}})
	return page.Done(parent.URL, "Deleted the dashboard %s.", r.Value("name")), err
}
