// Package parameter has the console's pages for Parameter Store.
//
// A parameter's name is in the query of its URLs, because as a path it could have segments such as "..".
// The value of a SecureString is only ever in the answer to a POST that asks for it.
package parameter

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"eucad/api/console/cache"
	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/query"
	"eucad/api/ssm/wire"
)

// Register adds the pages.
func Register(o page.Router) {
	owned := owner.Of("AWS::SSM::Parameter")
	o.Page("/parameters", list)
	o.Page("/parameters/detail", owned.Mark(detail))
	o.Action("/parameters/detail", reveal)
	o.Form("/parameters/create", createForm, create)
	o.Form("/parameters/edit", owned.Mark(editForm), edit)
	o.Form("/parameters/delete", owned.Mark(deleteForm), remove)
	tagEditor.Register(o)
}

var parent = ui.Link("Parameters", "/parameters")

const (
	secure = "SecureString"

	maxListed = 2000
)

func link(name string) ui.Value { return ui.Link(name, page.URL("/parameters/detail", "name", name)) }

// collect returns the first parameters that filters select, and whether there are more.
func collect(r *page.Request, filters ...wire.ParameterStringFilter) ([]wire.ParameterMetadata, bool, error) {
	return r.First(maxListed, &wire.DescribeParametersInput{ParameterFilters: filters, MaxResults: new(int64(50))},
		func(out *wire.DescribeParametersOutput) []wire.ParameterMetadata { return out.Parameters })
}

func byName(option, text string) wire.ParameterStringFilter {
	return wire.ParameterStringFilter{Key: new("Name"), Option: &option, Values: []string{text}}
}

// describe returns the parameter that the URL names, without its value.
func describe(r *page.Request) (*wire.ParameterMetadata, error) {
	found, _, err := collect(r, byName("Equals", r.Value("name")))
	if err != nil || len(found) == 0 {
		return nil, cmp.Or(err, page.ErrNotFound)
	}
	return &found[0], nil
}

// read returns a version with its value. name can end in a colon and a version number.
func read(r *page.Request, name string, decrypt bool) (*wire.Parameter, error) {
	out, err := r.Call[wire.GetParameterOutput](&wire.GetParameterInput{Name: &name, WithDecryption: &decrypt})
	return out.Parameter, err
}

// Key returns the ID of a parameter's row; see page.Collection.
func Key(r *page.Request, name string) string {
	return r.Session.Viewer.Account + "/" + strings.TrimPrefix(name, "/")
}

func first(r *page.Request) ([]wire.ParameterMetadata, bool, error) {
	return page.FirstItems(r, page.Collection[wire.ParameterMetadata]{Name: "first parameters", Table: "ssm_parameter",
		Key:  func(x *wire.ParameterMetadata) (id, order string) { return Key(r, *x.Name), "" },
		List: func([]string) ([]wire.ParameterMetadata, error) { return page.OrMore(collect(r)) }})
}

func list(r *page.Request) (*ui.Page, error) {
	create := r.Action("Create parameter", "/parameters/create", "ssm:PutParameter")
	t := ui.Table{Label: "Parameters", Columns: []string{"Name", "Type", "Version", "Description", "Modified"},
		Bulk: []ui.Action{r.Action("Delete", "/parameters/delete", "ssm:DeleteParameter").As(ui.Danger)},
		Empty: ui.Empty{Text: "No parameters yet. Create one to store a setting or a secret for your programs.",
			Actions: []ui.Action{create}}}
	read := func(rows *page.Rows) error {
		parameters, more, err := first(r)
		if rows.Search != "" {
			parameters, more, err = collect(r, byName("Contains", rows.Search))
		}
		for _, v := range parameters {
			rows.Add(*v.Name, link(*v.Name), ui.Text(*v.Type), ui.Number(*v.Version),
				ui.Text(query.Val(v.Description)), ui.Time(*v.LastModifiedDate))
		}
		rows.More = more
		return err
	}
	t, listed, err := r.Paged(t, page.Listing{Read: read, Filters: []string{"Type"},
		Watch: cache.Tables("ssm_parameter")})
	if err != nil {
		return nil, err
	}
	p := &ui.Page{Title: "Parameters", Live: !listed.More, Body: []ui.Component{t},
		Actions: []ui.Action{create.As(ui.Primary)}}
	if listed.More {
		p.Intro = "These are the first " + strconv.Itoa(listed.Count) +
			". Search for a part of a name to find others."
	}
	return p, nil
}

func detail(r *page.Request) (*ui.Page, error) {
	v, err := describe(r)
	if err != nil {
		return nil, err
	}
	var d ui.Details
	d.Add("Description", ui.Text(query.Val(v.Description)))
	d.Add("Type", ui.Text(*v.Type))
	if *v.Type == secure {
		d.Add("KMS key", ui.Mono(query.Val(v.KeyId)))
	}
	d.Add("Tier", ui.Text(query.Val(v.Tier)))
	d.Add("Version", ui.Number(*v.Version))
	d.Add("Modified", ui.Time(*v.LastModifiedDate))
	d.Add("ARN", ui.Mono(query.Val(v.ARN)))
	return &ui.Page{Title: *v.Name, Parent: parent,
		Body: []ui.Component{ui.Box("Details", d, value(r, *v.Name)), history(r, *v.Name), tags(r, *v.Name)},
		Actions: []ui.Action{
			r.Action("Edit", page.URL("/parameters/edit", "name", *v.Name), "ssm:PutParameter").As(ui.Primary),
			r.Action("Delete", page.URL("/parameters/delete", "id", *v.Name), "ssm:DeleteParameter").As(ui.Danger),
		}}, nil
}

func revealButton(r *page.Request, label, name string, version int64) ui.Action {
	url := page.URL("/parameters/detail", "name", name, "version", strconv.FormatInt(version, 10))
	return r.Action(label, url, "ssm:GetParameter").Immediate()
}

func value(r *page.Request, name string) ui.Component {
	v, err := read(r, name, false)
	switch {
	case err != nil:
		return ui.Failed(err)
	case *v.Type == secure:
		return ui.Notice{Tone: ui.Neutral, Text: "The value is encrypted.",
			Actions: []ui.Action{revealButton(r, "Show value", name, *v.Version)}}
	}
	return ui.Code{Label: "Value", Text: query.Val(v.Value)}
}

func history(r *page.Request, name string) ui.Section {
	versions, err := r.All(&wire.GetParameterHistoryInput{Name: &name}, // 100 at most
		func(out *wire.GetParameterHistoryOutput) []wire.ParameterHistory { return out.Parameters })
	if err != nil {
		return ui.Box("History", ui.Failed(err))
	}
	t := ui.Table{Label: "History", Columns: []string{"Version", "Value", "Labels", "Modified", "By"}}
	for _, v := range slices.Backward(versions) {
		value := ui.Mono(query.Val(v.Value))
		if *v.Type == secure {
			value = ui.Buttons(revealButton(r, "Show version "+strconv.FormatInt(*v.Version, 10), name, *v.Version))
		}
		var labels []ui.Value
		for _, label := range v.Labels {
			labels = append(labels, ui.Text(label))
		}
		t.Add("", ui.Number(*v.Version), value, ui.List(labels...),
			ui.Time(*v.LastModifiedDate), ui.Mono(query.Val(v.LastModifiedUser)))
	}
	options := "-parameter-version --name=" + name + " --parameter-version N --labels LABEL" // a name needs no quotes
	return ui.Box("History", t,
		ui.Code{Label: "Add or remove a label with", Text: "aws ssm label" + options + "\naws ssm unlabel" + options})
}

func reveal(r *page.Request) (page.Outcome, error) {
	v, err := read(r, r.Value("name")+":"+r.Value("version"), true)
	if err != nil {
		return page.Outcome{}, err
	}
	return page.Outcome{Page: &ui.Page{Title: "Version " + strconv.FormatInt(*v.Version, 10), Parent: link(*v.Name),
		Body:    []ui.Component{ui.Code{Label: "Value", Text: query.Val(v.Value)}},
		Actions: []ui.Action{r.Action("Hide value", link(*v.Name).URL, "")}}}, nil
}
