package webservice

import (
	"cmp"
	"strings"

	"eucad/api/console/balancer"
	"eucad/api/console/database"
	"eucad/api/console/lookup"
	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/scaling"
	"eucad/api/console/stack"
	"eucad/api/console/ui"
	elbv2 "eucad/api/elbv2/wire"
	"eucad/api/query"
	"eucad/store/module/elb"
)

func (p pages) detail(r *page.Request) (*ui.Page, error) {
	s, err := fromURL(r)
	if err != nil {
		return nil, err
	}
	out := &ui.Page{Title: *s.StackName, Parent: parent, Status: stackBadge(&s.Stack), Live: true}
	remove := r.Action("Delete", page.URL("/stacks/delete", "name", *s.StackId), "cloudformation:DeleteStack")
	switch {
	case out.Status.Tone == ui.Bad:
		out.Actions, out.Body = []ui.Action{remove.As(ui.Danger)}, []ui.Component{failure(r, s), parts(s)}
		return out, nil
	case strings.HasPrefix(*s.StackStatus, "DELETE"):
		out.Body = []ui.Component{stack.Waits(r, &s.Stack), parts(s)}
		return out, nil
	}
	created := out.Status.Text == ""
	if !created {
		out.Intro = "The service is being created, which takes a few minutes. This page shows its address and health " +
			"as they become known."
	}
	g, err := scaling.Find(r, s.physical(groupID))
	if v := withoutGroup(g, err); created && v.Text != "" {
		out.Status, out.Body = ui.Badge(v.Text, v.Tone), []ui.Component{ui.Notice{Tone: v.Tone, Text: v.Note}}
	}
	if g == nil {
		out.Actions, out.Body = []ui.Action{remove.As(ui.Danger)}, append(out.Body, p.addresses(r, s), parts(s))
		return out, nil
	}
	h := p.NewChecker(r).Examine(g)
	if v := badge(h); out.Status.Text == "" {
		out.Status = ui.Badge(v.Text, v.Tone)
	}
	if created {
		out.Actions = []ui.Action{releaseAction(r, s, "Release new version", "").As(ui.Primary),
			scaling.CapacityAction(r, *g.AutoScalingGroupName)}
		out.Actions = append(out.Actions, returnActions(r, s, g, h)...)
	}
	out.Actions = append(out.Actions, remove.As(ui.Danger))
	out.Body = append(append(out.Body, h.Notices()...), p.addresses(r, s), h.Rollout(), h.Instances(),
		database.Reachable(r, s.physical(lookup.ServiceGroup)), parts(s))
	return out, nil
}

// addresses says where to send requests. It is nil without a load balancer.
func (p pages) addresses(r *page.Request, s *service) ui.Component {
	arn := s.physical(balancerID)
	if arn == "" {
		return nil
	}
	out, err := r.Call[elbv2.DescribeLoadBalancersOutput](
		&elbv2.DescribeLoadBalancersInput{LoadBalancerArns: []string{arn}})
	var report elb.Report
	if err == nil {
		report, err = p.Balancers.Examine(r.Context(), arn)
	}
	if err != nil || len(out.LoadBalancers) == 0 {
		return ui.Box("Address", ui.Failed(cmp.Or(err, page.ErrNotFound)))
	}
	lb := out.LoadBalancers[0]
	url := func(host string) string { return "http://" + host + "/" }
	var addrs ui.Value
	for _, a := range report.Addrs {
		if a.Is4() {
			addrs.Items = append(addrs.Items, ui.Value{Text: url(a.String()), URL: url(a.String()), Mono: true})
		}
	}
	help := "If your computer does not resolve the cloud's names, use an address. Addresses can change."
	if *lb.Scheme == "internal" {
		help = "The load balancer is internal, so send requests from within its VPC."
	} else if r.UserAddress().ViaHost {
		help += " Send requests from the cloud's host, unless its operator routes these addresses to your network."
	}
	return ui.Box("Address", ui.Code{Label: "URL", Text: url(*lb.DNSName)},
		ui.Details{{Label: "By IP address", Value: addrs}}, ui.Paragraph(help))
}

// parts lists the resources of a service, in the order of a request's path.
func parts(s *service) ui.Section {
	var d ui.Details
	for _, part := range []struct {
		label, id string
		link      func(string) ui.Value
	}{
		{"Load balancer", balancerID, balancer.Link}, {"Target group", "Targets", balancer.Link},
		{"Auto Scaling group", groupID, scaling.Link}, {"Launch template", "Template", ui.Resource},
		{"Security group for clients", "BalancerAccess", ui.Resource},
		{"Security group of the instances", lookup.ServiceGroup, ui.Resource},
	} {
		if id := s.physical(part.id); id != "" {
			d.Add(part.label, part.link(id))
		}
	}
	link := owner.StackLink(*s.StackId)
	link.Note = query.Val(s.StackStatus)
	d.Add("Stack", link)
	return ui.Box("Resources", d)
}
