// Package launchtemplate has the console's pages for launch templates.
//
// A version cannot be changed, so an edit adds one. The form applies only the fields that the user has changed to a
// copy of the old version, and thus keeps the many settings that it does not show.
package launchtemplate

import (
	"cmp"
	"strconv"

	"eucad/api/console/cache"
	"eucad/api/console/history"
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/store/cloud"
)

// Register adds the pages.
func Register(o page.Router) {
	o.Page("/launch-templates", list)
	o.Form("/launch-templates/create", createForm, create)
	o.Page("/launch-templates/{id}", history.Linked(detail))
	o.Form("/launch-templates/{id}/edit", editForm, edit)
	o.Form("/launch-templates/{id}/launch", launchForm, launch)
	o.Form("/launch-templates/{id}/default", defaultForm, setDefault)
	o.Form("/launch-templates/{id}/delete-version", deleteVersionForm, deleteVersion)
	o.Form("/launch-templates/{id}/delete", deleteForm, remove)
}

var parent = ui.Link("Launch templates", "/launch-templates")

func linkTo(t *wire.LaunchTemplate) ui.Value {
	return ui.Link(*t.LaunchTemplateName, ui.Resource(*t.LaunchTemplateId).URL)
}

func number(n *int64) string { return strconv.FormatInt(*n, 10) }

// fromURL returns the template that the URL names, and its version. That is the latest if the URL names none.
func fromURL(r *page.Request) (*wire.LaunchTemplate, *wire.LaunchTemplateVersion, error) {
	id := r.PathValue("id")
	if cloud.CheckID("lt", id) != nil {
		return nil, nil, page.ErrNotFound
	}
	found, err := lookup.Templates(r, wire.DescribeLaunchTemplatesInput{LaunchTemplateIds: []string{id}})
	if len(found) == 0 {
		return nil, nil, cmp.Or(err, page.ErrNotFound)
	}
	v, err := lookup.TemplateVersion(r, id, cmp.Or(r.Value("version"), "$Latest"))
	return &found[0], v, err
}

// button leads to a form about a version.
func button(r *page.Request, label, path string, v *wire.LaunchTemplateVersion, permission string) ui.Action {
	return r.Action(label, page.URL(ui.Resource(*v.LaunchTemplateId).URL+path, "version", number(v.VersionNumber)),
		permission)
}

func list(r *page.Request) (*ui.Page, error) {
	create := r.Action("Create launch template", "/launch-templates/create", "ec2:CreateLaunchTemplate")
	t := ui.Table{Label: parent.Text, Columns: []string{"Name", "Default version", "Latest version", "Created"},
		Empty: ui.Empty{Actions: []ui.Action{create},
			Text: "No launch templates yet. A template keeps the settings of a launch. Auto Scaling groups need one."}}
	read := func(rows *page.Rows) error {
		templates, err := lookup.AllTemplates(r)
		for _, x := range templates {
			rows.Add("", ui.Named(*x.LaunchTemplateId, *x.LaunchTemplateName), ui.Number(*x.DefaultVersionNumber),
				ui.Number(*x.LatestVersionNumber), ui.Time(*x.CreateTime))
		}
		return err
	}
	t, _, err := r.Paged(t, page.Listing{Read: read, Watch: cache.Tables("launch_template")})
	return &ui.Page{Title: parent.Text, Live: true, Body: []ui.Component{t},
		Actions: []ui.Action{create.As(ui.Primary)}}, err
}
