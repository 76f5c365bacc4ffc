package logs

import (
	"context"
	"slices"

	"eucad/api/cloudformation/resource"
	"eucad/api/logs/wire"
)

const protection = "DeletionProtectionEnabled"

func groupType() *resource.Type {
	return &resource.Type{
		Name: "LogGroupName", MaxName: 255,
		Create: resource.Operation{Action: "logs:CreateLogGroup"}, ID: "$LogGroupName",
		Setters: []resource.Operation{
			setOrRemove("KmsKeyId", "logs:AssociateKmsKey", "logs:DisassociateKmsKey"),
			setOrRemove("RetentionInDays", "logs:PutRetentionPolicy", "logs:DeleteRetentionPolicy"),
			{Action: "logs:PutLogGroupDeletionProtection", ID: "LogGroupIdentifier", Properties: protection,
				Defaults: resource.Values{protection: false}},
			{Coded: "ResourcePolicyDocument", Do: setGroupPolicy},
		},
		Delete: resource.Operation{Action: "logs:DeleteLogGroup", ID: "LogGroupName",
			Prepare: func(ctx context.Context, s *resource.Step, _ resource.Values) error {
				if !s.Rollback || !s.New.Bool(protection) { // a rollback deletes a group that was never in use
					return nil
				}
				return s.Do(ctx, "logs:PutLogGroupDeletionProtection",
					resource.Values{"LogGroupIdentifier": s.ID, protection: false})
			}},
		Get:        getter("logs:DescribeLogGroups", "LogGroups", "LogGroupName"),
		Attributes: map[string]string{"Arn": "Arn"},
		Actual: func(ctx context.Context, s *resource.Step, item resource.Values) error {
			policy, err := groupPolicy(ctx, s)
			item["ResourcePolicyDocument"] = policy["PolicyDocument"]
			item.Unset("KmsKeyId RetentionInDays")
			return err
		},
		Tags: resource.TagCalls{Add: "logs:TagResource", Remove: "logs:UntagResource", List: "logs:ListTagsForResource",
			Resource: ofGroup}.Tagging(),
		Refused: "BearerTokenAuthenticationEnabled DataProtectionPolicy FieldIndexPolicies LogGroupClass=STANDARD",
		Check: func(p resource.Values) []resource.Problem {
			return p.Unless("RetentionInDays", func(string) bool {
				return slices.Contains(wire.RetentionDays, int64(p.Int("RetentionInDays", 0)))
			})
		},
	}
}

func ofGroup(s *resource.Step) resource.Values {
	return resource.Values{"ResourceArn": s.ARN("logs", "log-group:"+s.ID)}
}

// setOrRemove returns the setter of a property that another action removes.
func setOrRemove(name, set, remove string) resource.Operation {
	return resource.Operation{Coded: name, Do: func(ctx context.Context, s *resource.Step) error {
		if s.New.String(name) == "" {
			return s.Do(ctx, remove, resource.Values{"LogGroupName": s.ID})
		}
		return s.Do(ctx, set, resource.Values{"LogGroupName": s.ID, name: s.New[name]})
	}}
}

func groupPolicy(ctx context.Context, s *resource.Step) (resource.Values, error) {
	out, err := s.Read(ctx, "logs:DescribeResourcePolicies", ofGroup(s))
	return out.Map("ResourcePolicies.0"), err
}

func setGroupPolicy(ctx context.Context, s *resource.Step) error {
	now, err := resource.Remember(s, "policy", func() (resource.Values, error) { return groupPolicy(ctx, s) })
	in := ofGroup(s)
	in["ExpectedRevisionId"] = now["RevisionId"]
	switch document := s.New["ResourcePolicyDocument"]; {
	case err != nil || document == nil && now == nil:
		return err
	case document == nil:
		return s.Do(ctx, "logs:DeleteResourcePolicy", in)
	default:
		in["PolicyDocument"] = document
		return s.Do(ctx, "logs:PutResourcePolicy", in)
	}
}
