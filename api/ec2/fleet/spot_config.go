package fleet

import (
	"cmp"
	"maps"
	"slices"

	"eucad/api/ec2/action"
	"eucad/api/ec2/template"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store/cloud"
)

// Spot Fleet's spellings, and EC2 Fleet's.
var (
	spotStrategies = map[string]string{oldLowestPrice: lowestPrice, diversified: diversified,
		"capacityOptimized": capacityOptimized, "capacityOptimizedPrioritized": capacityPrioritized,
		"priceCapacityOptimized": priceCapacity}

	// The API Reference has lower case, but Terraform sends upper case.
	spotExcessPolicies = map[string]string{"default": "termination", "Default": "termination",
		"noTermination": "no-termination", "NoTermination": "no-termination"}
)

// checkSpotRequest checks what translate would lose. checkConfig does the rest.
func checkSpotRequest(r *wire.SpotFleetRequestConfigData) error {
	switch {
	case r.TargetCapacity == nil:
		return action.Missing("SpotFleetRequestConfig.TargetCapacity")
	case r.LoadBalancersConfig != nil:
		return action.Unsupported("A Spot Fleet with LoadBalancersConfig")
	case slices.ContainsFunc(r.LaunchSpecifications,
		func(s wire.SpotFleetLaunchSpecification) bool { return query.Val(s.AddressingType) != "" }):
		return action.Unsupported("LaunchSpecification.AddressingType")
	case (len(r.LaunchSpecifications) == 0) == (len(r.LaunchTemplateConfigs) == 0):
		return invalidConfig("Specify either LaunchSpecifications or LaunchTemplateConfigs.")
	case len(r.LaunchSpecifications) > 0 && query.Val(r.OnDemandTargetCapacity) > 0:
		return invalidConfig("OnDemandTargetCapacity requires LaunchTemplateConfigs.")
	}
	return cmp.Or(
		oneOf("type", r.Type, cloud.FleetRequest, cloud.FleetMaintain),
		oneOf("allocationStrategy", r.AllocationStrategy, slices.Sorted(maps.Keys(spotStrategies))...),
		oneOf("excessCapacityTerminationPolicy", r.ExcessCapacityTerminationPolicy,
			slices.Sorted(maps.Keys(spotExcessPolicies))...),
		checkPrice("spotPrice", r.SpotPrice))
}

// translate derives the configuration of a Spot Fleet from its request.
func (f *fleet) translate() (err error) {
	r := f.spotRequest
	c := &wire.CreateFleetInput{Context: r.Context, ValidFrom: r.ValidFrom, ValidUntil: r.ValidUntil,
		ReplaceUnhealthyInstances:        r.ReplaceUnhealthyInstances,
		TerminateInstancesWithExpiration: r.TerminateInstancesWithExpiration,
		ExcessCapacityTerminationPolicy:  action.Opt(spotExcessPolicies[query.Val(r.ExcessCapacityTerminationPolicy)]),
		TargetCapacitySpecification: &wire.TargetCapacitySpecificationRequest{TotalTargetCapacity: r.TargetCapacity,
			OnDemandTargetCapacity: r.OnDemandTargetCapacity, TargetCapacityUnitType: r.TargetCapacityUnitType,
			DefaultTargetCapacityType: new("spot")},
		OnDemandOptions: &wire.OnDemandOptionsRequest{AllocationStrategy: r.OnDemandAllocationStrategy,
			MaxTotalPrice: r.OnDemandMaxTotalPrice},
		SpotOptions: &wire.SpotOptionsRequest{AllocationStrategy: action.Opt(spotStrategies[query.Val(r.AllocationStrategy)]),
			InstanceInterruptionBehavior: r.InstanceInterruptionBehavior, MaxTotalPrice: r.SpotMaxTotalPrice,
			InstancePoolsToUseCount: r.InstancePoolsToUseCount}}
	f.config, f.inline = c, nil
	c.SpotOptions.MaintenanceStrategies, err =
		convert[*wire.FleetSpotMaintenanceStrategiesRequest](r.SpotMaintenanceStrategies)
	if err != nil {
		return err
	}
	configs := slices.Clone(r.LaunchTemplateConfigs)
	for _, s := range r.LaunchSpecifications {
		data, err := launchData(s)
		if err != nil {
			return err
		}
		f.inline = append(f.inline, data)
		configs = append(configs, wire.LaunchTemplateConfig{
			LaunchTemplateSpecification: &wire.FleetLaunchTemplateSpecification{},
			Overrides: []wire.LaunchTemplateOverrides{{InstanceType: s.InstanceType, SubnetId: s.SubnetId,
				InstanceRequirements: s.InstanceRequirements, SpotPrice: s.SpotPrice, WeightedCapacity: s.WeightedCapacity}}})
	}
	for _, from := range configs {
		if len(from.Overrides) == 0 { // it carries the request's price
			from.Overrides = []wire.LaunchTemplateOverrides{{}}
		}
		to, err := convert[wire.FleetLaunchTemplateConfigRequest](from)
		if err != nil {
			return err
		}
		for n, o := range from.Overrides {
			to.Overrides[n].MaxPrice = cmp.Or(o.SpotPrice, r.SpotPrice)
		}
		c.LaunchTemplateConfigs = append(c.LaunchTemplateConfigs, to)
	}
	return nil
}

// launchData returns the part of a launch specification that a launch template would hold.
func launchData(s wire.SpotFleetLaunchSpecification) (*template.Data, error) {
	groups := s.SecurityGroups
	s.SecurityGroups, s.SubnetId = nil, nil
	data, err := convert[*template.Data](s)
	if err != nil {
		return nil, err
	}
	if _, err := action.ReadUserTagSpecifications(data.TagSpecifications, "instance"); err != nil {
		return nil, err
	}
	for _, g := range groups {
		if g.GroupId != nil {
			data.SecurityGroupIds = append(data.SecurityGroupIds, *g.GroupId)
		} else {
			data.SecurityGroups = append(data.SecurityGroups, query.Val(g.GroupName))
		}
	}
	return data, nil
}
