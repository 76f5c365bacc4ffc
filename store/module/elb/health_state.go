package elb

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"strings"

	"eucad/net/balancer"
	"eucad/store"
)

// The states of a target that are not the result of a check.
const (
	Unused      balancer.State = "unused"
	Draining    balancer.State = "draining"
	Unavailable balancer.State = "unavailable"
)

// A TargetState is a target with its health as the APIs show it.
type TargetState struct {
	Target
	balancer.TargetHealth
}

// A Diagnosis says how a TargetState came about.
type Diagnosis struct {
	TargetState
	Addr   netip.AddrPort // that is checked
	Checks []Check
}

// A Check is what one node knows of a target.
type Check struct {
	Node   string         `json:"node"`
	Zone   string         `json:"zone"`
	State  balancer.State `json:"state"`
	Cause  string         `json:"cause,omitempty"`
	Blocks []Block        `json:"blocks,omitempty"`
}

// HealthOf returns the targets of a target group or a Classic Load Balancer.
func HealthOf(ctx context.Context, rx store.Rx, arn string) ([]TargetState, error) {
	all, err := assess(ctx, rx, arn)
	states := make([]TargetState, len(all))
	for i := range all {
		states[i] = all[i].TargetState
	}
	return states, err
}

// Diagnose is HealthOf with each node's result, and with what blocks the checks that do not pass. Any names
// select targets.
func Diagnose(ctx context.Context, rx store.Rx, arn string, names ...string) ([]Diagnosis, error) {
	all, err := assess(ctx, rx, arn)
	all = slices.DeleteFunc(all, func(d Diagnosis) bool { return len(names) > 0 && !slices.Contains(names, d.Name()) })
	for _, d := range all {
		for i, c := range d.Checks {
			if c.State == balancer.Healthy || d.Function != "" {
				continue
			}
			if d.Checks[i].Blocks, err = Blocks(ctx, rx, c.Node, d.Addr); err != nil {
				return nil, err
			}
		}
	}
	return all, err
}

var healthsOfGroup = Healths.Where("target_group = ?")

func assess(ctx context.Context, rx store.Rx, arn string) ([]Diagnosis, error) {
	group, targets, nodes, err := checkedGroup(ctx, rx, arn)
	if err != nil {
		return nil, err
	}
	rows, err := Healths.Query(ctx, rx, healthsOfGroup, arn)
	if err != nil {
		return nil, err
	}
	results := map[string]map[string]balancer.TargetHealth{} // by node
	for _, h := range rows {
		results[h.Node] = h.Targets
	}
	all := make([]Diagnosis, len(targets))
	for i, t := range targets {
		d := &all[i]
		switch d.Target = t.Target; {
		case t.Draining():
			d.TargetHealth = state(Draining, "Target.DeregistrationInProgress", "Target deregistration is in progress")
		case t.Reason != "":
			d.TargetHealth = state(Unused, t.Reason, t.Description)
		case t.Function != "" && group.Check.Interval == 0:
			d.TargetHealth = unchecked
		default:
			d.Addr = netip.AddrPortFrom(t.Addr, cmp.Or(group.Check.Port, t.Port))
			for _, n := range nodes {
				if group.Reaches(n.Zone, balancer.Target{Zone: t.AddrZone}) {
					d.add(&n, results[n.ID][t.ID])
				}
			}
		}
	}
	return all, nil
}

// checkedGroup returns the check and the targets of a target group or a Classic Load Balancer, and its nodes.
func checkedGroup(ctx context.Context, rx store.Rx, arn string) (
	group balancer.TargetGroup, targets []Resolved, nodes []Node, err error,
) {
	g, _, err := TargetGroups.Find(ctx, rx, arn)
	if err != nil {
		return group, nil, nil, err
	}
	lb, ok, err := LoadBalancers.Find(ctx, rx, cmp.Or(g.Balancer, arn))
	switch {
	case err != nil:
		return group, nil, nil, err
	case !ok:
		all, err := TargetsOf(ctx, rx, arn)
		for _, t := range all {
			targets = append(targets, Resolved{Target: t, Reason: "Target.NotInUse",
				Description: "Target group is not configured to receive traffic from the load balancer"})
		}
		return group, targets, nil, err
	case lb.Kind == balancer.Classic:
		group = balancer.TargetGroup{Check: lb.Classic.Check, CrossZone: lb.Classic.CrossZone}
	default:
		group = g.config(lb.AllAttributes().on(crossZone))
	}
	if targets, err = Resolve(ctx, rx, &lb, arn, g.IPv6); err == nil {
		nodes, err = NodesOf(ctx, rx, lb.ARN)
	}
	slices.SortStableFunc(nodes, func(a, b Node) int { return cmp.Compare(a.Zone, b.Zone) })
	return group, targets, nodes, err
}

// add counts a node's result. A target is healthy if any node finds it so, because it then gets traffic. Nodes that do
// not serve never make it unhealthy.
func (d *Diagnosis) add(n *Node, h balancer.TargetHealth) {
	switch {
	case n.Lost || !n.Running && n.Err != "":
		h = state(Unavailable, "Elb.InternalError", "Health checks failed due to an internal error")
	case !n.Running:
		h = state(balancer.Initial, "Elb.RegistrationInProgress", "Target registration is in progress")
	case h.State == "":
		h = state(balancer.Initial, "Elb.InitialHealthChecking", "Initial health checks in progress")
	}
	order := []balancer.State{Unavailable, balancer.Initial, balancer.Unhealthy, balancer.Healthy}
	if slices.Index(order, h.State) > slices.Index(order, d.State) {
		d.TargetHealth = h
	}
	d.Checks = append(d.Checks, Check{Node: n.ID, Zone: n.Zone, State: h.State, Cause: cmp.Or(h.Cause, h.Description)})
}

func state(s balancer.State, reason, description string) balancer.TargetHealth {
	return balancer.TargetHealth{State: s, Reason: reason, Description: description}
}

// Classic returns the health as DescribeInstanceHealth shows it.
func (t TargetState) Classic() (state, reasonCode, description string) {
	switch {
	case t.State == balancer.Healthy:
		return "InService", "N/A", "N/A"
	case t.State == Draining:
		return "InService", "N/A", "Instance deregistration currently in progress."
	case t.State == Unavailable:
		return "Unknown", "ELB", "A transient error occurred. Please try again later."
	case t.State == balancer.Initial:
		return "OutOfService", "ELB", "Instance registration is still in progress."
	case t.State == balancer.Unhealthy:
		description = "Instance has failed at least the UnhealthyThreshold number of health checks consecutively."
	case t.Reason == "Target.NotInUse":
		return "OutOfService", "ELB",
			"Instance is in the EC2 Availability Zone for which LoadBalancer is not configured to route traffic to."
	default:
		description = strings.Replace(t.Description, "Target is in the", "Instance is in", 1) + "."
	}
	return "OutOfService", "Instance", description
}
