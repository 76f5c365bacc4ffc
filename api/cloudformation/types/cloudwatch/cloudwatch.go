// Package cloudwatch has the resource types AWS::CloudWatch::*.
package cloudwatch

import (
	"context"
	"slices"
	"strings"

	"eucad/api/cloudformation/resource"
)

type (
	step   = resource.Step
	values = resource.Values
)

// Types returns the service's types.
func Types() resource.Table {
	metric := alarmType("MetricAlarm", "arn:aws:sns: arn:aws:lambda: arn:aws:autoscaling: arn:aws:automate: arn:aws:swf:")
	metric.Refused = "ThresholdMetricId"
	dashboard := resource.Operation{Action: "cloudwatch:PutDashboard", Properties: "*"}
	return resource.Table{
		"AWS::CloudWatch::Alarm":          metric,
		"AWS::CloudWatch::CompositeAlarm": alarmType("CompositeAlarm", "arn:aws:sns: arn:aws:lambda:"),
		"AWS::CloudWatch::Dashboard": {
			Name: "DashboardName", MaxName: 255, ID: "$DashboardName", Overwrites: true,
			Create: dashboard, Setters: []resource.Operation{dashboard},
			Delete: resource.Operation{Action: "cloudwatch:DeleteDashboards", ID: "DashboardNames"},
			Read:   resource.Operation{Action: "cloudwatch:GetDashboard", ID: "DashboardName"},
		},
	}
}

// alarmType returns the type of a kind of alarm, whose actions must have one of some prefixes.
func alarmType(kind, prefixes string) *resource.Type {
	put := resource.Operation{Action: "cloudwatch:Put" + kind, Properties: "*"}
	arn := func(s *step) string { return s.ARN("cloudwatch", "alarm:"+s.ID) }
	served := func(action string) bool {
		return slices.ContainsFunc(strings.Fields(prefixes), func(p string) bool { return strings.HasPrefix(action, p) })
	}
	return &resource.Type{
		Name: "AlarmName", MaxName: 255, ID: "$AlarmName", Overwrites: true, // Put refuses an alarm of the other kind
		Create: put, Setters: []resource.Operation{put},
		Delete: resource.Operation{Action: "cloudwatch:DeleteAlarms", ID: "AlarmNames"},
		Read: resource.Operation{Action: "cloudwatch:DescribeAlarms", ID: "AlarmNames",
			Prepare: func(_ context.Context, _ *step, in values) error {
				in["AlarmTypes"] = kind
				return nil
			}},
		Item: kind + "s.0", Actual: resource.Complete,
		Attributes: map[string]string{"Arn": "AlarmArn"},
		Tags: &resource.Tagging{
			Add: func(ctx context.Context, s *step, tags map[string]string) error {
				return s.Do(ctx, "cloudwatch:TagResource", values{"ResourceARN": arn(s), "Tags": tags})
			},
			Remove: func(ctx context.Context, s *step, keys []string) error {
				return s.Do(ctx, "cloudwatch:UntagResource", values{"ResourceARN": arn(s), "TagKeys": keys})
			},
			List: func(ctx context.Context, s *step) (any, error) {
				out, err := s.Read(ctx, "cloudwatch:ListTagsForResource", values{"ResourceARN": arn(s)})
				return out["Tags"], err
			},
		},
		Check: func(p values) []resource.Problem {
			return slices.Concat(p.Unless("AlarmActions", served), p.Unless("InsufficientDataActions", served),
				p.Unless("OKActions", served), p.Only("ComparisonOperator", "GreaterThanOrEqualToThreshold "+
					"GreaterThanThreshold LessThanOrEqualToThreshold LessThanThreshold"),
				p.Unless("Metrics.Expression", func(e string) bool { // Metrics Insights and anomaly detection
					return !strings.HasPrefix(strings.TrimSpace(e), "SELECT ") && !strings.Contains(e, "ANOMALY_DETECTION_BAND")
				}))
		},
	}
}
