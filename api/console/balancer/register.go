package balancer

import (
	"fmt"
	"strings"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
)

func registerForm(r *page.Request) (*ui.Page, error) {
	name := r.Value("name")
	fields, err := targetFields(r)
	return &ui.Page{Title: either(name, "Register instances", "Register targets"), Parent: Link(name),
		Intro: "Their security groups must allow traffic and health checks from the load balancer.",
		Form: &ui.Form{Submit: "Register", Fields: fields,
			Permission: prefix + either(name, "RegisterInstancesWithLoadBalancer", "RegisterTargets")}}, err
}

func targetFields(r *page.Request) ([]ui.Field, error) {
	if isClassic(r.Value("name")) {
		lb, err := named(r, readClassic, "LoadBalancerNames.1")
		if err != nil {
			return nil, err
		}
		return []ui.Field{instancesField(r, *lb.VPCId)}, nil
	}
	g, err := named(r, Groups, "TargetGroupArns.1")
	if err != nil {
		return nil, err
	}
	targets := ui.Field{Name: "Targets", Label: "IP addresses", Required: true, Help: "Separate them with spaces.",
		Causes: []string{"address"}}
	if *g.TargetType == "instance" {
		targets = instancesField(r, *g.VpcId)
	}
	return []ui.Field{targets, number("Port", "Port", *g.Port)}, nil
}

// maxOffered is how many instances a form lists.
const maxOffered = 500

func instancesField(r *page.Request, vpc string) ui.Field {
	f := ui.Field{Name: "Targets", Label: "Instances", Type: ui.Checkboxes, Help: "The running instances in " + vpc + "."}
	params := lookup.FiltersP("vpc-id", vpc, "instance-state-name", "running")
	params.Set("MaxResults", fmt.Sprint(maxOffered+1))
	instances, err := lookup.InstancesP(r, params)
	if err != nil {
		return typedIDs(f, err)
	}
	if len(instances) > maxOffered {
		f.Type, f.Help = "", "Enter IDs, separated by spaces. The VPC has too many running instances to list."
		return f
	}
	for _, i := range instances {
		f.Options = append(f.Options,
			ui.Option{Value: *i.InstanceId, Label: tag.Label(*i.InstanceId, i.Tags) + " in " + *i.Placement.AvailabilityZone})
	}
	ui.SortFunc(f.Options, func(a, b ui.Option) int { return strings.Compare(a.Label, b.Label) })
	return f
}

// targetParams names targets of a target group or a Classic Load Balancer.
func targetParams(name, port string, ids ...string) []string {
	pairs := []string{either(name, "LoadBalancerName", "TargetGroupArn"), name}
	for i, id := range ids {
		if isClassic(name) {
			pairs = append(pairs, fmt.Sprintf("Instances.%d.InstanceId", i+1), id)
		} else {
			pairs = append(pairs, fmt.Sprintf("Targets.%d.Id", i+1), id, fmt.Sprintf("Targets.%d.Port", i+1), port)
		}
	}
	return pairs
}

func register(r *page.Request) (page.Outcome, error) {
	name, ids := r.Value("name"), words(r, "Targets")
	if len(ids) == 0 {
		return page.Outcome{}, page.Invalid("Targets", "Choose at least one.")
	}
	action := either(name, "elb:RegisterInstancesWithLoadBalancer", "elbv2:RegisterTargets")
	return page.Done(Link(name).URL, "Registered %s.", strings.Join(ids, ", ")),
		r.Do(action, targetParams(name, r.Value("Port"), ids...)...)
}

func deregisterForm(r *page.Request) (*ui.Page, error) {
	name := r.Value("name")
	return confirmation(r, "Deregister "+r.Value("target")+"?", "It gets no new requests. "+either(name,
		"Its connections are closed at once, unless connection draining is enabled.",
		"Its open requests can finish during the deregistration delay."),
		either(name, "DeregisterInstancesFromLoadBalancer", "DeregisterTargets"))
}

func deregister(r *page.Request) (page.Outcome, error) {
	name, id := r.Value("name"), r.Value("target")
	action := either(name, "elb:DeregisterInstancesFromLoadBalancer", "elbv2:DeregisterTargets")
	return page.Done(Link(name).URL, "Deregistered %s.", id), r.Do(action, targetParams(name, r.Value("port"), id)...)
}
