// Package ec2 has the resource types AWS::EC2::*.
package ec2

import (
	"context"

	"eucad/api/cloudformation/resource"
)

// Types returns EC2's types.
func Types() resource.Table {
	return resource.Table{
		"AWS::EC2::InternetGateway": {
			Create: resource.Operation{Action: "ec2:CreateInternetGateway"}, ID: "InternetGateway.InternetGatewayId",
			Read:   resource.Operation{Action: "ec2:DescribeInternetGateways", ID: "InternetGatewayIds"},
			Item:   "InternetGateways.0",
			Delete: resource.Operation{Action: "ec2:DeleteInternetGateway", ID: "InternetGatewayId"},
			Tags:   tagging("internet-gateway"), Attributes: map[string]string{"InternetGatewayId": "ID"},
		},
	}
}

// tagging returns the Tagging of a kind of resource whose physical ID is EC2's.
func tagging(kind string) *resource.Tagging {
	return &resource.Tagging{
		Create: func(in resource.Values, tags map[string]string) {
			in["TagSpecifications"] = resource.Values{"ResourceType": kind, "Tags": tags}
		},
		Add: func(ctx context.Context, s *resource.Step, tags map[string]string) error {
			return s.Do(ctx, "ec2:CreateTags", resource.Values{"Resources": s.ID, "Tags": tags})
		},
		Remove: func(ctx context.Context, s *resource.Step, keys []string) error {
			list := make([]resource.Values, len(keys))
			for i, key := range keys {
				list[i] = resource.Values{"Key": key}
			}
			return s.Do(ctx, "ec2:DeleteTags", resource.Values{"Resources": s.ID, "Tags": list})
		},
	}
}
