// Package webservice has the console's pages for web services: Auto Scaling groups behind load balancers.
//
// A service is a CloudFormation stack with a tag, so a failed creation is rolled back, and deletion is one step. A
// release is not an update of the stack, whose rolling update would need signals from the guests to notice a broken
// version. It is an instance refresh, which waits for the load balancer's health checks.
package webservice

import (
	"cmp"
	"slices"
	"strings"

	"eucad/api/cloudformation/wire"
	"eucad/api/console/cache"
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/scaling"
	"eucad/api/console/stack"
	"eucad/api/console/ui"
	"eucad/api/query"
)

// Register adds the pages.
func Register(o page.Router, s scaling.Sources) {
	p := pages{s}
	o.Page("/web-services", p.list)
	o.Form("/web-services/create", createForm, create)
	o.Page("/web-services/detail", p.detail)
	o.Form("/web-services/release", releaseForm, release)
	o.Form("/web-services/return", returnForm, returnToVersion)
}

type pages struct{ scaling.Sources }

var parent = ui.Link("Web services", "/web-services")

// The logical IDs in template.yaml.
const (
	balancerID = "Balancer"
	groupID    = "Servers"
)

// A service is a stack with its resources.
type service struct {
	wire.Stack
	resources []wire.StackResource
}

func isService(s wire.Stack) bool {
	return s.ParentId == nil && slices.ContainsFunc(s.Tags, func(t wire.Tag) bool { return *t.Key == lookup.ServiceTag })
}

func read(r *page.Request, s wire.Stack) (*service, error) {
	out, err := r.Call[wire.DescribeStackResourcesOutput](&wire.DescribeStackResourcesInput{StackName: s.StackId})
	return &service{s, out.StackResources}, err
}

func fromURL(r *page.Request) (*service, error) {
	s, err := stack.FromURL(r)
	if err != nil || !isService(*s) {
		return nil, cmp.Or(err, page.ErrNotFound)
	}
	return read(r, *s)
}

// physical returns the ID of a resource, or "" if it has not been created or is being deleted.
func (s *service) physical(logicalID string) string {
	for _, x := range s.resources {
		if *x.LogicalResourceId == logicalID && !strings.HasPrefix(*x.ResourceStatus, "DELETE") {
			return query.Val(x.PhysicalResourceId)
		}
	}
	return ""
}

func (p pages) list(r *page.Request) (*ui.Page, error) {
	create := r.Action("Create web service", "/web-services/create", "cloudformation:CreateStack")
	t := ui.Table{Label: parent.Text, Columns: []string{"Name", "Health", "URL", "Created"},
		Empty: ui.Empty{Actions: []ui.Action{create}, Text: "No web services yet. A web service runs an image on several " +
			"instances behind a load balancer. It replaces those that fail, and adds more under load."}}
	read := func(rows *page.Rows) error {
		stacks, err := stack.List(r)
		for _, s := range slices.DeleteFunc(stacks, func(s wire.Stack) bool { return !isService(s) }) {
			var url ui.Value
			for _, o := range s.Outputs {
				if *o.OutputKey == "URL" {
					url = ui.Mono(query.Val(o.OutputValue))
				}
			}
			rows.Add(*s.StackId, lookup.ServiceLink(*s.StackId), stackBadge(&s), url, ui.Time(*s.CreationTime))
		}
		return err
	}
	t, _, err := r.Paged(t, page.Listing{Read: read, Watch: cache.Tables("cloudformation_stack")})
	if err != nil {
		return nil, err
	}
	p.fillHealth(r, t.Rows)
	return &ui.Page{Title: parent.Text, Live: true, Body: []ui.Component{t},
		Actions: []ui.Action{create.As(ui.Primary)}}, nil
}
