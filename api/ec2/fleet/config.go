package fleet

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"eucad/api/ec2/action"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store/cloud"
)

// EC2's limits of one fleet (API Reference: CreateFleet).
const (
	maxTemplates = 50
	maxOverrides = 300
)

// The allocation strategies.
const (
	lowestPrice         = "lowest-price"
	prioritized         = "prioritized"
	diversified         = "diversified"
	capacityOptimized   = "capacity-optimized"
	capacityPrioritized = "capacity-optimized-prioritized"
	priceCapacity       = "price-capacity-optimized"

	// oldLowestPrice is the spelling that Terraform sends, and expects to read back.
	oldLowestPrice = "lowestPrice"
)

// A market is the on-demand or the Spot part of a fleet's configuration.
type market struct {
	spot                   bool
	target, minimum        float64
	strategy               string
	width                  int // over how many pools it spreads instances
	singleType, singleZone bool
	reservationsFirst      bool
	maxTotalPrice          float64 // 0 for none
}

// market returns a part of a configuration that checkConfig has accepted.
func (f *fleet) market(spot bool) market {
	t := f.config.TargetCapacitySpecification
	own, other := query.Val(t.OnDemandTargetCapacity), query.Val(t.SpotTargetCapacity)
	o := query.Val(f.config.OnDemandOptions)
	m := market{spot: spot, width: 1, reservationsFirst: query.Val(o.CapacityReservationOptions).UsageStrategy != nil}
	if spot {
		own, other = other, own
		s := query.Val(f.config.SpotOptions)
		o = wire.OnDemandOptionsRequest{AllocationStrategy: s.AllocationStrategy, MaxTotalPrice: s.MaxTotalPrice,
			MinTargetCapacity: s.MinTargetCapacity, SingleAvailabilityZone: s.SingleAvailabilityZone,
			SingleInstanceType: s.SingleInstanceType}
		m.width, m.reservationsFirst = int(max(query.Val(s.InstancePoolsToUseCount), 1)), false
	}
	if spot == (query.Val(t.DefaultTargetCapacityType) == "spot") {
		own = *t.TotalTargetCapacity - other
	}
	m.target, m.minimum = float64(own), float64(min(query.Val(o.MinTargetCapacity), own))
	m.singleType, m.singleZone = query.Val(o.SingleInstanceType), query.Val(o.SingleAvailabilityZone)
	m.maxTotalPrice, _ = strconv.ParseFloat(query.Val(o.MaxTotalPrice), 64)
	switch m.strategy = query.Val(o.AllocationStrategy); m.strategy {
	case "", oldLowestPrice:
		m.strategy = lowestPrice
	case diversified:
		m.width = math.MaxInt
	}
	return m
}

func unitOf(t *wire.TargetCapacitySpecificationRequest) string {
	return cmp.Or(query.Val(t.TargetCapacityUnitType), "units")
}

// rebalancing returns what the fleet does about a rebalance recommendation; its strategy is nil for nothing.
func rebalancing(c *wire.CreateFleetInput) wire.FleetSpotCapacityRebalanceRequest {
	return query.Val(query.Val(query.Val(c.SpotOptions).MaintenanceStrategies).CapacityRebalance)
}

// The codes of an invalid configuration.
const (
	badConfig = "InvalidFleetConfig"
	badTarget = "InvalidTargetCapacitySpecification"
)

func invalidConfig(text string) error { return cloud.Faultf(badConfig, "%s", text) }

func invalidTarget(text string) error {
	return cloud.Faultf(badTarget, "%s", text)
}

// oneOf returns a Fault unless the parameter is absent or has one of the values.
func oneOf(name string, v *string, values ...string) error {
	if v == nil || slices.Contains(values, *v) {
		return nil
	}
	return action.Invalid(name, *v, "Valid values: "+strings.Join(values, ", ")+".")
}

func checkPrice(name string, v *string) error {
	if v == nil {
		return nil
	}
	if p, err := strconv.ParseFloat(*v, 64); err != nil || !(p > 0) || math.IsInf(p, 0) {
		return action.Invalid(name, *v, "It must be a positive number.")
	}
	return nil
}

// checkConfig checks what can be checked of a configuration without the store.
func checkConfig(fleetType string, c *wire.CreateFleetInput, created time.Time) error {
	s, o, r := query.Val(c.SpotOptions), query.Val(c.OnDemandOptions), rebalancing(c)
	if err := cmp.Or(
		oneOf("type", &fleetType, cloud.FleetInstant, cloud.FleetRequest, cloud.FleetMaintain),
		oneOf("excessCapacityTerminationPolicy", c.ExcessCapacityTerminationPolicy, "termination", "no-termination"),
		oneOf("spotOptions.allocationStrategy", s.AllocationStrategy, lowestPrice, oldLowestPrice, diversified,
			capacityOptimized, capacityPrioritized, priceCapacity),
		oneOf("instanceInterruptionBehavior", s.InstanceInterruptionBehavior, "terminate", "stop", "hibernate"),
		oneOf("replacementStrategy", r.ReplacementStrategy, "launch", "launch-before-terminate"),
		oneOf("onDemandOptions.allocationStrategy", o.AllocationStrategy, lowestPrice, oldLowestPrice, prioritized),
		oneOf("usageStrategy", query.Val(o.CapacityReservationOptions).UsageStrategy, "use-capacity-reservations-first"),
		checkPrice("spotOptions.maxTotalPrice", s.MaxTotalPrice),
		checkPrice("onDemandOptions.maxTotalPrice", o.MaxTotalPrice),
		checkTarget(fleetType, c.TargetCapacitySpecification),
		checkTemplates(fleetType, c),
	); err != nil {
		return err
	}
	delay, terminates := query.Val(r.TerminationDelay), query.Val(r.ReplacementStrategy) == "launch-before-terminate"
	switch {
	case c.ReservedCapacityOptions != nil:
		return action.Unsupported("ReservedCapacityOptions")
	case query.Val(c.Context) != "":
		return action.Unsupported("Context")
	case keepsInterrupted(c) && fleetType != cloud.FleetMaintain:
		return invalidConfig("Only a fleet of the type maintain can stop or hibernate interrupted instances.")
	case fleetType != cloud.FleetMaintain && (query.Val(c.ReplaceUnhealthyInstances) || r.ReplacementStrategy != nil):
		return invalidConfig("ReplaceUnhealthyInstances and CapacityRebalance require the fleet type maintain.")
	case terminates && (delay < 120 || delay > 7200), !terminates && delay != 0:
		return invalidConfig("The strategy launch-before-terminate, and no other, needs a TerminationDelay of 120 to " +
			"7200 seconds.")
	case fleetType == cloud.FleetInstant && (c.ValidFrom != nil || c.ValidUntil != nil):
		return invalidConfig("A fleet of the type instant cannot have ValidFrom or ValidUntil.")
	case c.ValidUntil != nil && !(c.ValidUntil.After(created) && c.ValidUntil.After(query.Val(c.ValidFrom))):
		return invalidConfig("ValidUntil must be in the future, and after ValidFrom.")
	case query.Val(s.MinTargetCapacity) < 0, query.Val(o.MinTargetCapacity) < 0, query.Val(s.InstancePoolsToUseCount) < 0:
		return invalidConfig("MinTargetCapacity and InstancePoolsToUseCount cannot be negative.")
	}
	f := fleet{config: c}
	for _, m := range []market{f.market(false), f.market(true)} {
		switch single := m.singleType || m.singleZone; {
		case single && fleetType != cloud.FleetInstant:
			return invalidConfig("SingleInstanceType and SingleAvailabilityZone require the fleet type instant.")
		case m.minimum > 0 && !single:
			return invalidConfig("MinTargetCapacity requires SingleInstanceType or SingleAvailabilityZone.")
		case m.spot && m.strategy != lowestPrice && query.Val(s.InstancePoolsToUseCount) > 1:
			return invalidConfig("InstancePoolsToUseCount requires the allocation strategy lowest-price.")
		}
	}
	return nil
}

func checkTarget(fleetType string, t *wire.TargetCapacitySpecificationRequest) error {
	if t.TotalTargetCapacity == nil {
		return action.Missing("TargetCapacitySpecification.TotalTargetCapacity")
	}
	if err := cmp.Or(
		oneOf("defaultTargetCapacityType", t.DefaultTargetCapacityType, "on-demand", "spot", "capacity-block"),
		oneOf("targetCapacityUnitType", t.TargetCapacityUnitType, "units", "vcpu", "memory-mib"),
	); err != nil {
		return err
	}
	total, onDemand, spot := *t.TotalTargetCapacity, query.Val(t.OnDemandTargetCapacity), query.Val(t.SpotTargetCapacity)
	switch {
	case total < 0 || onDemand < 0 || spot < 0:
		return invalidTarget("A target capacity cannot be negative.")
	case total == 0 && fleetType != cloud.FleetMaintain:
		return invalidTarget("Only a fleet of the type maintain can have a TotalTargetCapacity of 0.")
	case onDemand+spot > total:
		return invalidTarget("OnDemandTargetCapacity plus SpotTargetCapacity cannot exceed TotalTargetCapacity.")
	case onDemand+spot < total && t.DefaultTargetCapacityType == nil:
		return invalidTarget("DefaultTargetCapacityType must say whether the rest of the capacity is spot or on-demand.")
	case query.Val(t.DefaultTargetCapacityType) == "capacity-block" && fleetType != cloud.FleetInstant:
		return invalidTarget("The capacity type capacity-block requires the fleet type instant.")
	}
	return nil
}

func checkTemplates(fleetType string, c *wire.CreateFleetInput) error {
	overrides := 0
	for _, t := range c.LaunchTemplateConfigs {
		spec := t.LaunchTemplateSpecification
		if spec == nil {
			return action.Missing("LaunchTemplateConfigs.LaunchTemplateSpecification")
		}
		if spec.LaunchTemplateSpecificationUserData != nil && fleetType != cloud.FleetInstant {
			return invalidConfig("LaunchTemplateSpecificationUserData requires the fleet type instant.")
		}
		for n := range t.Overrides {
			overrides += 1 + strings.Count(query.Val(t.Overrides[n].SubnetId), ",")
			if err := checkOverride(fleetType, &t.Overrides[n]); err != nil {
				return err
			}
		}
	}
	limit := maxOverrides
	if fleetType == cloud.FleetInstant { // EC2 documents none
		limit = maxPools
	}
	if len(c.LaunchTemplateConfigs) > maxTemplates || overrides > limit {
		return invalidConfig("A fleet can have at most " + strconv.Itoa(maxTemplates) + " launch templates and " +
			strconv.Itoa(limit) + " overrides.")
	}
	return nil
}

// checkDistinct refuses a template whose overrides name one pool twice. It is not part of checkConfig, which stored
// fleets must pass.
func checkDistinct(c *wire.CreateFleetInput) error {
	for _, t := range c.LaunchTemplateConfigs {
		seen := map[[5]string]bool{}
		for _, o := range bySubnet(t.Overrides) {
			at := query.Val(o.Placement)
			key := [...]string{query.Val(o.InstanceType), query.Val(o.SubnetId), query.Val(o.ImageId),
				query.Val(cmp.Or(o.AvailabilityZone, at.AvailabilityZone, o.AvailabilityZoneId, at.AvailabilityZoneId)),
				query.Val(cmp.Or(at.GroupName, at.GroupId))}
			if o.InstanceRequirements != nil {
				continue
			} else if seen[key] {
				return invalidConfig("The fleet configuration contains duplicate instance pools.")
			}
			seen[key] = true
		}
	}
	return nil
}

func hasEmptyEntry(list string) bool {
	return list != "" && slices.ContainsFunc(strings.Split(list, ","), func(s string) bool {
		return strings.TrimSpace(s) == ""
	})
}

func checkOverride(fleetType string, o *wire.FleetLaunchTemplateOverridesRequest) error {
	switch w := o.WeightedCapacity; {
	case w != nil && !(*w >= 0.001 && *w <= 1e9):
		return invalidConfig("WeightedCapacity must be from 0.001 to 1000000000.")
	case query.Val(o.Priority) < 0:
		return invalidConfig("Priority cannot be negative.")
	case o.InstanceType != nil && o.InstanceRequirements != nil:
		return invalidConfig("Specify either InstanceType or InstanceRequirements in an override, not both.")
	case fleetType == cloud.FleetInstant && strings.Contains(query.Val(o.SubnetId), ","):
		return invalidConfig("An override of a fleet of the type instant can have only one subnet ID.")
	case hasEmptyEntry(query.Val(o.SubnetId)): // which would mean the default subnets
		return invalidConfig("The list of subnet IDs has an empty entry.")
	case fleetType != cloud.FleetInstant && (o.KeyName != nil || o.MetadataOptions != nil || o.BlockDeviceMappings != nil):
		return invalidConfig("Overrides of KeyName, MetadataOptions and BlockDeviceMappings require the fleet type instant.")
	}
	return cmp.Or(checkPrice("maxPrice", o.MaxPrice), checkRequirements(o.InstanceRequirements),
		oneOf("tenancy", query.Val(o.Placement).Tenancy, "default", "dedicated", "host"))
}

// withoutUserData returns a copy of c that can be stored: user data may hold secrets.
func withoutUserData(c *wire.CreateFleetInput) *wire.CreateFleetInput {
	out := *c
	out.LaunchTemplateConfigs = slices.Clone(c.LaunchTemplateConfigs)
	for n := range out.LaunchTemplateConfigs {
		spec := *out.LaunchTemplateConfigs[n].LaunchTemplateSpecification
		spec.LaunchTemplateSpecificationUserData = nil
		out.LaunchTemplateConfigs[n].LaunchTemplateSpecification = &spec
	}
	return &out
}
