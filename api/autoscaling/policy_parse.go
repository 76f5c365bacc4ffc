package autoscaling

import (
	"cmp"
	"context"
	"math"
	"slices"

	"eucad/api/autoscaling/wire"
	"eucad/api/query"
	"eucad/api/service"
	asg "eucad/store/module/autoscaling"
	"eucad/store/module/cloudwatch"
)

// A policyRequest is a valid policy that has no group yet.
type policyRequest struct {
	policy asg.Policy

	metric      cloudwatch.Metric // that target tracking follows
	targetGroup string            // the end of the ARN of one that must be attached
}

func (*server) parsePolicy(_ context.Context, in *wire.PutScalingPolicyInput) (*policyRequest, error) {
	r := &policyRequest{policy: asg.Policy{Name: *in.PolicyName, GroupName: *in.AutoScalingGroupName,
		Type: cmp.Or(query.Val(in.PolicyType), asg.SimpleScaling), Disabled: in.Enabled != nil && !*in.Enabled}}
	p := &r.policy
	var err error
	switch p.Type {
	case asg.SimpleScaling:
		p.Adjustment, p.Cooldown = in.ScalingAdjustment, in.Cooldown
		err = parseAdjustment(p, in)
	case asg.StepScaling:
		p.Warmup, p.Aggregation = in.EstimatedInstanceWarmup, cmp.Or(query.Val(in.MetricAggregationType), "Average")
		p.Steps = service.Convert(in.StepAdjustments, func(s *wire.StepAdjustment) asg.Step {
			return asg.Step{Lower: s.MetricIntervalLowerBound, Upper: s.MetricIntervalUpperBound,
				Adjustment: *s.ScalingAdjustment}
		})
		err = cmp.Or(parseAdjustment(p, in), checkSteps(p.Steps))
	case asg.TargetTracking:
		p.Warmup = in.EstimatedInstanceWarmup
		err = r.parseTarget(in.TargetTrackingConfiguration)
	default:
		err = invalid("The policy type %s is not supported. Use SimpleScaling, StepScaling or TargetTrackingScaling.", p.Type)
	}
	return r, cmp.Or(err, checkPartName(p.Name), refuseUnused(p, in))
}

// refuseUnused refuses the members that p's type did not take, unless they have the defaults that clients send.
func refuseUnused(p *asg.Policy, in *wire.PutScalingPolicyInput) error {
	var member string
	switch {
	case query.Val(in.ScalingAdjustment) != query.Val(p.Adjustment):
		member = "ScalingAdjustment"
	case query.Val(in.Cooldown) != query.Val(p.Cooldown):
		member = "Cooldown"
	case query.Val(in.EstimatedInstanceWarmup) != query.Val(p.Warmup):
		member = "EstimatedInstanceWarmup"
	case query.Val(cmp.Or(in.MinAdjustmentMagnitude, in.MinAdjustmentStep)) != p.MinMagnitude:
		member = "MinAdjustmentMagnitude"
	case len(in.StepAdjustments) != len(p.Steps):
		member = "StepAdjustments"
	case in.TargetTrackingConfiguration != nil && p.Target == nil:
		member = "TargetTrackingConfiguration"
	case !slices.Contains([]string{"", "Average", p.Aggregation}, query.Val(in.MetricAggregationType)):
		member = "MetricAggregationType"
	case !slices.Contains([]string{"", asg.ChangeInCapacity, p.AdjustmentType}, query.Val(in.AdjustmentType)):
		member = "AdjustmentType"
	default:
		return nil
	}
	return invalid("%s is not supported for a %s policy.", member, p.Type)
}

func parseAdjustment(p *asg.Policy, in *wire.PutScalingPolicyInput) error {
	p.AdjustmentType = query.Val(in.AdjustmentType)
	p.MinMagnitude = query.Val(cmp.Or(in.MinAdjustmentMagnitude, in.MinAdjustmentStep))
	negative := query.Val(p.Adjustment) < 0 ||
		slices.ContainsFunc(p.Steps, func(s asg.Step) bool { return s.Adjustment < 0 })
	switch {
	case !slices.Contains(adjustmentTypes, p.AdjustmentType):
		return invalid("AdjustmentType must be one of %v.", adjustmentTypes)
	case p.Adjustment == nil && len(p.Steps) == 0:
		return invalid("A SimpleScaling policy needs ScalingAdjustment, and a StepScaling policy StepAdjustments.")
	case p.MinMagnitude != 0 && p.AdjustmentType != asg.PercentChange:
		return invalid("MinAdjustmentMagnitude is not supported by the specified adjustment type")
	case negative && p.AdjustmentType == asg.ExactCapacity:
		return invalid("An ExactCapacity cannot be negative.")
	case !slices.Contains([]string{"", "Average", "Minimum", "Maximum"}, p.Aggregation):
		return invalid("MetricAggregationType must be Average, Minimum or Maximum.")
	}
	return nil
}

// checkSteps sorts the steps, and applies AWS's rules for their bounds.
func checkSteps(steps []asg.Step) error {
	slices.SortFunc(steps, func(a, b asg.Step) int {
		x, _ := a.Bounds()
		y, _ := b.Bounds()
		return cmp.Compare(x, y)
	})
	previous := math.Inf(-1)
	for i, s := range steps {
		lower, upper := s.Bounds()
		switch {
		case s.Lower == nil && s.Upper == nil:
			return invalid("Both lower and upper bounds of a StepAdjustment cannot be left unspecified")
		case lower >= upper:
			return invalid("The lower bound of a StepAdjustment must be less than its upper bound.")
		case i > 0 && lower != previous:
			return invalid("StepAdjustment intervals cannot overlap or have gaps between them.")
		case i == 0 && s.Lower != nil && lower < 0:
			return invalid("If a StepAdjustment has a negative lower bound, there must be one without a lower bound.")
		case i == len(steps)-1 && s.Upper != nil && upper > 0:
			return invalid("If a StepAdjustment has a positive upper bound, there must be one without an upper bound.")
		}
		previous = upper
	}
	return nil
}
