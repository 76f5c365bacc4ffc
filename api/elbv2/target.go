package elbv2

import (
	"cmp"
	"context"
	"slices"
	"strconv"

	"eucad/api/elbv2/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/net/balancer"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/elb"
)

func parseTargets(g *elb.TargetGroup, list []wire.TargetDescription) (all []elb.Target, err error) {
	for _, in := range list {
		t := elb.Target{Port: cmp.Or(uint16(query.Val(in.Port)), g.Port), Zone: query.Val(in.AvailabilityZone)}
		switch {
		case g.IsLambda():
			t, err = parseFunction(g, &in)
		case g.TargetType == "ip":
			t.IP, err = parseAddr(in.Id, g.IPv6)
		case cloud.CheckID("i", *in.Id) != nil:
			err = invalid("Instance ID '%s' is not valid", cloud.Clip(*in.Id))
		case t.Zone != "":
			err = invalid("An Availability Zone cannot be specified for targets of the type 'instance'")
		default:
			t.InstanceID = *in.Id
		}
		if err != nil {
			return nil, err
		}
		all = append(all, t)
	}
	return all, nil
}

func (*server) registerTargets(
	ctx context.Context, tx store.Tx, in *wire.RegisterTargetsInput,
) (*wire.RegisterTargetsOutput, error) {
	g, err := groups.open(ctx, tx, *in.TargetGroupArn)
	if err != nil {
		return nil, err
	}
	targets, err := parseTargets(g, in.Targets)
	if err != nil {
		return nil, err
	}
	return nil, g.Register(ctx, tx, targets)
}

// deregisterTargets ignores targets that are not registered, as AWS does.
func (*server) deregisterTargets(
	ctx context.Context, tx store.Tx, in *wire.DeregisterTargetsInput,
) (*wire.DeregisterTargetsOutput, error) {
	g, err := groups.open(ctx, tx, *in.TargetGroupArn)
	if err != nil {
		return nil, err
	}
	named, err := parseTargets(g, in.Targets)
	if err != nil {
		return nil, err
	}
	delay := g.DeregistrationDelay()
	if g.Balancer == "" {
		delay = 0
	}
	all, err := elb.TargetsOf(ctx, tx, g.ARN)
	for _, t := range all {
		if slices.ContainsFunc(named, t.Same) {
			if err := t.Deregister(ctx, tx, delay); err != nil {
				return nil, err
			}
		}
	}
	return nil, err
}

func (*server) describeTargetHealth(
	ctx context.Context, rx store.Rx, in *wire.DescribeTargetHealthInput,
) (*wire.DescribeTargetHealthOutput, error) {
	g, err := groups.get(ctx, rx, *in.TargetGroupArn)
	if err != nil {
		return nil, err
	}
	named, err := parseTargets(g, in.Targets)
	if err != nil {
		return nil, err
	}
	all, err := elb.HealthOf(ctx, rx, g.ARN)
	if named != nil {
		all = service.Convert(named, func(t *elb.Target) elb.TargetState {
			if i := slices.IndexFunc(all, func(s elb.TargetState) bool { return s.Same(*t) }); i >= 0 {
				return all[i]
			}
			return elb.TargetState{Target: *t, TargetHealth: balancer.TargetHealth{State: elb.Unused,
				Reason: "Target.NotRegistered", Description: "Target is not registered to the target group"}}
		})
	}
	described := service.Convert(all, func(t *elb.TargetState) wire.TargetHealthDescription {
		if t.InstanceID == "" && t.ID != "" {
			t.Zone = cmp.Or(t.Zone, elb.AllZones)
		}
		d := wire.TargetHealthDescription{
			Target: &wire.TargetDescription{Id: new(t.Name()), Port: new(int64(t.Port)),
				AvailabilityZone: service.Optional(t.Zone)},
			HealthCheckPort: new(strconv.Itoa(int(cmp.Or(g.Check.Port, t.Port)))),
			TargetHealth: &wire.TargetHealth{State: new(string(t.State)), Reason: service.Optional(t.Reason),
				Description: service.Optional(t.Description)},
		}
		if g.IsLambda() {
			d.Target.Port, d.HealthCheckPort = nil, nil
		}
		return d
	})
	return &wire.DescribeTargetHealthOutput{TargetHealthDescriptions: described}, err
}
