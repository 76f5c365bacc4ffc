package balancer

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/textfield"
	"eucad/api/console/ui"
	"eucad/api/elbv2/wire"
	"eucad/api/query"
	"eucad/api/service"
)

func showActions(actions []wire.Action) (list ui.Value) {
	for _, a := range actions {
		if c := a.RedirectConfig; c != nil {
			list.Items = append(list.Items, ui.Textf("Redirect to %s://%s:%s%s?%s", strings.ToLower(query.Val(c.Protocol)),
				query.Val(c.Host), query.Val(c.Port), query.Val(c.Path), query.Val(c.Query)))
		}
		if c := a.FixedResponseConfig; c != nil {
			list.Items = append(list.Items, ui.Value{Text: "Respond with " + *c.StatusCode, Note: query.Val(c.MessageBody)})
		}
		weighted := query.Val(a.ForwardConfig).TargetGroups
		for _, g := range weighted {
			v := Link(*g.TargetGroupArn)
			if v.Text = "Forward to " + v.Text; len(weighted) > 1 {
				v.Note = fmt.Sprint("Weight ", query.Val(g.Weight))
			}
			list.Items = append(list.Items, v)
		}
	}
	return list
}

// keepAction is the choice for an action that the fields cannot describe.
const keepAction = "keep"

// actionType is the first of actionFields. The others are named like the members of a wire.Action.
const actionType = "ActionType"

// actionFields returns the fields of an action for a listener of a load balancer. They are filled in from the current
// action, if there is one.
func actionFields(r *page.Request, balancerARN, protocol string, current ...wire.Action) []ui.Field {
	a := wire.Action{Type: new("forward")}
	if len(current) > 0 {
		a = current[0]
	}
	kind := ui.Field{Name: actionType, Label: "Action", Type: ui.Select, Value: *a.Type,
		Options: []ui.Option{{Value: "forward", Label: "Forward to a target group"}}}
	if isHTTP(protocol) {
		kind.Options = append(kind.Options, ui.Option{Value: "redirect", Label: "Redirect"},
			ui.Option{Value: "fixed-response", Label: "Return a fixed response"})
	}
	if f := a.ForwardConfig; f != nil && (len(f.TargetGroups) > 1 || *f.TargetGroupStickinessConfig.Enabled) {
		kind.Value = keepAction
		kind.Options = append(kind.Options, ui.Option{Value: keepAction, Label: "Keep the weighted target groups"})
	}
	switch lookup.Entered(r, kind) {
	case keepAction:
		return []ui.Field{kind}
	case "redirect":
		return append([]ui.Field{kind}, redirectFields(a.RedirectConfig)...)
	case "fixed-response":
		const member = "FixedResponseConfig."
		c := cmp.Or(a.FixedResponseConfig, &wire.FixedResponseActionConfig{StatusCode: new("503")})
		status := with(number(member+"StatusCode", "Status", 0), c.StatusCode)
		status.Causes = []string{"StatusCode"}
		return []ui.Field{kind, status,
			with(choice(member+"ContentType", "Content type", "text/plain", "text/html", "application/json"), c.ContentType),
			{Name: member + "MessageBody", Label: "Body", Type: ui.TextArea, Value: query.Val(c.MessageBody),
				Causes: []string{"MessageBody"}}}
	}
	group := ui.Field{Name: "TargetGroupArn", Label: "Target group", Required: true,
		Value: query.Val(a.TargetGroupArn), Causes: []string{"target group"},
		Help: "Create one on the page Target groups, in the load balancer's VPC."}
	return []ui.Field{kind, groupChoice(r, group, protocol, func(g *wire.TargetGroup) bool {
		return len(g.LoadBalancerArns) == 0 || slices.Contains(g.LoadBalancerArns, balancerARN)
	})}
}

// groupChoice offers the usable target groups that suit a listener's protocol.
func groupChoice(r *page.Request, f ui.Field, protocol string, usable func(*wire.TargetGroup) bool) ui.Field {
	return lookup.Choice(r, f, func(r *page.Request) (options []ui.Option, _ error) {
		all, err := AllGroups(r)
		for _, g := range all {
			if usable(&g) && takesHTTP(&g) == isHTTP(protocol) {
				options = append(options, ui.Option{Value: *g.TargetGroupArn, Label: *g.TargetGroupName})
			}
		}
		return options, err
	})
}

func redirectFields(c *wire.RedirectActionConfig) []ui.Field {
	const member = "RedirectConfig."
	const same = "Leave it empty to keep the request's."
	c = cmp.Or(c, &wire.RedirectActionConfig{Port: new("443"), Query: new("#{query}")})
	return []ui.Field{with(choice(member+"Protocol", "New protocol", "HTTPS", "HTTP"), c.Protocol),
		{Name: member + "Port", Label: "New port", Value: query.Val(c.Port), Help: same, Causes: []string{"port of a"}},
		{Name: member + "Host", Label: "New host", Value: query.Val(c.Host), Help: same, Causes: []string{"host of a"}},
		{Name: member + "Path", Label: "New path", Value: query.Val(c.Path), Help: same, Causes: []string{"path of a"}},
		{Name: member + "Query", Label: "New query", Value: query.Val(c.Query), Causes: []string{"query of a"},
			Help: "#{query} stands for the request's."},
		with(choice(member+"StatusCode", "Status", "HTTP_301", "HTTP_302"), c.StatusCode)}
}

// with returns f with a stored value, unless that is nil. A list then also offers it.
func with(f ui.Field, stored *string) ui.Field {
	if stored == nil {
		return f
	}
	if f.Value = *stored; f.Type == ui.Select && !f.Offers(*stored) {
		f.Options = append(f.Options, ui.Options(*stored)...)
	}
	return f
}

// postedAction returns the action in the fields of actionFields, or nil if the current one is kept.
func postedAction(r *page.Request, fields []ui.Field) []wire.Action {
	if r.Value(actionType) == keepAction {
		return nil
	}
	a := bind(r, &wire.Action{Type: r.Optional(actionType)}, fields[1:])
	for _, f := range fields {
		switch {
		case f.Name == "RedirectConfig.Query" && a.RedirectConfig != nil: // an empty one drops the request's
			a.RedirectConfig.Query = new(r.Value(f.Name))
		case f.Name == "FixedResponseConfig.MessageBody" && a.FixedResponseConfig != nil:
			a.FixedResponseConfig.MessageBody = service.Optional(textfield.Value(r, f.Name, f.Value))
		}
	}
	return []wire.Action{*a}
}

// listenerAction returns actionFields for a rule of the page's listener.
func listenerAction(r *page.Request, current ...wire.Action) ([]ui.Field, error) {
	l, err := named(r, readListeners)
	if err != nil {
		return nil, err
	}
	return actionFields(r, *l.LoadBalancerArn, *l.Protocol, current...), nil
}

func defaultActionForm(r *page.Request) (*ui.Page, error) {
	l, err := named(r, readListeners)
	if err != nil {
		return nil, err
	}
	return &ui.Page{Title: "Edit default action", Parent: Link(r.Value("name")),
		Intro: "The new action applies at once to all traffic that no rule matches.",
		Form: &ui.Form{Submit: "Save", Permission: prefix + "ModifyListener", Dynamic: true,
			Fields: actionFields(r, *l.LoadBalancerArn, *l.Protocol, l.DefaultActions...)}}, nil
}

func setDefaultAction(r *page.Request) (page.Outcome, error) {
	p, err := defaultActionForm(r)
	if err == nil {
		err = r.Exec(
			&wire.ModifyListenerInput{ListenerArn: r.Optional("name"), DefaultActions: postedAction(r, p.Form.Fields)})
	}
	return page.Done(Link(r.Value("name")).URL, "Saved the default action."), err
}
