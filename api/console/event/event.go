// Package event has the console's pages for EventBridge. Their URLs have a rule's or a bus's ARN in the parameter name.
package event

import (
	"strings"

	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/tagform"
	"eucad/api/console/ui"
	"eucad/api/events/wire"
)

const root = "/event-rules"

// Register adds the pages.
func Register(o page.Router) {
	owned := owner.Converted("AWS::Events::", physicalID)
	o.Page(root, list)
	o.Page(root+"/rule", owned.Mark(ruleDetail))
	o.Form(root+"/create", createForm, create)
	o.Form(root+"/edit", owned.Mark(editForm), edit)
	o.Action(root+"/enable", enable)
	o.Action(root+"/disable", disable)
	o.Form(root+"/delete", owned.Mark(deleteForm), remove)
	o.Form(root+"/add-target", owned.Mark(targetForm), addTarget)
	o.Form(root+"/edit-target", owned.Mark(editTargetForm), editTarget)
	o.Form(root+"/remove-target", owned.Mark(removeTargetForm), removeTarget)
	o.Page(root+"/bus", owned.Mark(busDetail))
	o.Form(root+"/create-bus", createBusForm, createBus)
	o.Form(root+"/edit-bus", owned.Mark(editBusForm), editBus)
	o.Form(root+"/delete-bus", owned.Mark(deleteBusForm), deleteBus)
	o.Form(root+"/policy", policyForm, putPolicy)
	o.Form(root+"/send", sendForm, send)
	tagEditor.Register(o)
}

var parent = ui.Link("Event rules", root)

const (
	defaultBus     = "default"
	nameCharacters = ".-_" // besides letters and digits
)

// split returns the names in the ARN of a rule or a bus.
func split(arn string) (bus, rule string) {
	if _, bus, ok := strings.Cut(arn, ":event-bus/"); ok {
		return bus, ""
	}
	_, path, _ := strings.Cut(arn, ":rule/")
	if bus, rule, ok := strings.Cut(path, "/"); ok {
		return bus, rule
	}
	return defaultBus, path
}

// physicalID returns how a stack names a rule or a bus.
func physicalID(_ *page.Request, arn string) string {
	bus, rule := split(arn)
	if rule == "" {
		return bus
	} else if bus == defaultBus {
		return rule
	}
	return bus + "|" + rule
}

// Link returns a link to the rule or the bus that has an ARN.
func Link(arn string) ui.Value {
	bus, rule := split(arn)
	if rule == "" {
		return ui.Link(bus, page.URL(root+"/bus", "name", arn))
	}
	return ui.Link(rule, page.URL(root+"/rule", "name", arn))
}

// current returns the link to the rule or bus of the request.
func current(r *page.Request) ui.Value { return Link(r.Value("name")) }

func button(r *page.Request, label, path, permission string) ui.Action {
	return r.Action(label, page.URL(root+path, "name", r.Value("name")), permission)
}

var tagEditor = tagform.Editor{
	Path: root, Link: Link, AddAction: "events:TagResource", RemoveAction: "events:UntagResource",
	AddInput: func(arn string, t tagform.Tag) any {
		return &wire.TagResourceInput{ResourceARN: &arn, Tags: []wire.Tag{{Key: &t.Key, Value: &t.Value}}}
	},
	RemoveInput: func(arn, key string) any { return &wire.UntagResourceInput{ResourceARN: &arn, TagKeys: []string{key}} },
	Read:        readTags,
}

func readTags(r *page.Request, arn string) ([]tagform.Tag, error) {
	out, err := r.Call[wire.ListTagsForResourceOutput](&wire.ListTagsForResourceInput{ResourceARN: &arn})
	return tagform.From(out.Tags), err
}

func tags(r *page.Request, arn string) ui.Section {
	all, err := readTags(r, arn)
	return tagEditor.Section(r, arn, all, err)
}

// names returns those of the request's bus and rule.
func names(r *page.Request) (bus, rule *string) {
	b, name := split(r.Value("name"))
	return &b, &name
}

// list shows the rules of the default bus, and the other buses.
func list(r *page.Request) (*ui.Page, error) {
	rules, err := ruleTable(r, defaultBus)
	if err != nil {
		return nil, err
	}
	return &ui.Page{Title: parent.Text, Intro: "These rules are on the default bus, which receives the cloud's events.",
		Actions: []ui.Action{r.Action("Create rule", root+"/create", "events:PutRule").As(ui.Primary)},
		Body:    []ui.Component{rules, buses(r)}}, nil
}
