package balancer

import (
	"strings"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	ec2 "eucad/api/ec2/wire"
	classic "eucad/api/elb/wire"
	"eucad/api/elbv2/wire"
	"eucad/api/service"
)

func registerForm(r *page.Request) (*ui.Page, error) {
	name := r.Value("name")
	fields, err := targetFields(r)
	return &ui.Page{Title: either(name, "Register instances", "Register targets"), Parent: Link(name),
		Intro: "The security groups of instances must allow traffic and health checks from the load balancer.",
		Form: &ui.Form{Submit: "Register", Fields: fields,
			Permission: prefix + either(name, "RegisterInstancesWithLoadBalancer", "RegisterTargets")}}, err
}

func targetFields(r *page.Request) ([]ui.Field, error) {
	if isClassic(r.Value("name")) {
		lb, err := named(r, readClassic)
		if err != nil {
			return nil, err
		}
		return []ui.Field{instancesField(r, *lb.VPCId)}, nil
	}
	g, err := named(r, readGroups)
	if err != nil {
		return nil, err
	}
	if ofFunction(g) {
		return []ui.Field{{Name: "Targets", Label: "Function ARN", Required: true,
			Help: "The function's policy must allow elasticloadbalancing.amazonaws.com to call it."}}, nil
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
	instances, err := lookup.Instances(r, ec2.DescribeInstancesInput{MaxResults: new(int64(maxOffered + 1)),
		Filters: lookup.Filters("vpc-id", vpc, "instance-state-name", "running")})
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

// registerTargets is for a target group, or for a Classic Load Balancer, which ignores the port.
func registerTargets(r *page.Request, name string, port *int64, ids []string) error {
	instances := service.Convert(ids, func(id *string) classic.Instance { return classic.Instance{InstanceId: id} })
	targets := service.Convert(ids,
		func(id *string) wire.TargetDescription { return wire.TargetDescription{Id: id, Port: port} })
	return execEither(r, name,
		&classic.RegisterInstancesWithLoadBalancerInput{LoadBalancerName: &name, Instances: instances},
		&wire.RegisterTargetsInput{TargetGroupArn: &name, Targets: targets})
}

func register(r *page.Request) (page.Outcome, error) {
	name, ids := r.Value("name"), words(r, "Targets")
	if len(ids) == 0 {
		return page.Outcome{}, page.Invalid("Targets", "Choose at least one.")
	}
	return page.Done(Link(name).URL, "Registered %s.", strings.Join(ids, ", ")),
		registerTargets(r, name, r.Int("Port"), ids)
}

func deregisterForm(r *page.Request) (*ui.Page, error) {
	name := r.Value("name")
	return ui.Confirmation{Verb: "Deregister", What: r.Value("target"), Parent: Link(name),
		Permission: prefix + either(name, "DeregisterInstancesFromLoadBalancer", "DeregisterTargets"),
		Effect: "It gets no new requests. " + either(name,
			"Its connections are closed at once, unless connection draining is enabled.",
			"Its open requests can finish during the deregistration delay.")}.Page(), nil
}

func deregister(r *page.Request) (page.Outcome, error) {
	name, id := r.Value("name"), r.Value("target")
	return page.Done(Link(name).URL, "Deregistered %s.", id), execEither(r, name,
		&classic.DeregisterInstancesFromLoadBalancerInput{LoadBalancerName: &name,
			Instances: []classic.Instance{{InstanceId: &id}}},
		&wire.DeregisterTargetsInput{TargetGroupArn: &name,
			Targets: []wire.TargetDescription{{Id: &id, Port: r.Int("port")}}})
}
