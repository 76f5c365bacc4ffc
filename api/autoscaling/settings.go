package autoscaling

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"eucad/api/authz"
	"eucad/api/autoscaling/decide"
	"eucad/api/autoscaling/wire"
	"eucad/api/ec2/action"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
	asg "eucad/store/module/autoscaling"
	"eucad/store/module/ec2"
	"eucad/store/module/iam"
)

type settings = wire.UpdateAutoScalingGroupInput

// settingsOf returns the part of a new group that an update can change too.
func settingsOf(in *wire.CreateAutoScalingGroupInput) *settings {
	return &settings{
		AvailabilityZoneDistribution: in.AvailabilityZoneDistribution, AvailabilityZoneIds: in.AvailabilityZoneIds,
		AvailabilityZones: in.AvailabilityZones, CapacityRebalance: in.CapacityRebalance,
		CapacityReservationSpecification: in.CapacityReservationSpecification, DefaultCooldown: in.DefaultCooldown,
		DefaultInstanceWarmup: in.DefaultInstanceWarmup, DeletionProtection: in.DeletionProtection,
		DesiredCapacity: in.DesiredCapacity, DesiredCapacityType: in.DesiredCapacityType,
		HealthCheckGracePeriod: in.HealthCheckGracePeriod, HealthCheckType: in.HealthCheckType,
		InstanceLifecyclePolicy: in.InstanceLifecyclePolicy, InstanceMaintenancePolicy: in.InstanceMaintenancePolicy,
		LaunchConfigurationName: in.LaunchConfigurationName, LaunchTemplate: in.LaunchTemplate,
		MaxInstanceLifetime: in.MaxInstanceLifetime, MaxSize: in.MaxSize, MinSize: in.MinSize,
		MixedInstancesPolicy: in.MixedInstancesPolicy, NewInstancesProtectedFromScaleIn: in.NewInstancesProtectedFromScaleIn,
		PlacementGroup: in.PlacementGroup, ServiceLinkedRoleARN: in.ServiceLinkedRoleARN,
		TerminationPolicies: in.TerminationPolicies, VPCZoneIdentifier: in.VPCZoneIdentifier,
	}
}

func blueprintOf(in *settings) *blueprint {
	return &blueprint{Configuration: in.LaunchConfigurationName, Template: in.LaunchTemplate,
		Mixed: in.MixedInstancesPolicy}
}

func commaList(list *string) []string {
	return distinct(strings.FieldsFunc(query.Val(list), func(r rune) bool { return r == ',' || r == ' ' }))
}

func settingKeys(in *settings) authz.Keys {
	keys := blueprintOf(in).conditionKeys()
	for _, subnet := range commaList(in.VPCZoneIdentifier) {
		keys.Add("autoscaling:VPCZoneIdentifiers", subnet)
	}
	addNumber(&keys, "autoscaling:MinSize", in.MinSize)
	addNumber(&keys, "autoscaling:MaxSize", in.MaxSize)
	return keys
}

func addNumber(keys *authz.Keys, name string, n *int64) {
	if n != nil {
		keys.Add(name, strconv.FormatInt(*n, 10))
	}
}

// configure applies settings to a group, except for the desired capacity, which it returns.
func (s *server) configure(ctx context.Context, tx store.Tx, g *asg.Group, in *settings) (desired int64, err error) {
	was := *g
	applySettings(g, in)
	desired = min(max(g.Desired, g.Min), g.Max)
	assign(&desired, in.DesiredCapacity)
	if err := cmp.Or(checkSizes(g.Min, g.Max, desired), checkSettings(g, in), s.setZones(ctx, tx.Rx, g, in),
		setLinkedRole(ctx, tx.Rx, g, in.ServiceLinkedRoleARN)); err != nil {
		return 0, err
	}
	moved := !slices.Equal(g.Zones, was.Zones) || !slices.Equal(g.Subnets, was.Subnets) ||
		g.PlacementGroup != was.PlacementGroup || g.CapacityType != was.CapacityType
	refreshing := g.Refresh != nil && g.Refresh.Launch != nil
	switch b := blueprintOf(in); {
	case b.sources() > 0 && refreshing:
		err = invalid("An active instance refresh with a desired configuration exists. Cancel it before you change " +
			"what the group launches.")
	case b.sources() > 0 || g.Launch == nil:
		g.Launch, err = s.adopt(ctx, tx, g, b)
	case moved:
		if err = s.approveAgain(ctx, tx, g, &g.Launch); err == nil && refreshing {
			err = s.approveAgain(ctx, tx, g, &g.Refresh.Launch)
		}
	}
	if err == nil && (g.Max != was.Max || in.MixedInstancesPolicy != nil) {
		err = checkOnDemandBase(g)
	}
	return desired, err
}

func checkOnDemandBase(g *asg.Group) error {
	b, err := decodeBlueprint(g.Launch)
	if err != nil {
		return err
	}
	if mix := b.mix(); mix != nil && mix.Base > g.Max {
		return invalid("Max bound, %d, must be greater than or equal to OnDemandBaseCapacity, %d.", g.Max, mix.Base)
	}
	return nil
}

func applySettings(g *asg.Group, in *settings) {
	assign(&g.Min, in.MinSize)
	assign(&g.Max, in.MaxSize)
	assign(&g.CapacityType, in.DesiredCapacityType)
	assign(&g.CapacityRebalance, in.CapacityRebalance)
	assign(&g.HealthCheckType, in.HealthCheckType)
	assign(&g.PlacementGroup, in.PlacementGroup)
	assign(&g.Protection, in.DeletionProtection)
	assign(&g.ProtectNew, in.NewInstancesProtectedFromScaleIn)
	assignSeconds(&g.DefaultCooldown, in.DefaultCooldown)
	assignSeconds(&g.GracePeriod, in.HealthCheckGracePeriod)
	assignSeconds(&g.MaxLifetime, in.MaxInstanceLifetime)
	if n := in.DefaultInstanceWarmup; n != nil {
		if g.DefaultInstanceWarmup = nil; *n != -1 {
			g.DefaultInstanceWarmup = new(time.Duration(*n) * time.Second)
		}
	}
	if p := in.InstanceMaintenancePolicy; p != nil {
		if g.Maintenance = nil; *p.MinHealthyPercentage != -1 || *p.MaxHealthyPercentage != -1 {
			g.Maintenance = &asg.HealthyRange{Min: *p.MinHealthyPercentage, Max: *p.MaxHealthyPercentage}
		}
	}
	if strategy := query.Val(in.AvailabilityZoneDistribution).CapacityDistributionStrategy; strategy != nil {
		g.BalancedOnly = *strategy == "balanced-only"
	}
	if len(in.TerminationPolicies) > 0 {
		g.TerminationPolicies = in.TerminationPolicies
	}
}

func checkSizes(minSize, maxSize, desired int64) error {
	switch {
	case minSize < 0:
		return invalid("Min bound, %d, must not be negative", minSize)
	case maxSize < minSize:
		return invalid("Max bound, %d, must be greater than or equal to min bound, %d", maxSize, minSize)
	case desired < minSize || desired > maxSize:
		return invalid("Desired capacity:%d must be between the specified min size:%d and max size:%d", desired, minSize,
			maxSize)
	}
	return nil
}

func defaultRole(account string) string {
	return "arn:aws:iam::" + account + ":role/aws-service-role/" + principal + "/AWSServiceRoleForAutoScaling"
}

func linkedRole(g *asg.Group) string { return cmp.Or(g.LinkedRole, defaultRole(g.AccountID)) }

// setLinkedRole checks a role with a custom suffix as AWS does. Like the default role, it grants nothing, because a
// group launches with the permissions of whoever configured it.
func setLinkedRole(ctx context.Context, rx store.Rx, g *asg.Group, arn *string) error {
	if arn == nil || *arn == linkedRole(g) {
		return nil
	}
	if g.LinkedRole = *arn; *arn == defaultRole(g.AccountID) {
		return nil
	}
	if err := authz.Check(ctx, authz.PassRole(*arn, principal, g.ID)); err != nil {
		return err
	}
	role, found, err := iam.FindEntityByARN(ctx, rx, *arn)
	if err == nil && (!found || role.AccountID != g.AccountID || role.LinkedService != principal) {
		return invalid("ARN specified for Service-Linked Role does not exist.")
	}
	return err
}

func checkSettings(g *asg.Group, in *settings) error {
	for _, policy := range g.TerminationPolicies {
		if !slices.Contains(decide.TerminationPolicies, policy) {
			return unsupported("The termination policy '" + cloud.Clip(policy) + "'")
		}
	}
	for check := range strings.SplitSeq(g.HealthCheckType, ",") {
		if check != "EC2" && check != "ELB" {
			return unsupported("The health check type '" + check + "'")
		}
	}
	const day = 24 * time.Hour
	reservations := query.Val(query.Val(in.CapacityReservationSpecification).CapacityReservationPreference)
	switch {
	case g.MaxLifetime != 0 && (g.MaxLifetime < day || g.MaxLifetime > 365*day):
		return invalid("MaxInstanceLifetime must be 0, or from 86400 to 31536000 seconds.")
	case cmp.Or(reservations, "default") != "default",
		query.Val(query.Val(in.AvailabilityZoneDistribution).CapacityDistributionStrategy) == "reservations-then-balanced":
		return unsupported("A preference for Capacity Reservations outside the launch template")
	case query.Val(query.Val(query.Val(in.InstanceLifecyclePolicy).RetentionTriggers).TerminateHookAbandon) == "retain":
		return unsupported("TerminateHookAbandon=retain")
	}
	return checkRange(decide.HealthyRange(g))
}

func checkRange(r asg.HealthyRange) error {
	if r.Min < 0 || r.Max < 100 || r.Max-r.Min > 100 {
		return invalid("MinHealthyPercentage must be from 0 to 100, and MaxHealthyPercentage from 100 to 200. They " +
			"cannot differ by more than 100.")
	}
	return nil
}

// setZones applies a request's zones and subnets.
func (s *server) setZones(ctx context.Context, rx store.Rx, g *asg.Group, in *settings) error {
	zones := slices.Clone(in.AvailabilityZones)
	for _, id := range in.AvailabilityZoneIds {
		zone, err := s.ec2.Zone(nil, &id)
		if err != nil {
			return fromEC2(err)
		}
		zones = append(zones, zone)
	}
	if len(zones) == 0 && in.VPCZoneIdentifier == nil && g.Zones != nil {
		return nil
	}
	if in.VPCZoneIdentifier != nil {
		g.Subnets = commaList(in.VPCZoneIdentifier)
	}
	var ofSubnets, vpcs []string
	for _, id := range g.Subnets {
		subnet, err := ec2.Subnets.Get(ctx, rx, g.AccountID, id)
		if faultOf(err) != nil {
			return invalid("The subnet ID '%s' does not exist", cloud.Clip(id))
		} else if err != nil {
			return err
		}
		ofSubnets, vpcs = append(ofSubnets, subnet.Zone), append(vpcs, subnet.VpcID)
	}
	g.Zones = distinct(slices.Concat(zones, ofSubnets))
	switch {
	case len(g.Zones) == 0:
		return invalid("At least one Availability Zone or VPC Subnet is required.")
	case len(distinct(vpcs)) > 1:
		return invalid("The subnets must belong to the same VPC.")
	case len(zones) > 0 && len(ofSubnets) > 0 && !slices.Equal(distinct(zones), distinct(ofSubnets)):
		return invalid("The availability zones of the specified subnets and the Auto Scaling group do not match")
	case len(vpcs) == 0:
		vpc, err := action.DefaultVpc(ctx, rx)
		if unlessFault(err) != nil { // the template may name a subnet instead
			return err
		}
		vpcs = []string{vpc.ID}
	}
	if len(g.Sources) > 0 && g.VpcID != vpcs[0] {
		return invalid("Detach the group's load balancers before you move it to another VPC.")
	}
	g.VpcID = vpcs[0]
	return nil
}
