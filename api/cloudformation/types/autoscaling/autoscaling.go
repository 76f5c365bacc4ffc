// Package autoscaling has the resource types AWS::AutoScaling::*.
//
// A group's sizes and launch settings change in update.go, and its instances are replaced in rolling.go.
package autoscaling

import (
	"context"
	"errors"
	"strings"

	"eucad/api/cloudformation/resource"
	"eucad/store/cloud"
)

const validationError = "ValidationError"

type (
	step   = resource.Step
	values = resource.Values
)

const groupName = "AutoScalingGroupName"

// Types returns the service's types.
func Types() resource.Table {
	return resource.Table{
		"AWS::AutoScaling::AutoScalingGroup":    groupType(),
		"AWS::AutoScaling::LaunchConfiguration": configurationType(),
		"AWS::AutoScaling::LifecycleHook":       hookType(),
		"AWS::AutoScaling::ScalingPolicy":       policyType(),
		"AWS::AutoScaling::ScheduledAction":     scheduledType(),
		"AWS::AutoScaling::WarmPool":            warmPoolType(),
	}
}

func configurationType() *resource.Type {
	return &resource.Type{
		Name: "LaunchConfigurationName", MaxName: 255, ID: "$LaunchConfigurationName",
		Create: resource.Operation{Action: "autoscaling:CreateLaunchConfiguration",
			Members: map[string]string{"InstanceMonitoring": "InstanceMonitoring.Enabled"}},
		Delete: resource.Operation{Do: func(ctx context.Context, s *step) error {
			return unlessMissing(s.Do(ctx, "autoscaling:DeleteLaunchConfiguration", values{"LaunchConfigurationName": s.ID}))
		}},
		Read: resource.Operation{Action: "autoscaling:DescribeLaunchConfigurations", ID: "LaunchConfigurationNames"},
		Item: "LaunchConfigurations.0",
		Actual: func(_ context.Context, _ *step, item values) error {
			item["InstanceMonitoring"] = item.Get("InstanceMonitoring.Enabled")
			return nil
		},
		Refused: "ClassicLinkVPCId ClassicLinkVPCSecurityGroups InstanceId",
		Check:   func(p values) []resource.Problem { return p.Only("PlacementTenancy", "default") },
	}
}

// unlessMissing returns nil for an error that says that a resource does not exist. Auto Scaling has no code for that.
func unlessMissing(err error) error {
	f, ok := errors.AsType[*cloud.Fault](err)
	if ok && f.Code == validationError &&
		(strings.Contains(f.Msg, "not found") || strings.HasPrefix(f.Msg, "No ") && strings.Contains(f.Msg, " found ")) {
		return nil
	}
	return err
}
