// Package logs has the resource types AWS::Logs::*.
package logs

import (
	"context"

	"eucad/api/cloudformation/resource"
)

// Types returns the types of CloudWatch Logs.
func Types() resource.Table {
	return resource.Table{
		"AWS::Logs::LogGroup": groupType(),
		"AWS::Logs::LogStream": {
			Name: "LogStreamName", MaxName: 255, SharedName: true,
			Create: resource.Operation{Coded: "LogGroupName LogStreamName", Do: createStream},
			ID:     "$LogStreamName", Overwrites: true,
			Delete: resource.Operation{Action: "logs:DeleteLogStream", ID: "LogStreamName", Keys: "LogGroupName"},
			Get:    getter("logs:DescribeLogStreams", "LogStreams", "LogStreamName"),
		},
		"AWS::Logs::MetricFilter": {
			Name: "FilterName", MaxName: 255, SharedName: true,
			Create: resource.Operation{Action: "logs:PutMetricFilter"}, ID: "$FilterName", Overwrites: true,
			Setters: []resource.Operation{{Action: "logs:PutMetricFilter", ID: "FilterName", Keys: "LogGroupName",
				Properties: "FilterPattern MetricTransformations"}},
			Delete: resource.Operation{Action: "logs:DeleteMetricFilter", ID: "FilterName", Keys: "LogGroupName"},
			Get:    getter("logs:DescribeMetricFilters", "MetricFilters", "FilterName"),
			Actual: func(_ context.Context, _ *resource.Step, item resource.Values) error {
				for _, t := range item.Maps("MetricTransformations") {
					pairs := []any{}
					for key, value := range t.Map("Dimensions") {
						pairs = append(pairs, map[string]any{"Key": key, "Value": value})
					}
					t["Dimensions"] = pairs
				}
				return nil
			},
			Refused: "ApplyOnTransformedLogs EmitSystemFieldDimensions FieldSelectionCriteria",
		},
		"AWS::Logs::ResourcePolicy": {
			Create: resource.Operation{Action: "logs:PutResourcePolicy"}, ID: "$PolicyName", Overwrites: true,
			Setters: []resource.Operation{{Action: "logs:PutResourcePolicy", ID: "PolicyName", Properties: "PolicyDocument"}},
			Delete:  resource.Operation{Action: "logs:DeleteResourcePolicy", ID: "PolicyName"},
			Get: func(ctx context.Context, s *resource.Step) (resource.Values, error) {
				out, err := s.Read(ctx, "logs:DescribeResourcePolicies", nil) // an account has at most ten
				return find(out.Maps("ResourcePolicies"), "PolicyName", s.ID), err
			},
		},
	}
}

// getter returns a Type.Get for an action that lists by a prefix of the name, so that the exact name comes first.
func getter(action, list, name string) func(context.Context, *resource.Step) (resource.Values, error) {
	return func(ctx context.Context, s *resource.Step) (resource.Values, error) {
		in := resource.Values{name + "Prefix": s.ID}
		if name != "LogGroupName" {
			in["LogGroupName"] = s.New["LogGroupName"]
		}
		out, err := s.Read(ctx, action, in)
		return find(out.Maps(list), name, s.ID), err
	}
}

func find(items []resource.Values, member, name string) resource.Values {
	for _, item := range items {
		if item.String(member) == name {
			return item
		}
	}
	return nil
}

// createStream tolerates its own earlier attempt, because streams are not in the store's database.
func createStream(ctx context.Context, s *resource.Step) error {
	repeated, err := s.Attempt(ctx)
	if err == nil {
		err = s.Do(ctx, "logs:CreateLogStream",
			resource.Values{"LogGroupName": s.New["LogGroupName"], "LogStreamName": s.New["LogStreamName"]})
	}
	if err == nil || repeated {
		s.ID = s.New.String("LogStreamName")
		return resource.Ignore(err, "ResourceAlreadyExistsException")
	}
	return err
}
