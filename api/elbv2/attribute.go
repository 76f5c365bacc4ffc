package elbv2

import (
	"context"
	"maps"
	"slices"

	"eucad/api/elbv2/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/module/elb"
)

type attribute interface {
	wire.LoadBalancerAttribute | wire.ListenerAttribute | wire.TargetGroupAttribute
}

type keyValue struct{ Key, Value *string }

func parseAttributes[T attribute](list []T, pair func(T) keyValue) (elb.Attributes, error) {
	all := elb.Attributes{}
	for _, item := range list {
		a := pair(item)
		if value, ok := all[*a.Key]; ok && value != query.Val(a.Value) {
			return nil, invalid("Attribute key '%s' has been specified more than once", *a.Key)
		}
		all[*a.Key] = query.Val(a.Value)
	}
	return all, nil
}

func describeAttributes[T attribute](all elb.Attributes) []T {
	return service.Convert(slices.Sorted(maps.Keys(all)), func(key *string) T { return T(keyValue{key, new(all[*key])}) })
}

func (*server) describeLoadBalancerAttributes(
	ctx context.Context, rx store.Rx, in *wire.DescribeLoadBalancerAttributesInput,
) (*wire.DescribeLoadBalancerAttributesOutput, error) {
	lb, err := balancers.get(ctx, rx, *in.LoadBalancerArn)
	if err != nil {
		return nil, err
	}
	return &wire.DescribeLoadBalancerAttributesOutput{
		Attributes: describeAttributes[wire.LoadBalancerAttribute](lb.AllAttributes())}, nil
}

// withAttributes returns the load balancer as the request would leave it, and the target of its logs if that is new.
func withAttributes(
	ctx context.Context, r store.Reader, in *wire.ModifyLoadBalancerAttributesInput,
) (lb *elb.LoadBalancer, logs *elb.LogTarget, err error) {
	if lb, err = balancers.open(ctx, r, *in.LoadBalancerArn); err != nil {
		return nil, nil, err
	}
	old, wasOn := lb.LogTarget()
	changes, err := parseAttributes(in.Attributes,
		func(a wire.LoadBalancerAttribute) keyValue { return keyValue{a.Key, a.Value} })
	if err == nil {
		err = lb.SetAttributes(changes)
	}
	if target, on := lb.LogTarget(); on && (!wasOn || target != old) {
		logs = &target
	}
	return lb, logs, err
}

// checkLogBucket runs before the transaction, because it writes to S3.
func (s *server) checkLogBucket(
	ctx context.Context, in *wire.ModifyLoadBalancerAttributesInput,
) (*wire.ModifyLoadBalancerAttributesInput, error) {
	var logs *elb.LogTarget
	err := s.DB.Read(ctx, func(rx store.Rx) (err error) {
		_, logs, err = withAttributes(ctx, rx, in)
		return err
	})
	if err == nil && logs != nil {
		err = s.checkLogs(ctx, *logs)
	}
	return in, err
}

func (*server) modifyLoadBalancerAttributes(
	ctx context.Context, tx store.Tx, in *wire.ModifyLoadBalancerAttributesInput,
) (*wire.ModifyLoadBalancerAttributesOutput, error) {
	lb, _, err := withAttributes(ctx, tx, in)
	if err != nil {
		return nil, err
	}
	all := describeAttributes[wire.LoadBalancerAttribute](lb.AllAttributes())
	return &wire.ModifyLoadBalancerAttributesOutput{Attributes: all}, elb.LoadBalancers.Put(ctx, tx, *lb)
}

func (*server) describeListenerAttributes(
	ctx context.Context, rx store.Rx, in *wire.DescribeListenerAttributesInput,
) (*wire.DescribeListenerAttributesOutput, error) {
	l, err := listeners.get(ctx, rx, *in.ListenerArn)
	if err != nil {
		return nil, err
	}
	return &wire.DescribeListenerAttributesOutput{
		Attributes: describeAttributes[wire.ListenerAttribute](l.AllAttributes())}, nil
}

func (*server) modifyListenerAttributes(
	ctx context.Context, tx store.Tx, in *wire.ModifyListenerAttributesInput,
) (*wire.ModifyListenerAttributesOutput, error) {
	l, err := listeners.open(ctx, tx, *in.ListenerArn)
	if err != nil {
		return nil, err
	}
	changes, err := parseAttributes(in.Attributes,
		func(a wire.ListenerAttribute) keyValue { return keyValue{a.Key, a.Value} })
	if err != nil {
		return nil, err
	}
	if err := l.SetAttributes(changes); err != nil {
		return nil, err
	}
	all := describeAttributes[wire.ListenerAttribute](l.AllAttributes())
	return &wire.ModifyListenerAttributesOutput{Attributes: all}, elb.Listeners.Put(ctx, tx, *l)
}

func (*server) describeTargetGroupAttributes(
	ctx context.Context, rx store.Rx, in *wire.DescribeTargetGroupAttributesInput,
) (*wire.DescribeTargetGroupAttributesOutput, error) {
	g, err := groups.get(ctx, rx, *in.TargetGroupArn)
	if err != nil {
		return nil, err
	}
	return &wire.DescribeTargetGroupAttributesOutput{
		Attributes: describeAttributes[wire.TargetGroupAttribute](g.AllAttributes())}, nil
}

func (*server) modifyTargetGroupAttributes(
	ctx context.Context, tx store.Tx, in *wire.ModifyTargetGroupAttributesInput,
) (*wire.ModifyTargetGroupAttributesOutput, error) {
	g, err := groups.open(ctx, tx, *in.TargetGroupArn)
	if err != nil {
		return nil, err
	}
	changes, err := parseAttributes(in.Attributes,
		func(a wire.TargetGroupAttribute) keyValue { return keyValue{a.Key, a.Value} })
	if err != nil {
		return nil, err
	}
	if err := g.SetAttributes(ctx, tx.Rx, changes); err != nil {
		return nil, err
	}
	if err = elb.TargetGroups.Put(ctx, tx, *g); err == nil && g.Balancer != "" {
		err = link(ctx, tx, g.Balancer)
	}
	return &wire.ModifyTargetGroupAttributesOutput{
		Attributes: describeAttributes[wire.TargetGroupAttribute](g.AllAttributes())}, err
}
