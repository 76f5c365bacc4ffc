package balancer

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/resourcemap"
	"eucad/api/console/ui"
	classic "eucad/api/elb/wire"
	"eucad/api/elbv2/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store/module/elb"
)

// These limit the size of a map and its calls. The pages of listeners and target groups have the rest.
const (
	maxDrawnRules   = 20 // of each listener
	maxDrawnGroups  = 20 // whose targets are read
	maxDrawnTargets = 6  // of each group
)

// A drawing is the map of a load balancer, with a lane for each listener.
type drawing struct {
	r      *page.Request
	report elb.Report

	names   map[string]string             // of instances
	targets map[string][]resourcemap.Card // by group
	shown   map[string]bool               // the groups whose targets the current lane already lists
}

func mapSection(d *drawing, draw func(*drawing) ([]resourcemap.Lane, error)) ui.Section {
	d.targets = map[string][]resourcemap.Card{}
	s := ui.Section{Title: "Listeners, rules and targets", Actions: []ui.Action{addListenerButton(d.r)}}
	switch lanes, err := draw(d); {
	case err != nil:
		s.Body = []ui.Component{ui.Failed(err)}
	case lanes == nil:
		s.Body = []ui.Component{ui.Empty{Text: "No listeners. The load balancer accepts no connections until you add one."}}
	default:
		s.Body = []ui.Component{resourcemap.Draw(lanes...)}
	}
	return s
}

// lane starts that of a listener.
func (d *drawing) lane(port int64, listener ui.Value, lines []ui.Value, actions ...ui.Action) resourcemap.Lane {
	d.shown = map[string]bool{}
	badge := verdict(d.report.Listeners[uint16(port)])
	return resourcemap.Lane{Title: "Listener " + listener.Text, Badge: badge, Caption: "Rules", Deep: true,
		Actions: append(actions, deleteListenerButton(d.r, d.r.Value("name"), port)),
		Sources: []resourcemap.Box{{Title: "Clients connect to",
			Cards: []resourcemap.Card{{Link: listener, Lines: lines, Tone: badge.Tone}}}}}
}

func (d *drawing) lanes() (lanes []resourcemap.Lane, _ error) {
	listeners, err := listenersOf(d.r, d.r.Value("name"))
	ui.SortFunc(listeners, func(a, b wire.Listener) int { return cmp.Compare(*a.Port, *b.Port) })
	for _, l := range listeners {
		arn := *l.ListenerArn
		edit := buttonFor(d.r, arn, "Edit default action", "/load-balancers/default-action", "ModifyListener")
		first := edit
		if isHTTP(*l.Protocol) {
			first = buttonFor(d.r, arn, "Add rule", "/load-balancers/add-rule", "CreateRule")
		}
		lane := d.lane(*l.Port, ui.Link(endpoint(l.Protocol, l.Port).Text, Link(arn).URL), nil, first,
			buttonFor(d.r, arn, "Edit listener", "/load-balancers/edit-listener", "ModifyListener"))
		if isHTTP(*l.Protocol) {
			lane.Arrows = append(d.rules(arn), d.rule("Default", ui.Text("Any other request"), l.DefaultActions, edit))
		} else {
			lane.Arrows = d.forwards(l.DefaultActions)
		}
		lanes = append(lanes, lane)
	}
	return lanes, err
}

func (d *drawing) rules(listener string) (arrows []resourcemap.Arrow) {
	rules, err := readRules(d.r, listener)
	if err != nil {
		return []resourcemap.Arrow{{Label: ui.Text("Rules"), To: unreadable(err)}}
	}
	for i, rule := range rules {
		if i == maxDrawnRules {
			more := ui.Link(fmt.Sprintf("%d more rules", len(rules)-i), Link(listener).URL)
			return append(arrows, resourcemap.Arrow{To: resourcemap.Card{Link: more}})
		}
		arrows = append(arrows, d.rule("Rule "+*rule.Priority, showConditions(rule.Conditions), rule.Actions,
			buttonFor(d.r, listener, "Edit rule", "/load-balancers/edit-rule", "ModifyRule", "rule", *rule.RuleArn)))
	}
	return arrows
}

func unreadable(err error) resourcemap.Card {
	return resourcemap.Card{Tone: ui.Warning, Lines: []ui.Value{ui.Text(ui.Failed(err).Text)}}
}

func (d *drawing) rule(label string, conditions ui.Value, actions []wire.Action, edit ui.Action) resourcemap.Arrow {
	a := resourcemap.Arrow{Label: ui.Text(label), Next: d.forwards(actions),
		To: resourcemap.Card{Lines: []ui.Value{conditions}, Actions: []ui.Action{edit}}}
	if a.Next == nil {
		for _, answer := range showActions(actions).Items {
			a.Next = append(a.Next, resourcemap.Arrow{To: resourcemap.Card{Link: ui.Text(answer.Text)}})
		}
	}
	return a
}

// forwards returns an arrow to each target group of an action.
func (d *drawing) forwards(actions []wire.Action) (arrows []resourcemap.Arrow) {
	for _, a := range actions {
		weighted := query.Val(a.ForwardConfig).TargetGroups
		var total int64
		for _, g := range weighted {
			total += query.Val(g.Weight)
		}
		for _, g := range weighted {
			arn := *g.TargetGroupArn
			arrow := resourcemap.Arrow{To: d.group(arn, Link(arn), d.readTargets)}
			if arrow.To.Kind = "Target group"; len(weighted) > 1 {
				arrow.Label = ui.Textf("%.3g%%", 100*float64(query.Val(g.Weight))/float64(max(total, 1)))
			}
			if query.Val(g.Weight) == 0 {
				arrow.To.Badge = verdict(elb.Idle)
			}
			arrows = append(arrows, arrow)
		}
	}
	return arrows
}

// group returns the card of a target group, or of a Classic Load Balancer's instances. Failing targets come first.
func (d *drawing) group(arn string, link ui.Value, read func(string) ([]resourcemap.Card, error)) resourcemap.Card {
	h, known := d.report.Groups[arn]
	c := resourcemap.Card{Link: link, Badge: targetsVerdict(h.Verdict)}
	if known {
		c.Lines = []ui.Value{ui.Text(count(h))}
	}
	all, cached := d.targets[arn]
	if !cached && len(d.targets) < maxDrawnGroups {
		var err error
		if all, err = read(arn); err != nil {
			all = []resourcemap.Card{unreadable(err)}
		}
		order := []ui.Tone{ui.Good, ui.Busy, ui.Neutral, ui.Bad}
		rank := func(c resourcemap.Card) int { return slices.Index(order, c.Badge.Tone) }
		ui.SortFunc(all, func(a, b resourcemap.Card) int { return cmp.Or(rank(b)-rank(a), a.Link.Compare(&b.Link)) })
		if more := len(all) - maxDrawnTargets; more > 0 {
			all = append(all[:maxDrawnTargets], resourcemap.Card{Link: ui.Link(fmt.Sprintf("%d more", more), link.URL)})
		}
		d.targets[arn] = all
	}
	if !d.shown[arn] {
		d.shown[arn], c.Members = true, all
	}
	return c
}

// target returns the line of a target. port is 0 in a Classic Load Balancer, and for a function.
func (d *drawing) target(id string, port int64, health, description string) resourcemap.Card {
	c := resourcemap.Card{Link: targetLink(id, d.names), Badge: state(health)}
	if port != 0 {
		c.Link.Note = strings.TrimSpace(fmt.Sprint(c.Link.Note, " port ", port))
	}
	if description != "" {
		c.Lines = []ui.Value{ui.Text(description)}
	}
	return c
}

func (d *drawing) readTargets(arn string) (cards []resourcemap.Card, _ error) {
	out, err := d.r.Call[wire.DescribeTargetHealthOutput](&wire.DescribeTargetHealthInput{TargetGroupArn: &arn})
	d.names = lookup.InstanceNames(d.r, service.Convert(out.TargetHealthDescriptions,
		func(t *wire.TargetHealthDescription) string { return *t.Target.Id })...)
	for _, t := range out.TargetHealthDescriptions {
		h := t.TargetHealth
		cards = append(cards, d.target(*t.Target.Id, query.Val(t.Target.Port), *h.State, query.Val(h.Description)))
	}
	return cards, err
}

func (d *drawing) readInstances(string) (cards []resourcemap.Card, _ error) {
	out, err := d.r.Call[classic.DescribeInstanceHealthOutput](
		&classic.DescribeInstanceHealthInput{LoadBalancerName: d.r.Optional("name")})
	d.names = lookup.InstanceNames(d.r, service.Convert(out.InstanceStates,
		func(i *classic.InstanceState) string { return *i.InstanceId })...)
	for _, i := range out.InstanceStates {
		cards = append(cards, d.target(*i.InstanceId, 0, *i.State, strings.TrimPrefix(*i.Description, "N/A")))
	}
	return cards, err
}

func (d *drawing) classicLanes(lb *classic.LoadBalancerDescription, arn string) (lanes []resourcemap.Lane) {
	for _, described := range lb.ListenerDescriptions {
		l, policies := described.Listener, described.PolicyNames
		for _, b := range lb.BackendServerDescriptions {
			if *b.InstancePort == *l.InstancePort {
				policies = append(policies, b.PolicyNames...)
			}
		}
		lines := each(policies, func(name string) ui.Value { return ui.Text("Policy " + name) }).Items
		if l.SSLCertificateId != nil {
			lines = append(lines, ui.Text("Certificate "+path.Base(*l.SSLCertificateId)))
		}
		lane := d.lane(*l.LoadBalancerPort, endpoint(l.Protocol, l.LoadBalancerPort), lines, button(d.r, "Edit listener",
			"/load-balancers/edit-listener", "CreateLoadBalancerListeners", "port", fmt.Sprint(*l.LoadBalancerPort)))
		instances := d.group(arn, ui.Value{}, d.readInstances)
		instances.Kind = "Instances"
		lane.Arrows = []resourcemap.Arrow{{Label: endpoint(l.InstanceProtocol, l.InstancePort), To: instances}}
		lanes = append(lanes, lane)
	}
	return lanes
}
