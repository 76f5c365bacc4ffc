package autoscaling

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"eucad/api/authz"
	"eucad/api/autoscaling/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/net/balancer"
	"eucad/store"
	"eucad/store/cloud"
	asg "eucad/store/module/autoscaling"
	"eucad/store/module/elb"
)

var trafficActions = service.Table[*server]{
	"AttachLoadBalancerTargetGroups":   service.Write((*server).attachTargetGroups),
	"AttachLoadBalancers":              service.Write((*server).attachLoadBalancers),
	"AttachTrafficSources":             service.Write((*server).attachTrafficSources),
	"DescribeLoadBalancerTargetGroups": service.Read((*server).describeTargetGroups),
	"DescribeLoadBalancers":            service.Read((*server).describeLoadBalancers),
	"DescribeTrafficSources":           service.Read((*server).describeTrafficSources),
	"DetachLoadBalancerTargetGroups":   service.Write((*server).detachTargetGroups),
	"DetachLoadBalancers":              service.Write((*server).detachLoadBalancers),
	"DetachTrafficSources":             service.Write((*server).detachTrafficSources),
}

const (
	classicType     = "elb"
	targetGroupType = "elbv2"
	maxSources      = 50
)

type sourceID = wire.TrafficSourceIdentifier

func sourcesOf(typ string, names []string) []sourceID {
	return service.Convert(names, func(name *string) sourceID { return sourceID{Identifier: name, Type: &typ} })
}

func identifierOf(s asg.TrafficSource) sourceID {
	if s.Classic != "" {
		return sourceID{Identifier: &s.Classic, Type: new(classicType)}
	}
	return sourceID{Identifier: &s.ARN, Type: new(targetGroupType)}
}

func sourceKeys(ids []sourceID) (keys authz.Keys) {
	for _, id := range ids {
		if keys.Add("autoscaling:TrafficSourceIdentifiers", *id.Identifier); query.Val(id.Type) == classicType {
			keys.Add("autoscaling:LoadBalancerNames", *id.Identifier)
		} else {
			keys.Add("autoscaling:TargetGroupARNs", *id.Identifier)
		}
	}
	return keys
}

func (p *pass) findSource(ctx context.Context, id sourceID) (source asg.TrafficSource, err error) {
	switch name, typ := *id.Identifier, cmp.Or(query.Val(id.Type), targetGroupType); {
	case typ == classicType:
		lb, err := elb.FindByName(ctx, p.tx, p.Group.AccountID, name, true)
		if err != nil || lb == nil {
			return source, cmp.Or(unlessFault(err), invalid("The Classic Load Balancer '%s' does not exist.", name))
		}
		source = asg.TrafficSource{ARN: lb.ARN, Classic: lb.Name}
	case typ != targetGroupType:
		return source, unsupported("The traffic source type '" + typ + "'")
	case !strings.Contains(name, ":targetgroup/"):
		return source, invalid("'%s' is not the ARN of a target group.", name)
	default:
		source.ARN = name
	}
	r, err := p.registry(ctx, source.ARN)
	if err == nil && r.VpcID != p.Group.VpcID {
		err = invalid("'%s' is not in the VPC of the group's subnets.", *id.Identifier)
	}
	return source, err
}

// attach adds traffic sources. Members that eucad is restarting are registered when they run again.
func (p *pass) attach(ctx context.Context, ids []sourceID) error {
	g := p.Group
	serving := p.Select(func(m *member) bool { return m.State == asg.InService && m.Instance.State == cloud.Running })
	for _, id := range ids {
		source, err := p.findSource(ctx, id)
		if err != nil {
			return err
		}
		g.Sources = slices.DeleteFunc(g.Sources, func(s asg.TrafficSource) bool { return s.ARN == source.ARN })
		if g.Sources = append(g.Sources, source); len(g.Sources) > maxSources {
			return invalid("A group can have at most %d traffic sources.", maxSources)
		}
		if err := p.register(ctx, []asg.TrafficSource{source}, serving); err != nil {
			return fromEC2(err)
		}
	}
	return nil
}

func (p *pass) detach(ctx context.Context, ids []sourceID) error {
	for _, id := range ids {
		n := slices.IndexFunc(p.Group.Sources, func(s asg.TrafficSource) bool {
			own := identifierOf(s)
			return *own.Identifier == *id.Identifier && *cmp.Or(id.Type, own.Type) == *own.Type
		})
		if n < 0 { // Terraform recognizes these messages
			noun := "Target Groups"
			if query.Val(id.Type) == classicType {
				noun = "Load Balancers"
			}
			return invalid("Trying to remove %s that are not part of the group: %s", noun, *id.Identifier)
		}
		source := &p.Group.Sources[n]
		source.Drained = p.Now
		if err := each(p.Members, func(m *member) error { return p.drain(ctx, source.ARN, m, &source.Drained) }); err != nil {
			return err
		}
	}
	return nil
}

func (s *server) changeSources(
	ctx context.Context, tx store.Tx, group *string, change func(*pass, context.Context, []sourceID) error, ids []sourceID,
) error {
	p, err := s.openPass(ctx, tx, *group, sourceKeys(ids))
	if err == nil {
		err = change(p, ctx, ids)
	}
	if err != nil {
		return err
	}
	p.Group.Backoff = asg.Backoff{} // the change may be the fix
	return p.save(ctx)
}

func (s *server) attachTargetGroups(
	ctx context.Context, tx store.Tx, in *wire.AttachLoadBalancerTargetGroupsInput,
) (*wire.AttachLoadBalancerTargetGroupsOutput, error) {
	return nil, s.changeSources(ctx, tx, in.AutoScalingGroupName, (*pass).attach,
		sourcesOf(targetGroupType, in.TargetGroupARNs))
}

func (s *server) attachLoadBalancers(
	ctx context.Context, tx store.Tx, in *wire.AttachLoadBalancersInput,
) (*wire.AttachLoadBalancersOutput, error) {
	return nil, s.changeSources(ctx, tx, in.AutoScalingGroupName, (*pass).attach,
		sourcesOf(classicType, in.LoadBalancerNames))
}

func (s *server) attachTrafficSources(
	ctx context.Context, tx store.Tx, in *wire.AttachTrafficSourcesInput,
) (*wire.AttachTrafficSourcesOutput, error) {
	return nil, s.changeSources(ctx, tx, in.AutoScalingGroupName, (*pass).attach, in.TrafficSources)
}

func (s *server) detachTargetGroups(
	ctx context.Context, tx store.Tx, in *wire.DetachLoadBalancerTargetGroupsInput,
) (*wire.DetachLoadBalancerTargetGroupsOutput, error) {
	return nil, s.changeSources(ctx, tx, in.AutoScalingGroupName, (*pass).detach,
		sourcesOf(targetGroupType, in.TargetGroupARNs))
}

func (s *server) detachLoadBalancers(
	ctx context.Context, tx store.Tx, in *wire.DetachLoadBalancersInput,
) (*wire.DetachLoadBalancersOutput, error) {
	return nil, s.changeSources(ctx, tx, in.AutoScalingGroupName, (*pass).detach,
		sourcesOf(classicType, in.LoadBalancerNames))
}

func (s *server) detachTrafficSources(
	ctx context.Context, tx store.Tx, in *wire.DetachTrafficSourcesInput,
) (*wire.DetachTrafficSourcesOutput, error) {
	return nil, s.changeSources(ctx, tx, in.AutoScalingGroupName, (*pass).detach, in.TrafficSources)
}

// sourceStates returns a page of a group's traffic sources of a type, or for "" of all types.
func sourceStates(ctx context.Context, rx store.Rx, group, typ string) (states []wire.TrafficSourceState, err error) {
	g, err := find(ctx, rx, group)
	if err != nil {
		return nil, err
	}
	for _, source := range g.Sources {
		if id := identifierOf(source); typ == "" || typ == *id.Type {
			state, err := sourceState(ctx, rx, g, source)
			if err != nil {
				return nil, err
			}
			states = append(states,
				wire.TrafficSourceState{Identifier: id.Identifier, TrafficSource: id.Identifier, Type: id.Type, State: &state})
		}
	}
	return service.PageOf(ctx, states, func(s *wire.TrafficSourceState) string { return *s.Identifier })
}

func sourceState(ctx context.Context, rx store.Rx, g *asg.Group, source asg.TrafficSource) (string, error) {
	if !source.Drained.IsZero() {
		return "Removing", nil
	}
	targets, err := elb.HealthOf(ctx, rx, source.ARN)
	for _, t := range targets {
		if t.State != balancer.Healthy {
			continue
		}
		if m, _, err := asg.Members.Find(ctx, rx, t.InstanceID); err != nil || m.Group == g.ID {
			return "InService", err
		}
	}
	return "Added", err
}

func (*server) describeTrafficSources(
	ctx context.Context, rx store.Rx, in *wire.DescribeTrafficSourcesInput,
) (*wire.DescribeTrafficSourcesOutput, error) {
	states, err := sourceStates(ctx, rx, *in.AutoScalingGroupName, query.Val(in.TrafficSourceType))
	return &wire.DescribeTrafficSourcesOutput{TrafficSources: states}, err
}

func (*server) describeLoadBalancers(
	ctx context.Context, rx store.Rx, in *wire.DescribeLoadBalancersInput,
) (*wire.DescribeLoadBalancersOutput, error) {
	states, err := sourceStates(ctx, rx, *in.AutoScalingGroupName, classicType)
	return &wire.DescribeLoadBalancersOutput{LoadBalancers: service.Convert(states,
		func(s *wire.TrafficSourceState) wire.LoadBalancerState {
			return wire.LoadBalancerState{LoadBalancerName: s.Identifier, State: s.State}
		})}, err
}

func (*server) describeTargetGroups(
	ctx context.Context, rx store.Rx, in *wire.DescribeLoadBalancerTargetGroupsInput,
) (*wire.DescribeLoadBalancerTargetGroupsOutput, error) {
	states, err := sourceStates(ctx, rx, *in.AutoScalingGroupName, targetGroupType)
	return &wire.DescribeLoadBalancerTargetGroupsOutput{LoadBalancerTargetGroups: service.Convert(states,
		func(s *wire.TrafficSourceState) wire.LoadBalancerTargetGroupState {
			return wire.LoadBalancerTargetGroupState{LoadBalancerTargetGroupARN: s.Identifier, State: s.State}
		})}, err
}
