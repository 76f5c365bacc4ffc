package integration

import (
	"strings"
	"testing"

	"eucad/api/console/consoletest"
	"eucad/api/service/servicetest"
	"eucad/store/cloud"
)

func allow(action string) string {
	return servicetest.Policy(`"Effect": "Allow", "Action": "` + action + `", "Resource": "*"`)
}

func TestPolicies(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	b, arn := s.Login(s.Root), "arn:aws:iam::"+s.Root.Account+":policy/mine"
	check := func(document string) *consoletest.Page {
		return b.Get("/policies/create").Fill("Name", "mine").Fill("Document", document).Press("Check without saving")
	}
	noResource := servicetest.Policy(`"Effect": "Allow", "Action": "s3:*"`)
	check(noResource).Refused("Document", "must contain resources")
	p := check(allow("s3:*")).Has("The document is valid.")
	s.Root.Query("iam:GetPolicy", "PolicyArn", arn).Fails(cloud.NoSuchEntity)
	p = p.Press("Create").Has("Created the policy mine.", `"s3:*"`)

	for range 4 {
		p = p.Click("Edit").Lacks("Version to delete").Fill("Document", allow("ec2:*")).Press("Save")
	}
	p = p.Click("Edit").Fill("Document", noResource).Press("Save").Refused("Document", "must contain resources").
		Fill("Document", allow("s3:"+strings.Repeat("x", 7000))).Press("Save").Refused("Document", "6144")
	b.Get("/policies").Click("mine").Click("v1").Has(`"s3:*"`, "not in use")
	p = p.Fill("Document", allow("ssm:*")).Press("Save").Refused("Version to delete", "Choose").
		Fill("Version to delete", "v1").Press("Save").Has("Version v6", `"ssm:*"`).Lacks("v1").
		Press("Use this version").Has("Version v2").Click("Delete version").Press("Delete").Has("Deleted the version v3.")

	s.Root.Query("iam:CreateUser", "UserName", "u", "PermissionsBoundary", arn).OK()
	b.Get("/users/u").Has("Permissions boundary mine")
	p.Click("Delete").Has("in use", "u User Permissions boundary")
	b.Post("/policies/delete?arn="+arn, nil).Has("DeleteConflict")
	s.Root.Query("iam:ListPolicyVersions", "PolicyArn", arn).OK("v6")
	s.Root.Query("iam:DeleteUser", "UserName", "u").OK()
	p.Click("Delete").Has("Delete the version v6").Press("Delete").Has("Deleted the policy mine.")
	s.Root.Query("iam:GetPolicy", "PolicyArn", arn).Fails(cloud.NoSuchEntity)
}

func TestSimulator(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	s.ReadOnlyUser()
	s.Root.Query("iam:CreateGroup", "GroupName", "a_b").OK()
	s.Root.Query("iam:AddUserToGroup", "GroupName", "a_b", "UserName", "reader").OK()
	s.Root.Query("iam:PutGroupPolicy", "GroupName", "a_b", "PolicyName", "c_d", "PolicyDocument",
		"{\"Statement\": [\n  {\"Effect\": \"Deny\",\n \"Action\": \"s3:GetObject\", \"Resource\": \"*\"}\n]}").OK()
	b := s.Login(s.Root)
	p := b.Get("/users/reader").Click("Simulate").Fill("Actions", "ec2:DescribeVpcs, s3:GetObject ec2:RunInstances").
		Press("Simulate")
	b.Get(p.URL).Has("ec2:DescribeVpcs Allowed ReadOnlyAccess {", "ec2:RunInstances Denied No statement allows it.",
		`s3:GetObject Denied c_d of the group a_b {"Effect": "Deny", "Action": "s3:GetObject", "Resource": "*"}`)

	document := servicetest.Policy(`"Effect": "Allow", "Action": "s3:*", "Resource": "*", ` +
		`"Condition": {"IpAddress": {"aws:SourceIp": "192.0.2.0/24"}}`)
	b.Get("/policies").Click("Simulator").Fill("Actions", "s3:GetObject").Press("Simulate").
		Refused("User, group or role", "Choose").
		Fill("Document", consoletest.Hostile).Press("Simulate").Refused("Document", "not a valid policy").
		Fill("Document", document).Fill("Resource", consoletest.Hostile).Press("Simulate").Refused("Resource", "ARN").
		Fill("Resource", "arn:aws:s3:::b/"+consoletest.Hostile).Press("Simulate").Has("Denied", "not set: aws:SourceIp").
		Fill("Context keys", "aws:SourceIp").Press("Simulate").Refused("Context keys", "KEY=VALUE").
		Fill("Context keys", "aws:SourceIp = 192.0.2.1\r\n\r\n").Press("Simulate").Has("Allowed The document below {").
		Fill("Document", document+strings.Repeat("\n", 3000)).Press("Simulate").Has("Allowed")
}
