package lookup

import (
	"slices"

	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
)

// ServiceTag marks a stack as a web service. The stack passes it on to its resources.
const ServiceTag = "web-service"

// ServiceGroup is the logical ID of the security group of a web service's instances.
const ServiceGroup = "ServerAccess"

// ServiceLink returns a link to the page of the web service whose stack has an ID.
func ServiceLink(stack string) ui.Value {
	return ui.Link(owner.StackLink(stack).Text, page.URL("/web-services/detail", "name", stack))
}

// MarkOwner is owner.Add for a group or a launch template. Those of a web service are meant to be changed outside
// their stack, so they get no warning.
func MarkOwner(p *ui.Page, tags []wire.Tag) {
	stack := ServiceOf(tags)
	if stack == "" {
		owner.Add(p, owner.FromTags(tags))
		return
	}
	link := ServiceLink(stack)
	p.Body = append([]ui.Component{ui.Notice{Tone: ui.Neutral, Title: "Part of the web service " + link.Text,
		Actions: []ui.Action{{Label: "Open the web service", URL: link.URL}}}}, p.Body...)
}

// ServiceOf returns the ID of the web service's stack that a resource belongs to, or "".
func ServiceOf(tags []wire.Tag) string {
	if !slices.ContainsFunc(tags, func(t wire.Tag) bool { return query.Val(t.Key) == ServiceTag }) {
		return ""
	}
	return owner.FromTags(tags).Stack
}
