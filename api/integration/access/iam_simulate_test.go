package access

import (
	"fmt"
	"strings"
	"testing"

	"eucad/api/service/servicetest"
)

func TestSimulateCustomPolicy(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t)
	const document = `{"Version": "2012-10-17", "Statement": [
 {"Effect": "Allow", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::b/*"},
 {"Effect": "Deny", "Action": "s3:*", "Resource": "*", "Condition": {"IpAddress": {"aws:SourceIp": "192.0.2.0/24"}}}]}`
	only := func(action string) string {
		return servicetest.Policy(`"Effect": "Allow", "Action": "` + action + `", "Resource": "*"`)
	}
	source := func(valueType, value string) []string {
		return []string{"ContextEntries.member.1.ContextKeyName", "aws:SourceIp", "ContextEntries.member.1.ContextKeyType",
			valueType, "ContextEntries.member.1.ContextKeyValues.member.1", value}
	}
	foreignBucket := func(caller string) []string {
		return []string{"CallerArn", "arn:aws:iam::" + caller + ":user/bob", "ResourceOwner", "111111111111",
			"ResourcePolicy", servicetest.Policy(`"Effect": "Allow", "Principal": {"AWS": "222222222222"},
				"Action": "s3:*", "Resource": "arn:aws:s3:::b/*"`)}
	}
	for _, tt := range []struct {
		more []string
		code string
		want []string
	}{
		{nil, "", []string{"<EvalDecision>allowed<", "<SourcePolicyId>PolicyInputList.1<", "<member>aws:SourceIp<",
			"<StartPosition><Column>41</Column><Line>1<", "<EndPosition><Column>79</Column><Line>2<"}},
		{source("ip", "192.0.2.1"), "", []string{"<EvalDecision>explicitDeny<", "<Line>3<"}},
		{[]string{"ResourceArns.member.2", "arn:aws:s3:::c/k"}, "",
			[]string{"<EvalDecision>implicitDeny<", "<EvalResourceDecision>allowed<"}},
		{[]string{"PermissionsBoundaryPolicyInputList.member.1", only("ec2:*")}, "",
			[]string{"<EvalDecision>implicitDeny<", "<AllowedByPermissionsBoundary>false<"}},
		{[]string{"OrderedOrganizationPolicyInputList.member.1.ServiceControlPolicyInputList.member.1", only("*"),
			"OrderedOrganizationPolicyInputList.member.2.ServiceControlPolicyInputList.member.1", only("ec2:*")}, "",
			[]string{"<EvalDecision>implicitDeny<", "<AllowedByOrganizations>false<"}},
		{foreignBucket("222222222222"), "", []string{"<EvalDecision>allowed<", "<SourcePolicyType>Resource Policy<"}},
		{foreignBucket("333333333333"), "",
			[]string{"<EvalDecision>implicitDeny<", "<key>Resource Policy</key><value>implicitDeny<"}},
		{source("ip", "nowhere"), "InvalidInput", nil},
		{[]string{"PolicyInputList.member.2", "{"}, "InvalidInput", []string{"PolicyInputList.2"}},
		{[]string{"ResourceHandlingOption", "EC2-VPC-EBS"}, "InvalidInput", []string{"type instance"}},
		{append(source("string", strings.Repeat("x", 10_000)), "PolicyInputList.member.2",
			only("*")+strings.Repeat(" ", 100_000)), "InvalidInput", []string{"too large"}},
	} {
		s.Root.Query("iam:SimulateCustomPolicy", append([]string{"PolicyInputList.member.1", document,
			"ActionNames.member.1", "s3:GetObject", "ResourceArns.member.1", "arn:aws:s3:::b/k"}, tt.more...)...).
			Fails(tt.code, tt.want...)
	}
	s.Root.Query("iam:GetContextKeysForCustomPolicy", "PolicyInputList.member.1", document).OK(">aws:SourceIp<")

	// A costly simulation is cut into pages.
	costly := []string{"PolicyInputList.member.1", only("*") + strings.Repeat(" ", 100_000)}
	for i := range 50 {
		costly = append(costly, fmt.Sprint("ActionNames.member.", i+1), fmt.Sprint("s3:Action", i))
	}
	first := s.Root.Query("iam:SimulateCustomPolicy", costly...).OK("<IsTruncated>true<")
	rest := s.Root.Query("iam:SimulateCustomPolicy", append(costly, "Marker", first.Field("Marker"))...).OK("Action49<")
	if n := strings.Count(first.Body+rest.Body, "<EvalDecision>allowed<"); n != 50 {
		t.Errorf("the pages have %d results, want 50", n)
	}
}

func TestSimulatePrincipalPolicy(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t)
	root, bob := s.Root, s.Root.AddUser("bob", allowOnSelf("iam:SimulatePrincipalPolicy"))
	group := root.Query("iam:CreateGroup", "GroupName", "staff").OK().Field("Arn")
	managed := root.Query("iam:CreatePolicy", "PolicyName", "read", "PolicyDocument",
		servicetest.Policy(`"Effect": "Allow", "Action": "ec2:Describe*", "Resource": "*"`)).OK().Field("Arn")
	root.Query("iam:AttachGroupPolicy", "GroupName", "staff", "PolicyArn", managed).OK()
	root.Query("iam:AddUserToGroup", "GroupName", "staff", "UserName", "bob").OK()
	user := "arn:aws:iam::" + root.Account + ":user/bob"
	simulate := func(c *servicetest.Client, source, action string) *servicetest.Response {
		return c.Query("iam:SimulatePrincipalPolicy", "PolicySourceArn", source, "ActionNames.member.1", action,
			"ResourceArns.member.1", user)
	}
	simulate(bob, user, "iam:SimulatePrincipalPolicy").OK("<EvalDecision>allowed<", ">user_bob_policy1<")
	simulate(bob, user, "ec2:DescribeVpcs").OK("<EvalDecision>allowed<", ">read<", ">IAM Policy<")
	simulate(bob, user, "ec2:DeleteVpc").OK("<EvalDecision>implicitDeny<", "<MatchedStatements/>",
		"<MissingContextValues/>", "<EvalDecisionDetails")
	simulate(root, group, "ec2:DescribeVpcs").OK("<EvalDecision>allowed<")
	simulate(root, group, "ec2:DeleteVpc").OK("<EvalDecision>implicitDeny<")
	simulate(bob, group, "ec2:DescribeVpcs").Fails("AccessDenied")
	simulate(s.Other, user, "ec2:DescribeVpcs").Fails("NoSuchEntity")
	root.Query("iam:GetContextKeysForPrincipalPolicy", "PolicySourceArn", user).OK(">aws:username<")

	root.Query("iam:PutUserPermissionsBoundary", "UserName", "bob", "PermissionsBoundary", managed).OK()
	simulate(root, user, "iam:SimulatePrincipalPolicy").OK("<EvalDecision>implicitDeny<", "Boundary>false<")
}
