// Package dlm has the resource types AWS::DLM::*.
package dlm

import (
	"context"
	"strings"

	"eucad/api/cloudformation/resource"
)

// Types returns Data Lifecycle Manager's types.
func Types() resource.Table {
	t := &resource.Type{
		Create: resource.Operation{Action: "dlm:CreateLifecyclePolicy"}, ID: "PolicyId",
		Setters: []resource.Operation{{Action: "dlm:UpdateLifecyclePolicy", ID: "PolicyId",
			Properties: "Description ExecutionRoleArn PolicyDetails State",
			Prepare: func(_ context.Context, _ *resource.Step, in resource.Values) error {
				if !in.Has("PolicyDetails.PolicyType") { // or the policy would keep its type
					in.Set("PolicyDetails.PolicyType", "EBS_SNAPSHOT_MANAGEMENT")
				}
				return nil
			}}},
		Delete: resource.Operation{Action: "dlm:DeleteLifecyclePolicy", ID: "PolicyId"},
		Read:   resource.Operation{Action: "dlm:GetLifecyclePolicy", ID: "PolicyId"}, Item: "Policy",
		Attributes: map[string]string{"Arn": "PolicyArn", "Id": "ID"},
		Tags: resource.TagCalls{Add: "dlm:TagResource", Remove: "dlm:UntagResource", NoSystem: true,
			Resource: func(s *resource.Step) resource.Values {
				return resource.Values{"ResourceArn": s.ARN("dlm", "policy/"+s.ID)}
			}}.Tagging(),
		Refused: "DefaultPolicy PolicyDetails.Actions PolicyDetails.EventSource PolicyDetails.PolicyLanguage=STANDARD " +
			"PolicyDetails.ResourceType",
		Check: func(p resource.Values) []resource.Problem {
			found := resource.Require(p, "Description ExecutionRoleArn PolicyDetails State")
			found = append(found, p.Only("PolicyDetails.PolicyType", "EBS_SNAPSHOT_MANAGEMENT IMAGE_MANAGEMENT")...)
			return append(found, p.Only("PolicyDetails.ResourceLocations", "CLOUD")...)
		},
	}
	const ofDefaultPolicies = "CopyTags CreateInterval CrossRegionCopyTargets Exclusions ExtendDeletion RetainInterval"
	for name := range strings.FieldsSeq(ofDefaultPolicies) {
		t.Refused += " " + name + " PolicyDetails." + name
	}
	for name := range strings.FieldsSeq("ArchiveRule CreateRule.Location=CLOUD CreateRule.Scripts CrossRegionCopyRules " +
		"DeprecateRule FastRestoreRule ShareRules") {
		t.Refused += " PolicyDetails.Schedules." + name
	}
	return resource.Table{"AWS::DLM::LifecyclePolicy": t}
}
