package elb

import (
	"context"
	"slices"
	"strings"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// SetSubnets validates the new subnets of lb, and fills in their zones and its VPC. It stores nothing.
func (lb *LoadBalancer) SetSubnets(ctx context.Context, rx store.Rx, mappings []SubnetMapping) error {
	if len(mappings) == 0 {
		return invalid("At least one subnet must be specified")
	}
	lb.Subnets = nil
	for _, m := range mappings {
		s, _, err := ec2.Subnets.Find(ctx, rx, m.SubnetID)
		switch {
		case err != nil:
			return err
		case s.AccountID != lb.AccountID:
			return cloud.Faultf("SubnetNotFound", "The subnet ID '%s' is not valid", cloud.Clip(m.SubnetID))
		case lb.VpcID != "" && s.VpcID != lb.VpcID:
			return misconfigured("The subnet '%s' is not in the VPC '%s'.", s.ID, lb.VpcID)
		case lb.InZone(s.Zone):
			return misconfigured("A load balancer cannot be attached to multiple subnets in the same Availability Zone")
		case s.IPv6Only():
			return cloud.Faultf("InvalidSubnet", "The subnet '%s' has no IPv4 CIDR block.", s.ID)
		case lb.DualStack && !s.IPv6.IsValid():
			return invalid("You must specify subnets with an associated IPv6 CIDR block.")
		}
		m.Zone = s.Zone
		lb.VpcID, lb.Subnets = s.VpcID, append(lb.Subnets, m)
	}
	slices.SortFunc(lb.Subnets, func(a, b SubnetMapping) int { return strings.Compare(a.Zone, b.Zone) })
	_, attached, err := ec2.GatewayOfVpc(ctx, rx, lb.VpcID)
	if err == nil && !attached && !lb.Internal {
		return cloud.Faultf("InvalidSubnet", "VPC %s has no internet gateway", lb.VpcID)
	}
	return err
}

// SetSecurityGroups validates the new security groups of lb, which has its VPC. It stores nothing. With none, all
// but a Network Load Balancer get the VPC's default group.
func (lb *LoadBalancer) SetSecurityGroups(ctx context.Context, rx store.Rx, ids []string) error {
	if len(ids) == 0 && lb.Kind != nlb {
		g, err := ec2.GroupByName(ctx, rx, lb.AccountID, lb.VpcID, "default")
		lb.SecurityGroups = []string{g.ID}
		return err
	}
	lb.SecurityGroups = slices.Compact(slices.Sorted(slices.Values(ids)))
	limits, err := rx.Limits(ctx, lb.AccountID)
	if err != nil {
		return err
	}
	if limit := limits.Of(cloud.QuotaInterfaceGroups); int64(len(lb.SecurityGroups)) > limit {
		return misconfigured("A load balancer can have at most %d security groups.", limit)
	}
	for _, id := range lb.SecurityGroups {
		switch g, _, err := ec2.Groups.Find(ctx, rx, id); {
		case err != nil:
			return err
		case g.AccountID != lb.AccountID:
			return cloud.Faultf("InvalidSecurityGroup", "Security group '%s' does not exist", cloud.Clip(id))
		case g.VpcID != lb.VpcID:
			return misconfigured("The security group '%s' is not in the VPC '%s'.", id, lb.VpcID)
		}
	}
	return nil
}
