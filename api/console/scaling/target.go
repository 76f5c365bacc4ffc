package scaling

import (
	"cmp"
	"slices"
	"strings"

	"eucad/api/console/balancer"
	"eucad/api/console/ui"
	classic "eucad/api/elb/wire"
	elbv2 "eucad/api/elbv2/wire"
	lb "eucad/net/balancer"
	"eucad/store/cloud"
	"eucad/store/module/elb"
)

// A target is a member as one target group or Classic Load Balancer sees it.
type target struct {
	source string // for balancer.Link
	state  lb.State
	causes []ui.Value // why its checks fail
}

// unregistered is the state of a member that a source lacks. The group registers a member only once, at its launch.
const unregistered lb.State = "not registered"

// mayReadTargets asks the API once for each kind of source, because a list of groups can have many.
func (c *Checker) mayReadTargets(source string) error {
	action, in := "DescribeTargetHealth", any(&elbv2.DescribeTargetHealthInput{TargetGroupArn: &source})
	if !strings.HasPrefix(source, "arn:") {
		action, in = "DescribeInstanceHealth", &classic.DescribeInstanceHealthInput{LoadBalancerName: &source}
	}
	if _, asked := c.denials[action]; !asked {
		err := c.r.Exec(in)
		if err != nil && !ui.Denied(err) {
			return err
		}
		c.denials[action] = err
	}
	return c.denials[action]
}

// readTargets finds out how a target group or a Classic Load Balancer sees the members.
func (h *Health) readTargets(source string) error {
	if err := h.mayReadTargets(source); err != nil {
		return err
	}
	arn := source
	if !strings.HasPrefix(arn, "arn:") {
		arn = elb.ARN(h.r.Site.Region, h.r.Session.Viewer.Account, "loadbalancer/"+source)
	}
	report, err := h.Balancers.Examine(h.r.Context(), arn)
	if err != nil {
		return err
	}
	link := balancer.Link(source)
	switch report.Verdict {
	case "":
		h.unreachable = true
		h.problem(ui.Textf("The group is attached to %s, which has been deleted.", link.Text))
		return nil
	case elb.Idle:
		h.unreachable = true
		h.problem(ui.Link("No load balancer forwards to the target group "+link.Text+".", link.URL))
	}
	for _, p := range report.Problems {
		if p.Kind == elb.BlockedTargets {
			h.unreachable = true
			h.problem(ui.Link(p.Text, link.URL))
		}
	}
	balancerErr := h.readBalancers(source, report)
	diagnoses, err := h.Balancers.Diagnose(h.r.Context(), arn)
	if err != nil || report.Verdict == elb.Idle {
		return cmp.Or(err, balancerErr)
	}
	registered := map[string]bool{}
	for _, d := range diagnoses {
		registered[d.InstanceID] = true
		h.targets[d.InstanceID] = append(h.targets[d.InstanceID], target{source, d.State, h.causes(d)})
	}
	for _, i := range h.g.Instances {
		if id := *i.InstanceId; *i.LifecycleState == "InService" && !registered[id] {
			cause := ui.Link("It is not registered in "+link.Text+", so it gets no requests.", link.URL)
			h.targets[id] = append(h.targets[id], target{source, unregistered, []ui.Value{cause}})
		}
	}
	return balancerErr
}

// readBalancers reports what keeps clients from the load balancer of a source. A Classic Load Balancer's own report
// already has that.
func (h *Health) readBalancers(source string, report elb.Report) error {
	name := source
	if strings.HasPrefix(source, "arn:") {
		groups, err := h.targetGroups()
		n := slices.IndexFunc(groups, func(g elbv2.TargetGroup) bool { return *g.TargetGroupArn == source })
		if n < 0 || len(groups[n].LoadBalancerArns) == 0 {
			return err
		}
		if !h.r.May("elasticloadbalancing:DescribeListeners") {
			return cloud.Faultf(cloud.Unauthorized, "You need the permission elasticloadbalancing:DescribeListeners.")
		}
		name = groups[n].LoadBalancerArns[0] // a target group has at most one
		if report, err = h.Balancers.Examine(h.r.Context(), name); err != nil {
			return err
		}
	}
	link := balancer.Link(name)
	for _, p := range report.Problems {
		switch {
		case p.Group != "": // it is about targets, which the group explains itself
		case p.Effect == elb.Starting:
			h.provisioning = true
		default:
			h.unreachable = h.unreachable || report.Verdict == elb.Down
			h.problem(ui.Link("Load balancer "+link.Text+": "+p.Text, link.URL))
		}
	}
	return nil
}

// causes returns what the load balancer's nodes have seen of a target, and what blocks them.
func (h *Health) causes(d elb.Diagnosis) (all []ui.Value) {
	add := func(v ui.Value) {
		if !slices.ContainsFunc(all, func(have ui.Value) bool { return have.Text == v.Text }) {
			all = append(all, v)
		}
	}
	if d.State != lb.Healthy && d.State != lb.Unhealthy && d.Description != "" {
		add(ui.Text(d.Description))
	}
	for _, c := range d.Checks {
		if c.State == lb.Unhealthy {
			add(ui.Textf("The health check on port %d fails: %s", d.Addr.Port(), c.Cause))
		}
		for _, b := range c.Blocks {
			if h.r.May("ec2:DescribeSecurityGroups") && h.r.May("ec2:DescribeNetworkAcls") {
				// The nodes' addresses differ, so there would be one text for each.
				if !slices.ContainsFunc(all, func(v ui.Value) bool { return v.Keywords == b.Resource }) {
					add(ui.Value{Text: "Blocked: " + b.Text, URL: ui.Resource(b.Resource).URL, Keywords: b.Resource})
				}
			} else {
				add(ui.Text("Blocked by a network setting that you are not allowed to see."))
			}
		}
	}
	return all
}

func (t target) badge() ui.Value {
	switch t.state {
	case lb.Healthy:
		return ui.Badge(string(t.state), ui.Good)
	case lb.Initial, elb.Draining:
		return ui.Badge(string(t.state), ui.Busy)
	}
	return ui.Badge(string(t.state), ui.Bad)
}
