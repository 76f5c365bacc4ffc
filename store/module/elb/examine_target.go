package elb

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"eucad/net/balancer"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// targets judges what a listener forwards to. One that only redirects or responds by itself needs no target.
func (x *exam) targets(ctx context.Context, e entrance) (Verdict, error) {
	if x.lb.Classic != nil {
		return x.group(ctx, &TargetGroup{ARN: x.lb.ARN}, e.instancePort)
	}
	var all []Verdict
	for _, f := range e.forwards {
		before := len(all)
		for _, g := range f.Groups {
			if g.Weight == 0 {
				continue
			}
			v, err := x.targetGroup(ctx, g.ID)
			if err != nil {
				return "", err
			}
			all = append(all, v)
		}
		if len(all) == before {
			all = append(all, x.report(Problem{Kind: NoWeight, Effect: Down, Port: e.port,
				Text: fmt.Sprintf("An action on port %d gives all its target groups the weight 0.", e.port)}))
		}
	}
	return together(all...), nil
}

func (x *exam) targetGroup(ctx context.Context, arn string) (Verdict, error) {
	if known, ok := x.Groups[arn]; ok {
		return known.Verdict, nil
	}
	g, err := TargetGroups.Get(ctx, x.rx, x.lb.AccountID, arn)
	if err != nil {
		return "", err
	}
	return x.group(ctx, &g, 0)
}

// group judges the targets of g. A Classic Load Balancer stands for a group without a name, and port is that of its
// instances.
func (x *exam) group(ctx context.Context, g *TargetGroup, port uint16) (Verdict, error) {
	all, err := assess(ctx, x.rx, g.ARN)
	if err != nil {
		return "", err
	}
	count := map[balancer.State]int{}
	for _, d := range all {
		if d.TargetHealth == unchecked { // it gets all requests
			d.State = balancer.Healthy
		}
		count[d.State]++
	}
	h := GroupHealth{Healthy: count[balancer.Healthy], Total: len(all) - count[Draining]}
	noun, in := "instance", ""
	if g.Name != "" {
		noun, in = "target", " in the target group "+g.Name
	}
	p := Problem{Kind: FailingTargets, Effect: Down, Group: g.ARN}
	switch failing := h.Total - h.Healthy - count[balancer.Initial]; {
	case h.Total == 0:
		p.Kind, p.Text = NoTargets, fmt.Sprintf("No %s is registered%s.", noun, in)
	case h.Healthy == 0 && failing < h.Total:
		p.Effect, p.Text = Starting, fmt.Sprintf("No %s%s has passed its first health checks yet.", noun, in)
	case h.Healthy == 0:
		p.Text = fmt.Sprintf("No %s%s is healthy.", noun, in)
	default:
		if p.Blocks, err = x.trafficBlocks(ctx, g, all, port); p.Blocks != nil {
			p.Kind, p.Text = BlockedTargets, fmt.Sprintf("The %ss%s pass their checks, but requests are blocked.", noun, in)
		} else if failing > 0 {
			p.Effect, p.Text = Degraded, fmt.Sprintf("Only %d of %d %ss%s pass their checks.", h.Healthy, h.Total, noun, in)
		}
	}
	if h.Verdict = Serving; p.Text != "" {
		h.Verdict = x.report(p)
	}
	x.Groups[g.ARN] = h
	return h.Verdict, err
}

// trafficBlocks returns what stops requests to the first healthy target, if none of them can get any. A check does not
// show that when it uses another port, or when the target sees the clients' own addresses.
func (x *exam) trafficBlocks(ctx context.Context, g *TargetGroup, all []Diagnosis, port uint16) (
	first []Block, err error,
) {
	preserves := x.lb.Kind == nlb && g.AllAttributes().on(preserveClient)
	for _, d := range all {
		i := slices.IndexFunc(d.Checks, func(c Check) bool { return c.State == balancer.Healthy })
		var blocks []Block
		switch to := netip.AddrPortFrom(d.Addr.Addr(), max(d.Port, port)); {
		case i < 0 || g.IsLambda():
			continue
		case preserves:
			blocks, err = x.clientBlocks(ctx, to, g.Protocol)
		case to != d.Addr:
			blocks, err = Blocks(ctx, x.rx, d.Checks[i].Node, to)
		}
		if blocks == nil || err != nil {
			return nil, err
		}
		if first == nil {
			first = blocks
		}
	}
	return first, nil
}

// clientBlocks names the security groups of a target that sees the clients' addresses, if they admit no client. A rule
// that names a group of the load balancer admits all of them.
func (x *exam) clientBlocks(ctx context.Context, to netip.AddrPort, p balancer.Protocol) (blocks []Block, _ error) {
	eni, _, err := ec2.InterfaceAt(ctx, x.rx, x.lb.VpcID, to.Addr()) // a peered target sees the node's address
	if err != nil {
		return nil, err
	}
	for _, id := range eni.Groups {
		g, err := ec2.Groups.Get(ctx, x.rx, eni.AccountID, id)
		if err != nil {
			return nil, err
		}
		for _, protocol := range ipProtocols(p) {
			k := knock{protocol, int(to.Port()), to.Addr().Is6()}
			if x.clients([]cloud.Group{g}, k) != nil || slices.ContainsFunc(g.Rules, func(r cloud.Rule) bool {
				return k.matches(r) && slices.Contains(x.lb.SecurityGroups, r.GroupID)
			}) {
				return nil, nil
			}
		}
		blocks = append(blocks, Block{id, fmt.Sprintf("the target's security group %s does not allow port %d from %s, "+
			"whose addresses the load balancer preserves", id, to.Port(), x.whom())})
	}
	return blocks, nil
}
