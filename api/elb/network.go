package elb

import (
	"context"
	"slices"

	"eucad/api/elb/wire"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/elb"
)

func (s *server) applySecurityGroups(
	ctx context.Context, tx store.Tx, in *wire.ApplySecurityGroupsToLoadBalancerInput,
) (*wire.ApplySecurityGroupsToLoadBalancerOutput, error) {
	lb, err := s.open(ctx, tx.Rx, *in.LoadBalancerName, key("SecurityGroup", in.SecurityGroups...))
	if err == nil {
		err = lb.SetSecurityGroups(ctx, tx.Rx, in.SecurityGroups)
	}
	if err != nil {
		return nil, err
	}
	return &wire.ApplySecurityGroupsToLoadBalancerOutput{SecurityGroups: lb.SecurityGroups}, s.putWithNodes(ctx, tx, lb)
}

func (s *server) attachSubnets(
	ctx context.Context, tx store.Tx, in *wire.AttachLoadBalancerToSubnetsInput,
) (*wire.AttachLoadBalancerToSubnetsOutput, error) {
	lb, err := s.open(ctx, tx.Rx, *in.LoadBalancerName, key("Subnet", in.Subnets...))
	if err == nil {
		err = setSubnets(ctx, tx.Rx, lb, append(subnetsOf(lb), in.Subnets...))
	}
	if err != nil {
		return nil, err
	}
	return &wire.AttachLoadBalancerToSubnetsOutput{Subnets: subnetsOf(lb)}, s.putWithNodes(ctx, tx, lb)
}

func (s *server) detachSubnets(
	ctx context.Context, tx store.Tx, in *wire.DetachLoadBalancerFromSubnetsInput,
) (*wire.DetachLoadBalancerFromSubnetsOutput, error) {
	lb, err := s.detach(ctx, tx, *in.LoadBalancerName,
		func(m elb.SubnetMapping) bool { return slices.Contains(in.Subnets, m.SubnetID) })
	if err != nil {
		return nil, err
	}
	return &wire.DetachLoadBalancerFromSubnetsOutput{Subnets: subnetsOf(lb)}, nil
}

func (s *server) enableZones(
	ctx context.Context, tx store.Tx, in *wire.EnableAvailabilityZonesForLoadBalancerInput,
) (*wire.EnableAvailabilityZonesForLoadBalancerOutput, error) {
	lb, err := s.open(ctx, tx.Rx, *in.LoadBalancerName, nil)
	if err != nil {
		return nil, err
	}
	added, err := defaultSubnets(ctx, tx.Rx, lb.VpcID, slices.DeleteFunc(distinct(in.AvailabilityZones), lb.InZone))
	if err == nil {
		err = setSubnets(ctx, tx.Rx, lb, append(subnetsOf(lb), added...))
	}
	if err != nil {
		return nil, err
	}
	return &wire.EnableAvailabilityZonesForLoadBalancerOutput{AvailabilityZones: zonesOf(lb)}, s.putWithNodes(ctx, tx, lb)
}

func (s *server) disableZones(
	ctx context.Context, tx store.Tx, in *wire.DisableAvailabilityZonesForLoadBalancerInput,
) (*wire.DisableAvailabilityZonesForLoadBalancerOutput, error) {
	lb, err := s.detach(ctx, tx, *in.LoadBalancerName,
		func(m elb.SubnetMapping) bool { return slices.Contains(in.AvailabilityZones, m.Zone) })
	if err != nil {
		return nil, err
	}
	return &wire.DisableAvailabilityZonesForLoadBalancerOutput{AvailabilityZones: zonesOf(lb)}, nil
}

func (s *server) detach(
	ctx context.Context, tx store.Tx, name string, chosen func(elb.SubnetMapping) bool,
) (*elb.LoadBalancer, error) {
	lb, err := s.open(ctx, tx.Rx, name, nil)
	if err != nil {
		return nil, err
	}
	if lb.Subnets = slices.DeleteFunc(lb.Subnets, chosen); len(lb.Subnets) == 0 {
		return nil, cloud.Faultf(invalidConfiguration, "A load balancer must have at least one subnet. Add another first.")
	}
	return lb, s.putWithNodes(ctx, tx, lb)
}

func (s *server) putWithNodes(ctx context.Context, tx store.Tx, lb *elb.LoadBalancer) error {
	if err := elb.LoadBalancers.Put(ctx, tx, *lb); err != nil {
		return err
	}
	return elb.SyncNodes(ctx, tx, s.Site, lb)
}

// defaultSubnets returns the default subnets of zones. vpc is "" for the caller's default VPC.
func defaultSubnets(ctx context.Context, rx store.Rx, vpc string, zones []string) (ids []string, _ error) {
	if len(zones) == 0 {
		return nil, nil
	}
	if vpc == "" {
		v, err := ec2.DefaultVpc(ctx, rx, service.Account(ctx))
		if err != nil && cloud.FaultCode(err) != cloud.NoDefaultVpc {
			return nil, err
		}
		vpc = v.ID
	}
	subnets, err := ec2.SubnetsOfVpc(ctx, rx, vpc)
	if err != nil {
		return nil, err
	}
	for _, zone := range distinct(zones) {
		i := slices.IndexFunc(subnets, func(s cloud.Subnet) bool { return s.Default && s.Zone == zone })
		if i < 0 {
			return nil, cloud.Faultf(invalidConfiguration, "There is no default subnet in %s. Specify subnets instead of "+
				"Availability Zones.", cloud.Clip(zone))
		}
		ids = append(ids, subnets[i].ID)
	}
	return ids, nil
}

func setSubnets(ctx context.Context, rx store.Rx, lb *elb.LoadBalancer, ids []string) error {
	return lb.SetSubnets(ctx, rx,
		service.Convert(distinct(ids), func(id *string) elb.SubnetMapping { return elb.SubnetMapping{SubnetID: *id} }))
}

func subnetsOf(lb *elb.LoadBalancer) []string {
	return distinct(service.Convert(lb.Subnets, func(m *elb.SubnetMapping) string { return m.SubnetID }))
}

func zonesOf(lb *elb.LoadBalancer) []string {
	return distinct(service.Convert(lb.Subnets, func(m *elb.SubnetMapping) string { return m.Zone }))
}
