package balancer

import (
	"slices"
	"strings"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	classic "eucad/api/elb/wire"
	"eucad/api/elbv2/wire"
	"eucad/net/balancer"
)

var nameField = ui.Field{Name: "Name", Label: "Name", Required: true, Help: "Up to 32 letters, digits and hyphens.",
	Causes: []string{"security group name"}} // the group for clients is named after it

func createForm(r *page.Request) (*ui.Page, error) {
	kind := ui.Field{Name: "Type", Label: "Type", Type: ui.Radios, Value: "application", Options: []ui.Option{
		{Value: "application", Label: "Application: routes HTTP and HTTPS requests by rules"},
		{Value: "network", Label: "Network: forwards TCP, UDP and TLS, with the client's address"},
		{Value: "classic", Label: "Classic: forwards ports to one set of instances"}}}
	scheme := ui.Field{Name: "Scheme", Label: "Scheme", Type: ui.Radios, Value: "internet-facing", Options: []ui.Option{
		{Value: "internet-facing", Label: "Internet-facing: public addresses"},
		{Value: "internal", Label: "Internal: private addresses only"}}, Causes: []string{"internet gateway"}}
	vpcField, err := lookup.VpcField(r, "The ID of a VPC.")
	if err != nil {
		return nil, err
	}
	vpc := lookup.Entered(r, vpcField)
	securityGroups, err := lookup.GroupsField(r, vpc)
	if err != nil {
		return nil, err
	}
	securityGroups.Heading = "Access"
	securityGroups.Help = strings.TrimSpace(
		"The group default lets the load balancer reach the instances in that group. " + securityGroups.Help)
	subnets, _ := subnetsField(r, vpc, lookup.Entered(r, scheme))
	shown := ui.Field{Name: "ShownVpc", Type: ui.Hidden, Value: vpc}
	if r.PostForm.Has(shown.Name) && r.PostForm.Get(shown.Name) != vpc { // the checked boxes were of another VPC
		for _, f := range []ui.Field{subnets, securityGroups} {
			if f.Type == ui.Checkboxes {
				r.PostForm[f.Name] = f.Values
			}
		}
	}

	fields := []ui.Field{nameField, kind, scheme, vpcField, shown, subnets}
	var listener []ui.Field
	if chosen := balancer.Kind(lookup.Entered(r, kind)); chosen == balancer.Classic {
		listener = append(classicListenerFields(r, &classic.Listener{}), firstTargetsField(r, vpc))
	} else {
		fields, listener = append(fields, addressTypeField), firstListenerFields(r, chosen, vpc)
	}
	listener[0].Heading = "Listener and targets"
	fields = append(slices.Concat(fields, listener), securityGroups)
	if len(listener) > 1 && mayAllow(r) {
		fields = append(fields, accessFields(r, lookup.Entered(r, scheme))...)
	}
	return &ui.Page{Title: "Create load balancer", Parent: balancers,
		Intro: "By default, it accepts HTTP from anywhere and forwards it to the instances that you choose below.",
		Form:  &ui.Form{Submit: "Create", Permission: prefix + "CreateLoadBalancer", Dynamic: true, Fields: fields}}, nil
}

// firstListenerFields returns those of a listener that forwards to a new or an unused target group.
func firstListenerFields(r *page.Request, kind balancer.Kind, vpc string) []ui.Field {
	protocol := protocolField(kind)
	protocol.Options = append(protocol.Options, ui.Option{Label: "No listener yet"})
	chosen := lookup.Entered(r, protocol)
	if chosen == "" {
		return []ui.Field{protocol}
	}
	group := groupChoice(r, ui.Field{Name: "TargetGroup", Label: "Target group", Causes: []string{"target group"},
		Options: []ui.Option{{Label: "A new one with the same name"}}}, chosen,
		func(g *wire.TargetGroup) bool {
			return len(g.LoadBalancerArns) == 0 && (ofFunction(g) || *g.VpcId == vpc)
		})
	fields := slices.Concat([]ui.Field{protocol}, portFields(r, chosen, &wire.Listener{}), []ui.Field{group})
	if lookup.Entered(r, group) != "" {
		return fields
	}
	if fields = append(fields, number("TargetPort", "Port of the targets", 80)); isHTTP(chosen) {
		fields = append(fields, ui.Field{Name: "HealthCheckPath", Label: "Health check path", Value: "/", Required: true,
			Causes: []string{"health check path"}, Help: "A target is healthy if it answers with the status 200."})
	}
	return append(fields, firstTargetsField(r, vpc))
}

func firstTargetsField(r *page.Request, vpc string) ui.Field {
	f := instancesField(r, vpc)
	f.Help += " You can also register them later, or let an Auto Scaling group do it."
	return f
}

// accessFields offers the rules that let clients reach the listener, and the load balancer its targets.
func accessFields(r *page.Request, scheme string) []ui.Field {
	fields := clientFields(r, scheme, ui.Option{Label: "Only those that the chosen groups allow"})
	if lookup.Entered(r, fields[0]) == "" {
		return fields
	}
	return append(fields, ui.Field{Name: "AllowTargets", Label: "Allow the load balancer to reach the chosen instances",
		Type: ui.Checkbox, Value: "true",
		Help: "Unless an instance shares the group default with it, this adds a rule to the instance's first group."})
}

// typedIDs turns checkboxes whose choices cannot be read into a line of text.
func typedIDs(f ui.Field, err error) ui.Field {
	f.Type, f.Help = "", "Enter IDs, separated by spaces. The choices cannot be listed. "+ui.Failed(err).Text
	return f
}

// words returns what is checked in a field, or typed into it.
func words(r *page.Request, field string) []string {
	return slices.Collect(strings.FieldsSeq(strings.Join(r.Values(field), " "))) // nil for none, which calls leave out
}
