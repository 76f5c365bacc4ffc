// Package home has the page on which a session starts: what needs attention, the use of quotas, and first steps.
//
// Its cost must not grow with the account's instances, so each call is one that the store answers from a count or an
// index. A part that the user may not read is left out, and the others are still shown.
package home

import (
	"context"

	"eucad/api/console/balancer"
	"eucad/api/console/page"
	"eucad/api/console/quota"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
)

// Sources supply what no public API has.
type Sources struct {
	Balancers balancer.Sources

	// VolumesHealthy reports whether no volume of the cloud is impaired, which spares the page a look at each one.
	VolumesHealthy func(context.Context) bool
}

// Register adds the page.
func Register(o page.Router, s Sources) { o.Page("/{$}", s.show) }

func (s Sources) show(r *page.Request) (*ui.Page, error) {
	var uses []quota.Use
	var usesErr error
	if r.May(quota.UsagePermission) {
		uses, usesErr = quota.Usage(r)
	}
	p := &ui.Page{Title: "Home", Live: true, Styles: []string{"home.css"}}
	launch := r.Action("Launch instance", "/instances/launch", "ec2:RunInstances")
	serve := r.Action("Create web service", "/web-services/create", "cloudformation:CreateStack")
	if launch.Disabled == "" && isEmpty(r) {
		p.Body = append(p.Body, firstSteps(r, launch.As(ui.Primary), serve))
	} else if launch.Disabled == "" {
		p.Actions = []ui.Action{serve, launch.As(ui.Primary)}
	}
	if viewer := r.Session.Viewer; viewer.Operator {
		p.Intro = "This page covers only the account " + viewer.AccountName + ", and not the hosts or other accounts."
		p.Actions = append([]ui.Action{r.Action("Overview of the cloud", "/operator", "")}, p.Actions...)
	}
	p.Body = append(p.Body, attention(r, s.checks(uses, usesErr)), usage(r, uses), services(r))
	return p, nil
}

// isEmpty reports whether the account runs nothing. Each instance and each load balancer has a network interface, and
// unlike instances, these are paged by the store.
func isEmpty(r *page.Request) bool {
	const action = "ec2:DescribeNetworkInterfaces"
	if !r.May(action) {
		return false
	}
	out, err := r.Call[wire.DescribeNetworkInterfacesOutput](
		&wire.DescribeNetworkInterfacesInput{MaxResults: new(int64(5))})
	return err == nil && len(out.NetworkInterfaces) == 0
}

func firstSteps(r *page.Request, launch, serve ui.Action) ui.Component {
	step := func(title, text string, action ui.Action) ui.Section {
		return ui.Box(title, ui.Empty{Text: text, Actions: []ui.Action{action}})
	}
	return ui.Columns{
		step("Start with a virtual machine", "Launch an instance from an image, and log in to it with SSH or in the "+
			"browser.", launch),
		step("Run a web service", "Create a load balancer and a group of instances that scales and replaces those "+
			"that fail.", serve),
		step("Use your own tools", "The AWS CLI, the SDKs and Terraform work with this cloud's endpoint and your "+
			"credentials.", r.Action("Set up the CLI", "/account", ""))}
}

// maxTiles is how many quotas the page shows. Those that are nearly used also need attention.
const maxTiles = 6

func usage(r *page.Request, uses []quota.Use) ui.Component {
	if len(uses) == 0 {
		return nil
	}
	var tiles ui.Details
	for _, u := range uses[:min(len(uses), maxTiles)] {
		tiles.Add(u.Link.Text, u.Amount)
	}
	return ui.Section{Title: "Usage against quotas", Body: []ui.Component{ui.Tiles(tiles)},
		Actions: []ui.Action{r.Action("All quotas", "/quotas", "")}}
}

// services lists the entries of the menu that the user may open.
func services(r *page.Request) ui.Component {
	var groups ui.Details
	for _, menu := range r.Session.Viewer.Menus() {
		var links []ui.Value
		for _, e := range menu.Entries {
			if r.May(e.Permission) {
				links = append(links, e.Link())
			}
		}
		if links != nil {
			groups.Add(menu.Title, ui.List(links...))
		}
	}
	return ui.Box("What you can use", groups)
}
