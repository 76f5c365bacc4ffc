package elb

import (
	"context"
	"slices"
	"strings"

	"eucad/api/elb/wire"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/elb"
)

func idsOf(list []wire.Instance) []string {
	return distinct(service.Convert(list, func(i *wire.Instance) string { return *i.InstanceId }))
}

// findInstance returns one of the caller's instances, which may be terminated.
func findInstance(ctx context.Context, rx store.Rx, id string) (cloud.Instance, error) {
	i, _, err := ec2.Instances.Find(ctx, rx, id)
	if err == nil && i.AccountID != service.Account(ctx) {
		err = cloud.Faultf("InvalidInstance", "Could not find EC2 instance %s.", cloud.Clip(id))
	}
	return i, err
}

// targetsOf returns the targets of a load balancer by instance ID, including those that are draining.
func targetsOf(ctx context.Context, rx store.Rx, lb *elb.LoadBalancer) (map[string]*elb.Target, error) {
	list, err := elb.TargetsOf(ctx, rx, lb.ARN)
	targets := map[string]*elb.Target{}
	for i := range list {
		targets[list[i].InstanceID] = &list[i]
	}
	return targets, err
}

// instancesOf returns the registered instances.
func instancesOf(ctx context.Context, rx store.Rx, lb *elb.LoadBalancer) ([]wire.Instance, error) {
	targets, err := elb.TargetsOf(ctx, rx, lb.ARN)
	targets = slices.DeleteFunc(targets, func(t elb.Target) bool { return t.Draining() })
	ids := distinct(service.Convert(targets, (*elb.Target).Name))
	return service.Convert(ids, func(id *string) wire.Instance { return wire.Instance{InstanceId: id} }), err
}

func (s *server) registerInstances(
	ctx context.Context, tx store.Tx, in *wire.RegisterInstancesWithLoadBalancerInput,
) (*wire.RegisterInstancesWithLoadBalancerOutput, error) {
	lb, err := s.open(ctx, tx.Rx, *in.LoadBalancerName, nil)
	if err != nil {
		return nil, err
	}
	if err := lb.RegisterInstances(ctx, tx, idsOf(in.Instances)); err != nil {
		return nil, err
	}
	all, err := instancesOf(ctx, tx.Rx, lb)
	return &wire.RegisterInstancesWithLoadBalancerOutput{Instances: all}, err
}

func (s *server) deregisterInstances(
	ctx context.Context, tx store.Tx, in *wire.DeregisterInstancesFromLoadBalancerInput,
) (*wire.DeregisterInstancesFromLoadBalancerOutput, error) {
	lb, err := s.open(ctx, tx.Rx, *in.LoadBalancerName, nil)
	if err != nil {
		return nil, err
	}
	targets, err := targetsOf(ctx, tx.Rx, lb)
	if err != nil {
		return nil, err
	}
	for _, id := range idsOf(in.Instances) {
		if t := targets[id]; t != nil {
			err = t.Deregister(ctx, tx, lb.Classic.DrainDelay())
		} else {
			_, err = findInstance(ctx, tx.Rx, id)
		}
		if err != nil {
			return nil, err
		}
	}
	rest, err := instancesOf(ctx, tx.Rx, lb)
	return &wire.DeregisterInstancesFromLoadBalancerOutput{Instances: rest}, err
}

func (s *server) describeInstanceHealth(
	ctx context.Context, rx store.Rx, in *wire.DescribeInstanceHealthInput,
) (*wire.DescribeInstanceHealthOutput, error) {
	lb, err := find(ctx, rx, *in.LoadBalancerName)
	if err != nil {
		return nil, err
	}
	targets, err := elb.HealthOf(ctx, rx, lb.ARN)
	if err != nil {
		return nil, err
	}
	var states []wire.InstanceState
	add := func(id, state, reason, description string) {
		states = append(states,
			wire.InstanceState{InstanceId: &id, State: &state, ReasonCode: &reason, Description: &description})
	}
	asked, registered := idsOf(in.Instances), map[string]bool{}
	for _, t := range targets {
		if _, ok := slices.BinarySearch(asked, t.InstanceID); ok || len(asked) == 0 {
			state, reason, description := t.Classic()
			add(t.InstanceID, state, reason, description)
			registered[t.InstanceID] = true
		}
	}
	for _, id := range slices.DeleteFunc(asked, func(id string) bool { return registered[id] }) {
		if _, err := findInstance(ctx, rx, id); err != nil {
			return nil, err
		}
		add(id, "OutOfService", "N/A", "Instance is not currently registered with the LoadBalancer.")
	}
	slices.SortFunc(states, func(a, b wire.InstanceState) int { return strings.Compare(*a.InstanceId, *b.InstanceId) })
	return &wire.DescribeInstanceHealthOutput{InstanceStates: states}, nil
}
