package lookup

import (
	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
)

// ServiceTag marks a stack as a web service. The stack passes it on to its resources.
const ServiceTag = "web-service"

// ServiceLink returns a link to the page of the web service whose stack has an ID.
func ServiceLink(stack string) ui.Value {
	return ui.Link(owner.StackLink(stack).Text, page.URL("/web-services/detail", "name", stack))
}

// MarkOwner is owner.Add for a group or a launch template. Those of a web service are meant to be changed outside
// their stack, so they get no warning.
func MarkOwner(p *ui.Page, tags []wire.Tag) {
	o := owner.FromTags(tags)
	for _, t := range tags {
		if query.Val(t.Key) == ServiceTag && o.Stack != "" {
			link := ServiceLink(o.Stack)
			p.Body = append([]ui.Component{ui.Notice{Tone: ui.Neutral, Title: "Part of the web service " + link.Text,
				Actions: []ui.Action{{Label: "Open the web service", URL: link.URL}}}}, p.Body...)
			return
		}
	}
	owner.Add(p, o)
}
