package ec2_test

import (
	"testing"

	"eucad/api/service/servicetest"
)

func TestEndpointPolicyMustBeAbleToApply(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t)
	subnets := s.Root.Query("ec2:DescribeSubnets").OK()
	const deny = `"Effect": "Deny", "Principal": "*", `
	for _, kind := range []string{"Gateway", "Interface SubnetId.1=" + subnets.Field("subnetId")} {
		id := launchCall(s.Root, "CreateVpcEndpoint", "VpcId="+subnets.Field("vpcId"), "PrivateDnsEnabled=false",
			"ServiceName=com.amazonaws.test-1.s3 VpcEndpointType="+kind).OK().Field("vpcEndpointId")
		set := func(statement string) *servicetest.Response {
			return s.Root.Query("ec2:ModifyVpcEndpoint", "VpcEndpointId", id, "PolicyDocument", servicetest.Policy(statement))
		}
		set(deny + `"Action": "s3:GetObject", "Resource": "arn:aws:s3:::bucket/日本/*"`).OK()
		for statement, want := range map[string]string{
			deny + `"Action": "s3:GetObjekt", "Resource": "*"`: "matches no action",
			deny + `"Action": "s3:*", "Resource": "bucket/*"`:  "ARN format",
			`"Effect": "deny", "Action": "*", "Resource": "*"`: "Invalid effect",
		} {
			set(statement).Fails("InvalidPolicyDocument", want)
		}
	}
}
