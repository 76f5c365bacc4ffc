package balancer

import (
	"cmp"
	"slices"
	"strings"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	ec2 "eucad/api/ec2/wire"
	classic "eucad/api/elb/wire"
	"eucad/api/elbv2/wire"
	"eucad/api/query"
)

func securityGroupsAction(r *page.Request) string {
	return either(r.Value("name"), "ApplySecurityGroupsToLoadBalancer", "SetSecurityGroups")
}

func securityGroupsButton(r *page.Request) ui.Action {
	return button(r, "Change security groups", "/load-balancers/security-groups", securityGroupsAction(r))
}

func securityGroupsForm(r *page.Request) (*ui.Page, error) {
	lb, err := load(r)
	if err != nil {
		return nil, err
	}
	f, err := lookup.GroupsField(r, lb.VpcID)
	lookup.SetGroups(&f, lb.SecurityGroups)
	return &ui.Page{Title: "Change security groups", Parent: Link(lb.Name),
		Intro: "They must admit clients to the listeners' ports. Targets' rules that name a removed group stop matching.",
		Form:  &ui.Form{Submit: "Save", Permission: prefix + securityGroupsAction(r), Fields: []ui.Field{f}}}, err
}

// applyGroups replaces the security groups of the page's load balancer.
func applyGroups(r *page.Request, ids []string) error {
	name := r.Value("name")
	return execEither(r, name,
		&classic.ApplySecurityGroupsToLoadBalancerInput{LoadBalancerName: &name, SecurityGroups: ids},
		&wire.SetSecurityGroupsInput{LoadBalancerArn: &name, SecurityGroups: ids})
}

func setSecurityGroups(r *page.Request) (page.Outcome, error) {
	ids := lookup.PostedGroups(r)
	if len(ids) == 0 {
		return page.Outcome{}, page.Invalid(lookup.GroupsName, "Choose at least one.")
	}
	return page.Done(Link(r.Value("name")).URL, "Saved the security groups."), applyGroups(r, ids)
}

// subnetsField offers the subnets of a VPC, and also returns their zones. One that suits the scheme is chosen in each
// zone, preferably the default one.
func subnetsField(r *page.Request, vpc, scheme string) (_ ui.Field, zones map[string]string) {
	f := ui.Field{Name: "Subnets", Label: "Subnets", Type: ui.Checkboxes, Causes: []string{"subnet"},
		Help: "Choose one in each zone that has targets. An internet-facing load balancer needs public subnets."}
	out, err := r.Call[ec2.DescribeSubnetsOutput](&ec2.DescribeSubnetsInput{Filters: lookup.Filters("vpc-id", vpc)})
	if err != nil {
		return typedIDs(f, err), nil
	}
	access, chosen, zones := subnetAccess(r, vpc), map[string]string{}, map[string]string{}
	for _, s := range out.Subnets {
		id, zone := *s.SubnetId, *s.AvailabilityZone
		zones[id] = zone
		f.Options = append(f.Options, ui.Option{Value: id, Label: zone + ": " + tag.Label(id, s.Tags) + access(id)})
		suits := s.CidrBlock != nil && (scheme == "internal" || access(id) != private)
		if suits && (chosen[zone] == "" || query.Val(s.DefaultForAz)) {
			chosen[zone] = id
		}
	}
	ui.SortFunc(f.Options, func(a, b ui.Option) int { return strings.Compare(a.Label, b.Label) })
	for _, id := range chosen {
		f.Values = append(f.Values, id)
	}
	return f, zones
}

const public, private = ", public", ", private"

// subnetAccess returns a function that says whether a subnet of a VPC is public or private, or "" if that is unknown.
func subnetAccess(r *page.Request, vpc string) func(subnet string) string {
	out, _ := r.Call[ec2.DescribeRouteTablesOutput](
		&ec2.DescribeRouteTablesInput{Filters: lookup.Filters("vpc-id", vpc)})
	access := map[string]string{} // "" stands for the subnets that use the main table
	for _, t := range out.RouteTables {
		kind := private
		if slices.ContainsFunc(t.Routes, func(route ec2.Route) bool {
			return strings.HasPrefix(query.Val(route.GatewayId), "igw-") && query.Val(route.State) == "active"
		}) {
			kind = public
		}
		for _, a := range t.Associations {
			if a.SubnetId != nil || query.Val(a.Main) {
				access[query.Val(a.SubnetId)] = kind
			}
		}
	}
	return func(subnet string) string { return cmp.Or(access[subnet], access[""]) }
}

var addressTypeField = ui.Field{Name: "IpAddressType", Label: "Addresses", Type: ui.Select, Value: "ipv4",
	Options: []ui.Option{{Value: "ipv4", Label: "IPv4"}, {Value: "dualstack", Label: "IPv4 and IPv6"}},
	Causes:  []string{"dualstack"}}

func subnetsAction(r *page.Request) string {
	return either(r.Value("name"), "AttachLoadBalancerToSubnets", "SetSubnets")
}

func subnetsButton(r *page.Request) ui.Action {
	return button(r, "Change subnets", "/load-balancers/subnets", subnetsAction(r))
}

func subnetsForm(r *page.Request) (*ui.Page, error) {
	lb, err := load(r)
	if err != nil {
		return nil, err
	}
	f, _ := subnetsField(r, lb.VpcID, lb.Scheme)
	f.Value, f.Values = strings.Join(lb.Subnets, " "), lb.Subnets
	fields := []ui.Field{f}
	if !isClassic(lb.Name) {
		fields = append(fields, with(addressTypeField, &lb.addressType))
	}
	return &ui.Page{Title: "Change subnets", Parent: Link(lb.Name),
		Intro: "The load balancer has an address in each subnet. Targets in a zone without a subnet get no traffic.",
		Form:  &ui.Form{Submit: "Save", Permission: prefix + subnetsAction(r), Fields: fields}}, nil
}

func setSubnets(r *page.Request) (page.Outcome, error) {
	lb, err := load(r)
	switch ids := words(r, "Subnets"); {
	case err != nil:
	case len(ids) == 0:
		err = page.Invalid("Subnets", "Choose at least one.")
	case isClassic(lb.Name):
		err = setClassicSubnets(r, lb, ids)
	default:
		err = r.Exec(r.Bind(&wire.SetSubnetsInput{LoadBalancerArn: &lb.ARN, Subnets: ids}, "IpAddressType"))
	}
	return page.Done(Link(lb.Name).URL, "Saved the subnets."), err
}

// setClassicSubnets has no single call. A load balancer always needs a subnet, and can have only one in each zone, so
// it gets those of new zones first, and the replacements of others last.
func setClassicSubnets(r *page.Request, lb Summary, ids []string) error {
	_, zones := subnetsField(r, lb.VpcID, lb.Scheme)
	var added, replacing []string
	for _, id := range ids {
		switch {
		case slices.Contains(lb.Subnets, id):
		case slices.Contains(lb.Zones, zones[id]):
			replacing = append(replacing, id)
		default:
			added = append(added, id)
		}
	}
	removed := slices.DeleteFunc(slices.Clone(lb.Subnets), func(id string) bool { return slices.Contains(ids, id) })
	attach := func(ids []string) any {
		return &classic.AttachLoadBalancerToSubnetsInput{LoadBalancerName: &lb.Name, Subnets: ids}
	}
	detach := func(ids []string) any {
		return &classic.DetachLoadBalancerFromSubnetsInput{LoadBalancerName: &lb.Name, Subnets: ids}
	}
	for _, step := range []struct {
		do, undo func([]string) any
		ids      []string
	}{{attach, detach, added}, {detach, attach, removed}, {attach, detach, replacing}} {
		if len(step.ids) == 0 {
			continue
		}
		if err := r.Exec(step.do(step.ids)); err != nil {
			return err
		}
		undoWith(r, ui.Text("The change of "+strings.Join(step.ids, ", ")), step.undo(step.ids))
	}
	return nil
}
