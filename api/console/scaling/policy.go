package scaling

import (
	"cmp"
	"regexp"

	"eucad/api/autoscaling/wire"
	"eucad/api/console/alarm"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/query"
)

// The types of policies.
const (
	tracking = "TargetTrackingScaling"
	stepped  = "StepScaling"
	simple   = "SimpleScaling"
)

func describePolicies(r *page.Request, names ...string) ([]wire.ScalingPolicy, error) {
	out, err := r.Call[wire.DescribePoliciesOutput](&wire.DescribePoliciesInput{AutoScalingGroupName: groupName(r),
		PolicyNames: names, MaxRecords: new(int64(50))}) // a group has no more
	return out.ScalingPolicies, err
}

// policyFromURL returns the policy that the URL names, or nil if it names none.
func policyFromURL(r *page.Request) (*wire.ScalingPolicy, error) {
	name := r.URL.Query().Get("policy")
	if name == "" {
		return nil, nil
	}
	found, err := describePolicies(r, name)
	if len(found) == 0 {
		return nil, cmp.Or(err, page.ErrNotFound)
	}
	return &found[0], nil
}

// effect describes what a policy does.
func effect(p *wire.ScalingPolicy) ui.Value {
	v := ui.Value{Note: query.Val(p.AdjustmentType)}
	switch c := p.TargetTrackingConfiguration; {
	case c != nil:
		v = ui.Textf("Keep at %g", *c.TargetValue)
		v.Note = cmp.Or(query.Val(query.Val(c.PredefinedMetricSpecification).PredefinedMetricType), "A custom metric")
	case p.ScalingAdjustment != nil:
		v.Text = ui.Number(*p.ScalingAdjustment).Text
	default:
		for _, s := range p.StepAdjustments {
			v.Items = append(v.Items, ui.Textf("%d from %s to %s", *s.ScalingAdjustment,
				bound(s.MetricIntervalLowerBound, "-inf"), bound(s.MetricIntervalUpperBound, "inf")))
		}
	}
	return v
}

func policies(r *page.Request, name string) ui.Component {
	all, err := describePolicies(r)
	t := ui.Table{Label: "Scaling policies", Columns: []string{"Name", "Type", "Effect", "Enabled", "Alarms", ""},
		Empty: ui.Empty{Text: "No policies. Add one to let the group grow and shrink with its load."}}
	for _, p := range all {
		var alarms ui.Value
		for _, a := range p.Alarms {
			link := alarm.Link(*a.AlarmName)
			if m := ownAlarm.FindStringSubmatch(link.Text); m != nil && *p.PolicyType == tracking {
				link.Text = m[1]
			}
			alarms.Items = append(alarms.Items, link)
		}
		if alarms.Items == nil {
			alarms = ui.Value{Text: "None", Tone: ui.Warning, Note: "It runs only as the action of an alarm."}
		}
		t.Add("", ui.Text(*p.PolicyName), ui.Text(*p.PolicyType), effect(&p), ui.YesNo(query.Val(p.Enabled)), alarms,
			ui.Buttons(button(r, name, "Edit policy", "/policy", "PutScalingPolicy", "policy", *p.PolicyName),
				button(r, name, "Delete policy", "/delete-policy", "DeletePolicy", "policy", *p.PolicyName).As(ui.Danger)))
	}
	return section(t, err, button(r, name, "Add policy", "/policy", "PutScalingPolicy"))
}

// ownAlarm matches the long names of the alarms that target tracking creates.
var ownAlarm = regexp.MustCompile(`^TargetTracking-.*-(AlarmHigh|AlarmLow)-[0-9a-f-]+$`)

func deletePolicyForm(r *page.Request, _ *group) (*ui.Page, error) {
	p, err := policyFromURL(r)
	if p == nil {
		return nil, cmp.Or(err, page.ErrNotFound)
	}
	alarms := "Its alarms no longer scale the group."
	if *p.PolicyType == tracking {
		alarms = "Its alarms are deleted too."
	}
	return ui.Confirmation{Verb: "Delete", What: "the policy " + *p.PolicyName, Permission: "autoscaling:DeletePolicy",
		Effect: "The group keeps its current capacity. " + alarms}.Page(), nil
}

func deletePolicy(r *page.Request) (page.Outcome, error) {
	return change(r, "Deleted the policy.",
		&wire.DeletePolicyInput{AutoScalingGroupName: groupName(r), PolicyName: new(r.FormValue("policy"))})
}
