// Package owner links a resource to the stack or the Auto Scaling group that manages it.
//
// The sections of tags link the owner by themselves. To name it at the top of a page too, or to warn in a form, wrap
// the page's builder:
//
//	o.Form("/volumes/delete", owner.EC2.Mark(deleteForm), remove)
//	o.Page("/alarms/detail", owner.Of("AWS::CloudWatch::").Mark(detail))
//
// An owner is only a hint, so a lookup that fails or is not allowed finds none.
package owner

import (
	"cmp"
	"strings"

	"eucad/api/console/history"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
)

const (
	stackIDTag = "aws:cloudformation:stack-id"
	stackTag   = "aws:cloudformation:stack-name"
	groupTag   = "aws:autoscaling:groupName"
)

// An Owner manages a resource. The instances of a stack's group have both fields, and most resources have neither.
type Owner struct {
	Stack string // its ID
	Group string
}

// FromTags returns the owner of an EC2 resource.
func FromTags(tags []wire.Tag) (o Owner) {
	for _, t := range tags {
		o.read(query.Val(t.Key), query.Val(t.Value))
	}
	return o
}

func (o *Owner) read(key, value string) {
	switch key {
	case stackIDTag:
		o.Stack = value
	case groupTag:
		o.Group = value
	}
}

// Link returns a link to the group, or else to the stack, for a list. It is the zero Value if there is no owner.
func (o Owner) Link() ui.Value {
	switch {
	case o.Group != "":
		return groupLink(o.Group)
	case o.Stack != "":
		return StackLink(o.Stack)
	}
	return ui.Value{}
}

// StackLink returns a link to the page of the stack that has an ID or a name.
func StackLink(id string) ui.Value {
	name := id
	if parts := strings.Split(id, "/"); len(parts) == 3 {
		name = parts[1]
	}
	return ui.Link(name, page.URL("/stacks/detail", "name", id))
}

func groupLink(name string) ui.Value {
	return ui.Link(name, page.URL("/auto-scaling-groups/detail", "name", name))
}

// TagValue returns the value of a tag, as a link if it names an owner.
func TagValue(key, value string) ui.Value {
	v := ui.Text(value)
	switch key {
	case stackIDTag, stackTag:
		v.URL = StackLink(value).URL
	case groupTag:
		v.URL = groupLink(value).URL
	}
	return v
}

// IsSystemTag reports whether a service has set a tag, which users then cannot change.
func IsSystemTag(key string) bool { return strings.HasPrefix(strings.ToLower(key), "aws:") }

// Mark returns build with a notice about the owners of the page's resources. In a form, the notice is a warning.
// Any other page also gets a link to the event history of its resource.
func (find Finder) Mark(build page.Builder) page.Builder {
	return func(r *page.Request) (*ui.Page, error) {
		p, err := build(r)
		if err == nil {
			Add(p, find(r)...)
			history.Offer(r, p, cmp.Or(r.PathValue("bucket"), r.FormValue("arn"), names(r)[0]))
		}
		return p, err
	}
}

// Add is Mark for a page that already knows the owners.
func Add(p *ui.Page, owners ...Owner) {
	var notices []ui.Component
	seen := map[string]bool{"": true}
	for _, o := range owners {
		if key := cmp.Or(o.Group, o.Stack); !seen[key] {
			seen[key], notices = true, append(notices, o.notice(p.Form != nil))
		}
	}
	p.Body = append(notices, p.Body...)
}

func (o Owner) notice(warn bool) ui.Notice {
	link := o.Link()
	kind, open := "stack", "Open the stack"
	warning := "Update the stack instead. After a change or a deletion here, the stack differs from its template, " +
		"and its next update can fail or undo the change."
	if o.Group != "" {
		kind, open = "Auto Scaling group", "Open the group"
		warning = "The group replaces an instance that is stopped or terminated, and the new one does not have changes " +
			"made here. Change the group's capacity or its launch template instead."
	}
	n := ui.Notice{Tone: ui.Neutral, Title: "Managed by the " + kind + " " + link.Text,
		Actions: []ui.Action{{Label: open, URL: link.URL}}}
	if warn {
		n.Tone, n.Text = ui.Warning, warning
	}
	return n
}
