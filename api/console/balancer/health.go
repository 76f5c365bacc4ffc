package balancer

import (
	"slices"
	"strings"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	ec2 "eucad/api/ec2/wire"
	classic "eucad/api/elb/wire"
	"eucad/api/elbv2/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/net/balancer"
	"eucad/store/module/elb"
)

func (s Sources) targetSection(r *page.Request, arn string) ui.Section {
	t := ui.Table{Label: "Targets", Columns: []string{"Target", "Port", "Health", "Reason", ""},
		Empty: ui.Empty{Text: "No targets."}}
	out, err := r.Call[wire.DescribeTargetHealthOutput](&wire.DescribeTargetHealthInput{TargetGroupArn: &arn})
	if err != nil {
		return section(t, err)
	}
	ids := service.Convert(out.TargetHealthDescriptions,
		func(d *wire.TargetHealthDescription) string { return *d.Target.Id })
	names, reasons := lookup.InstanceNames(r, ids...), s.diagnose(r, arn)
	for _, d := range out.TargetHealthDescriptions {
		id, port, h := *d.Target.Id, query.Val(d.Target.Port), d.TargetHealth
		t.Add("", targetLink(id, names), portOf(d.Target.Port), state(*h.State),
			reasons.of(target{id, port}, query.Val(h.Description)),
			ui.Buttons(button(r, "Deregister", "/target-groups/deregister", "DeregisterTargets",
				"target", id, "port", portOf(d.Target.Port).Text).As(ui.Danger)))
	}
	return section(r.List(t, "Health"), nil, registerButton(r, arn))
}

func (s Sources) instanceSection(r *page.Request, lb Summary) ui.Section {
	t := ui.Table{Label: "Instances", Columns: []string{"Instance", "Health", "Reason", ""},
		Empty: ui.Empty{Text: "No instances."}}
	out, err := r.Call[classic.DescribeInstanceHealthOutput](
		&classic.DescribeInstanceHealthInput{LoadBalancerName: &lb.Name})
	if err != nil {
		return section(t, err)
	}
	ids := service.Convert(out.InstanceStates, func(i *classic.InstanceState) string { return *i.InstanceId })
	names, reasons := lookup.InstanceNames(r, ids...), s.diagnose(r, lb.ARN)
	for _, i := range out.InstanceStates {
		id := *i.InstanceId
		t.Add("", ui.Named(id, names[id]), state(*i.State),
			reasons.of(target{id: id}, strings.TrimPrefix(*i.Description, "N/A")),
			ui.Buttons(button(r, "Deregister", "/load-balancers/deregister", "DeregisterInstancesFromLoadBalancer",
				"target", id).As(ui.Danger)))
	}
	return section(r.List(t, "Health"), nil, registerButton(r, lb.Name))
}

type target struct {
	id   string
	port int64 // 0 in a Classic Load Balancer
}

// reasons explain why the checks of targets fail.
type reasons struct {
	r       *page.Request
	checks  map[target][]elb.Check
	visible map[string]bool // by the ID of a resource that blocks a check
	failure string          // why there is no diagnosis

	first       target // that is not healthy
	description string // of its state
}

func (s Sources) diagnose(r *page.Request, arn string) *reasons {
	all := &reasons{r: r, checks: map[target][]elb.Check{}, visible: map[string]bool{}}
	diagnoses, err := s.Diagnose(r.Context(), arn)
	if err != nil {
		all.failure = "The cause could not be examined. " + ui.Failed(err).Text
	}
	for _, d := range diagnoses {
		t := target{d.Name(), int64(d.Port)}
		all.checks[t] = append(all.checks[t], d.Checks...)
		if all.first.id == "" && !slices.Contains([]balancer.State{balancer.Healthy, elb.Draining}, d.State) {
			all.first, all.description = t, d.Description
		}
	}
	return all
}

// of returns the API's description of a target's health, then what each node has seen, and what blocks it.
func (all *reasons) of(t target, description string) (list ui.Value) {
	add := func(v ui.Value) {
		if v.Text != "" && !slices.ContainsFunc(list.Items, func(have ui.Value) bool { return have.Text == v.Text }) {
			list.Items = append(list.Items, v)
		}
	}
	add(ui.Value{Text: description, Note: all.failure})
	for _, c := range all.checks[t] {
		if c.State == balancer.Unhealthy {
			add(ui.Text("From " + c.Zone + ": " + c.Cause))
		}
		for _, b := range c.Blocks {
			add(all.block(b))
		}
	}
	return list
}

func (all *reasons) block(b elb.Block) ui.Value {
	if !all.mayDescribe(b.Resource) {
		return ui.Text("Blocked by a network setting that you are not allowed to see.")
	}
	return ui.Link("Blocked: "+b.Text, ui.Resource(b.Resource).URL)
}

// mayDescribe asks EC2, which also hides the resources of a peered VPC's owner.
func (all *reasons) mayDescribe(id string) bool {
	if _, asked := all.visible[id]; !asked {
		action, in := "ec2:DescribeVpcs", any(&ec2.DescribeVpcsInput{VpcIds: []string{id}})
		switch kind, _, _ := strings.Cut(id, "-"); kind {
		case "sg":
			action, in = "ec2:DescribeSecurityGroups", &ec2.DescribeSecurityGroupsInput{GroupIds: []string{id}}
		case "subnet":
			action, in = "ec2:DescribeRouteTables", nil // the text names its table
		case "acl":
			action, in = "ec2:DescribeNetworkAcls", &ec2.DescribeNetworkAclsInput{NetworkAclIds: []string{id}}
		}
		all.visible[id] = all.r.May(action) && (in == nil || all.r.Exec(in) == nil)
	}
	return all.visible[id]
}
