// Package balancer has the console's pages for load balancers of all kinds, and for target groups.
//
// The parameter name of their URLs is what the API takes: the name of a Classic Load Balancer, and otherwise an ARN.
package balancer

import (
	"cmp"
	"context"
	"strings"

	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/query"
	"eucad/api/service"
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

// either returns the first value for a Classic Load Balancer, and otherwise the second.
func either[T any](name string, classic, other T) T {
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

// bind is page.Request.Bind for fields that are named like the members of in.
func bind[In any](r *page.Request, in *In, fields []ui.Field) *In {
	return r.Bind(in, service.Convert(fields, func(f *ui.Field) string { return f.Name })...)
}

// execEither sends the first input for a Classic Load Balancer, and otherwise the second.
func execEither(r *page.Request, name string, classic, other any) error {
	return r.Exec(either(name, classic, other))
}

// named returns the page's resource, which read finds by its name or its ARN.
func named[T any](r *page.Request, read func(*page.Request, ...string) ([]T, error)) (*T, error) {
	if r.Value("name") == "" {
		return nil, page.ErrNotFound
	}
	all, err := read(r, r.Value("name"))
	if len(all) == 0 {
		return nil, cmp.Or(err, page.ErrNotFound)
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
