// Package balancer has the console's pages for load balancers of all kinds, and for target groups.
//
// The parameter name of their URLs is what the API takes: the name of a Classic Load Balancer, and otherwise an ARN.
package balancer

import (
	"context"
	"net/url"
	"strings"

	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/textfield"
	"eucad/api/console/ui"
	"eucad/api/protocol"
	"eucad/api/query"
	"eucad/store/module/elb"
)

// Sources supply what no public API has. They check no permission, so pages call them only for a resource that the
// API has just described to the user.
type Sources struct {
	// Diagnose examines the targets of a target group or a Classic Load Balancer.
	Diagnose func(ctx context.Context, arn string) ([]elb.Diagnosis, error)

	// Examine says whether a load balancer or a target group can serve.
	Examine func(ctx context.Context, arn string) (elb.Report, error)

	// LogFailure returns why the access logs of a load balancer are not delivered, or "".
	LogFailure func(arn string) string
}

// Register adds the pages.
func Register(o page.Router, s Sources) {
	mark := owner.Of("AWS::ElasticLoadBalancing").Mark
	o.Page("/load-balancers", s.list)
	o.Page("/load-balancers/detail", mark(s.detail))
	o.Page("/load-balancers/classic", mark(s.classicDetail))
	o.Form("/load-balancers/create", createForm, create)
	o.Form("/load-balancers/delete", mark(deleteForm), remove)
	o.Form("/load-balancers/security-groups", mark(securityGroupsForm), setSecurityGroups)
	o.Form("/load-balancers/allow", mark(allowForm), allow)
	o.Form("/load-balancers/subnets", mark(subnetsForm), setSubnets)
	o.Form("/load-balancers/attributes", mark(attributesForm), setAttributes)
	o.Form("/load-balancers/register", registerForm, register)
	o.Form("/load-balancers/deregister", deregisterForm, deregister)
	o.Form("/load-balancers/health-check", mark(classicCheckForm), setClassicCheck)
	o.Page("/load-balancers/listener", mark(listenerDetail))
	o.Form("/load-balancers/add-listener", addListenerForm, addListener)
	o.Form("/load-balancers/edit-listener", mark(editListenerForm), editListener)
	o.Form("/load-balancers/delete-listener", mark(deleteListenerForm), deleteListener)
	o.Form("/load-balancers/default-action", mark(defaultActionForm), setDefaultAction)
	o.Form("/load-balancers/add-rule", addRuleForm, addRule)
	o.Form("/load-balancers/edit-rule", ruleOwner.Mark(editRuleForm), editRule)
	o.Form("/load-balancers/delete-rule", ruleOwner.Mark(deleteRuleForm), deleteRule)
	tagEditor(balancers).Register(o)

	o.Page("/target-groups", s.groupList)
	o.Page("/target-groups/detail", mark(s.groupDetail))
	o.Form("/target-groups/create", createGroupForm, createGroup)
	o.Form("/target-groups/delete", mark(deleteGroupForm), deleteGroup)
	o.Form("/target-groups/register", registerForm, register)
	o.Form("/target-groups/deregister", deregisterForm, deregister)
	o.Form("/target-groups/health-check", mark(groupCheckForm), setGroupCheck)
	o.Form("/target-groups/attributes", mark(attributesForm), setAttributes)
	tagEditor(groups).Register(o)
}

var (
	balancers = ui.Link("Load balancers", "/load-balancers")
	groups    = ui.Link("Target groups", "/target-groups")

	ruleOwner = owner.Converted("AWS::ElasticLoadBalancingV2::ListenerRule",
		func(r *page.Request, _ string) string { return r.Value("rule") })
)

// prefix is that of the permissions of both APIs.
const prefix = "elasticloadbalancing:"

func isClassic(name string) bool { return !strings.HasPrefix(name, "arn:") }

func isGroup(name string) bool { return strings.Contains(name, ":targetgroup/") }

// either returns the first text for a Classic Load Balancer, and otherwise the second.
func either(name, classic, other string) string {
	if isClassic(name) {
		return classic
	}
	return other
}

// Link leads to the page of a load balancer, a listener or a target group.
func Link(name string) ui.Value {
	text, path := name, "/load-balancers/classic"
	switch parts := strings.Split(name, "/"); len(parts) {
	case 3: // targetgroup/NAME/ID
		text, path = parts[1], "/target-groups/detail"
	case 4: // loadbalancer/app/NAME/ID
		text, path = parts[2], "/load-balancers/detail"
	case 5: // listener/app/NAME/ID/ID
		text, path = "Listener of "+parts[2], "/load-balancers/listener"
	}
	return ui.Link(text, page.URL(path, "name", name))
}

// button leads to a form for the page's resource. pairs are further parameters.
func button(r *page.Request, label, path, action string, pairs ...string) ui.Action {
	return buttonFor(r, r.Value("name"), label, path, action, pairs...)
}

// buttonFor is button for any resource.
func buttonFor(r *page.Request, name, label, path, action string, pairs ...string) ui.Action {
	return r.Action(label, page.URL(path, append(pairs, "name", name)...), prefix+action)
}

// confirmation returns a page that asks before it removes the page's resource, or a part of it.
func confirmation(r *page.Request, title, effect, action string) (*ui.Page, error) {
	verb, _, _ := strings.Cut(title, " ")
	return &ui.Page{Title: title, Parent: Link(r.Value("name")), Intro: effect,
		Form: &ui.Form{Submit: verb, Danger: true, Permission: prefix + action}}, nil
}

// posted returns the values of fields that are named like the API's parameters, and further pairs.
func posted(r *page.Request, fields []ui.Field, pairs ...string) url.Values {
	for _, f := range fields {
		pairs = append(pairs, f.Name, textfield.Value(r, f.Name, f.Value))
	}
	return page.Params(pairs...)
}

// describe returns the items on all pages of an action's answer.
func describe[Out, T any](r *page.Request, action string, items func(*Out) []T, pairs ...string) (all []T, _ error) {
	for params := page.Params(pairs...); ; {
		out, err := page.Call[Out](r, action, params)
		if err != nil {
			return nil, err
		}
		all = append(all, items(out)...)
		if params.Set("Marker", query.Val(*protocol.Member[string](out, "page-token"))); params.Get("Marker") == "" {
			return all, nil
		}
	}
}

// named returns the page's resource, which read finds by a parameter.
func named[T any](r *page.Request, read func(*page.Request, ...string) ([]T, error), parameter string) (*T, error) {
	all, err := read(r, parameter, r.Value("name"))
	switch {
	case r.Value("name") == "", err == nil && len(all) == 0:
		return nil, page.ErrNotFound
	case err != nil:
		return nil, err
	}
	return &all[0], nil
}

func text(s *string) ui.Value { return ui.Text(query.Val(s)) }

func endpoint(protocol *string, port *int64) ui.Value {
	return ui.Textf("%s:%d", query.Val(protocol), query.Val(port))
}

func each(names []string, show func(string) ui.Value) (list ui.Value) {
	for _, name := range names {
		list.Items = append(list.Items, show(name))
	}
	return list
}

// section returns a table in a box, or err in its place.
func section(t ui.Table, err error, actions ...ui.Action) ui.Section {
	if err != nil {
		return ui.Box(t.Label, ui.Failed(err))
	}
	return ui.Section{Title: t.Label, Body: []ui.Component{t}, Actions: actions}
}
