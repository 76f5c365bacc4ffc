package scaling

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"eucad/api/autoscaling/wire"
	"eucad/api/console/balancer"
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/query"
	"eucad/api/service"
)

const (
	configuration = "TargetTrackingConfiguration."
	targetValue   = configuration + "TargetValue"

	cpuMetric    = "ASGAverageCPUUtilization"
	customMetric = "custom"
)

func trackCPU(percent float64) *wire.TargetTrackingConfiguration {
	return &wire.TargetTrackingConfiguration{TargetValue: &percent,
		PredefinedMetricSpecification: &wire.PredefinedMetricSpecification{PredefinedMetricType: new(cpuMetric)}}
}

// checkCPUTarget refuses a load that no group can keep, which the API accepts. percent may be nil.
func checkCPUTarget(field string, percent *float64) error {
	if percent != nil && (*percent < 1 || *percent > 100) {
		return page.Invalid(field, "Enter a number from 1 to 100.")
	}
	return nil
}

// metricField offers the predefined metrics. A value is a type, and for requests also a blank and the ResourceLabel.
func metricField(r *page.Request, g *group, c *wire.TargetTrackingConfiguration) ui.Field {
	f := ui.Field{Name: "Metric", Label: "Metric", Type: ui.Select, Options: []ui.Option{
		{Value: cpuMetric, Label: "Average CPU load in percent"},
		{Value: "ASGAverageNetworkIn", Label: "Average bytes received by an instance"},
		{Value: "ASGAverageNetworkOut", Label: "Average bytes sent by an instance"}}}
	if len(g.TargetGroupARNs) > 0 {
		groups, _ := balancer.AllGroups(r) // without them, the other metrics remain
		for _, t := range groups {
			_, lb, isApplication := strings.Cut(cmp.Or(t.LoadBalancerArns...), ":loadbalancer/app/")
			if _, name, _ := strings.Cut(*t.TargetGroupArn, ":targetgroup/"); isApplication &&
				slices.Contains(g.TargetGroupARNs, *t.TargetGroupArn) {
				f.Options = append(f.Options, ui.Option{Value: "ALBRequestCountPerTarget app/" + lb + "/targetgroup/" + name,
					Label: "Requests a minute for each target of " + *t.TargetGroupName})
			}
		}
	}
	if m := c.PredefinedMetricSpecification; m != nil {
		lookup.Preset(&f, strings.TrimSpace(*m.PredefinedMetricType+" "+query.Val(m.ResourceLabel)))
	} else {
		f.Value, f.Options = customMetric, append(f.Options, ui.Option{Value: customMetric, Label: "Keep its custom metric"})
	}
	return f
}

func optionalInteger(name, label string, value *int64, help string) ui.Field {
	f := ui.Field{Name: name, Label: label, Type: ui.Integer, Help: help}
	if value != nil {
		f.Value = strconv.FormatInt(*value, 10)
	}
	return f
}

func bound(f *float64, none string) string {
	if f == nil {
		return none
	}
	return strconv.FormatFloat(*f, 'f', -1, 64)
}

// policyFields returns the fields for a type of policy, with the values of p.
func policyFields(r *page.Request, g *group, kind string, p *wire.ScalingPolicy) []ui.Field {
	warmup := optionalInteger("EstimatedInstanceWarmup", "Warm-up in seconds", p.EstimatedInstanceWarmup,
		"How long a new instance runs before its metrics count. Leave it empty for the group's default.")
	if kind == tracking {
		c := cmp.Or(p.TargetTrackingConfiguration, trackCPU(50))
		return []ui.Field{metricField(r, g, c),
			{Name: targetValue, Label: "Target value", Required: true, Value: bound(c.TargetValue, ""),
				Causes: []string{"target value", "TargetValue"}},
			{Name: configuration + "DisableScaleIn", Label: "Only add instances, and never remove any", Type: ui.Checkbox,
				Value: strconv.FormatBool(query.Val(c.DisableScaleIn))}, warmup}
	}
	unit := ui.Field{Name: "AdjustmentType", Label: "An adjustment is", Type: ui.Select,
		Value: cmp.Or(query.Val(p.AdjustmentType), "ChangeInCapacity"), Options: []ui.Option{
			{Value: "ChangeInCapacity", Label: "A number of instances to add"},
			{Value: percentChange, Label: "A percentage to add"}, {Value: "ExactCapacity", Label: "The new capacity"}}}
	if kind == simple {
		adjustment := lookup.Integer("ScalingAdjustment", "Adjustment", *cmp.Or(p.ScalingAdjustment, new(int64(1))))
		adjustment.Help, adjustment.Causes = "A negative one removes instances.", []string{"negative"}
		return []ui.Field{unit, adjustment, optionalInteger("Cooldown", "Cooldown in seconds", p.Cooldown,
			"How long the group waits before it scales again. Leave it empty for the group's default.")}
	}
	steps := ui.Field{Name: "Steps", Label: "Steps", Type: ui.TextArea, Required: true, Placeholder: "0 20 1\n20 inf 3",
		Causes: []string{"StepAdjustment", "negative"}, Help: "Each line has a lower bound, an upper bound and an " +
			"adjustment. The bounds are distances from the alarm's threshold. Use -inf and inf for no bound."}
	for _, s := range p.StepAdjustments {
		steps.Value += fmt.Sprintln(bound(s.MetricIntervalLowerBound, "-inf"), bound(s.MetricIntervalUpperBound, "inf"),
			*s.ScalingAdjustment)
	}
	return []ui.Field{unit, steps, warmup}
}

const percentChange = "PercentChangeInCapacity"

func policyForm(r *page.Request, g *group) (*ui.Page, error) {
	old, err := policyFromURL(r)
	if err != nil {
		return nil, err
	}
	p := &ui.Page{Title: "Add scaling policy",
		Form: &ui.Form{Submit: "Save", Permission: "autoscaling:PutScalingPolicy", Dynamic: true}}
	kind := ui.Field{Name: "PolicyType", Label: "Type", Type: ui.Select, Value: tracking, Options: []ui.Option{
		{Value: tracking, Label: "Target tracking: keeps a metric near a value"},
		{Value: stepped, Label: "Step scaling: an alarm runs it, and larger breaches add more"},
		{Value: simple, Label: "Simple scaling: an alarm runs it"}}}
	if old == nil {
		old = &wire.ScalingPolicy{PolicyType: new(lookup.Entered(r, kind)), Enabled: new(true)}
		p.Form.Fields = []ui.Field{{Name: "PolicyName", Label: "Name", Required: true}, kind}
	} else {
		p.Title = "Edit the policy " + *old.PolicyName
	}
	p.Form.Fields = append(append(p.Form.Fields, policyFields(r, g, *old.PolicyType, old)...),
		ui.Field{Name: "Enabled", Label: "Enabled", Type: ui.Checkbox, Value: strconv.FormatBool(query.Val(old.Enabled))})
	return p, nil
}

// parseSteps reads the lines of the field Steps.
func parseSteps(text string) (steps []wire.StepAdjustment, _ error) {
	for line := range strings.Lines(text) {
		words := strings.Fields(line)
		if len(words) == 0 {
			continue
		}
		words = append(words, "", "")
		lower, err1 := strconv.ParseFloat(words[0], 64)
		upper, err2 := strconv.ParseFloat(words[1], 64)
		adjustment, err3 := strconv.ParseInt(words[2], 10, 32)
		if len(words) != 5 || cmp.Or(err1, err2, err3) != nil || !(lower < upper) {
			return nil, page.Invalid("Steps", "The line %q needs a lower bound, a higher upper bound and a whole number.",
				strings.TrimSpace(line))
		}
		s := wire.StepAdjustment{ScalingAdjustment: &adjustment}
		if !math.IsInf(lower, 0) {
			s.MetricIntervalLowerBound = &lower
		}
		if !math.IsInf(upper, 0) {
			s.MetricIntervalUpperBound = &upper
		}
		steps = append(steps, s)
	}
	return steps, nil
}

// putPolicy sends the settings that the form does not show too, because the API replaces the whole policy.
func putPolicy(r *page.Request) (page.Outcome, error) {
	old, err := policyFromURL(r)
	if err != nil {
		return page.Outcome{}, err
	}
	if old == nil {
		old = &wire.ScalingPolicy{PolicyName: new(r.Value("PolicyName")), PolicyType: new(r.Value("PolicyType"))}
		all, err := describePolicies(r)
		same := func(p wire.ScalingPolicy) bool { return *p.PolicyName == *old.PolicyName }
		if err != nil || slices.ContainsFunc(all, same) || *old.PolicyName == "" {
			return page.Outcome{}, cmp.Or(err,
				page.Invalid("PolicyName", "Enter a name that no other policy of the group has."))
		}
	}
	in := r.Bind(&wire.PutScalingPolicyInput{AutoScalingGroupName: groupName(r), PolicyName: old.PolicyName,
		PolicyType: old.PolicyType, Enabled: new(r.Checked("Enabled")), MetricAggregationType: old.MetricAggregationType},
		"EstimatedInstanceWarmup", "AdjustmentType", "ScalingAdjustment", "Cooldown", targetValue,
		configuration+"DisableScaleIn")
	if r.Value("AdjustmentType") == percentChange {
		in.MinAdjustmentMagnitude = old.MinAdjustmentMagnitude
	}
	in.StepAdjustments, err = parseSteps(r.Text("Steps"))
	if err == nil && in.TargetTrackingConfiguration != nil {
		err = setMetric(r, in.TargetTrackingConfiguration, old)
	}
	if err != nil {
		return page.Outcome{}, err
	}
	return change(r, "Saved the policy "+*old.PolicyName+".", in)
}

// setMetric gives c the choice of metricField.
func setMetric(r *page.Request, c *wire.TargetTrackingConfiguration, old *wire.ScalingPolicy) error {
	metric, label, _ := strings.Cut(r.Value("Metric"), " ")
	if metric == customMetric {
		c.CustomizedMetricSpecification = query.Val(old.TargetTrackingConfiguration).CustomizedMetricSpecification
		return nil
	}
	c.PredefinedMetricSpecification = &wire.PredefinedMetricSpecification{PredefinedMetricType: &metric,
		ResourceLabel: service.Optional(label)}
	if metric == cpuMetric {
		return checkCPUTarget(targetValue, c.TargetValue)
	}
	return nil
}
