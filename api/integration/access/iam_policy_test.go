package access

import (
	"fmt"
	"strings"
	"testing"

	"eucad/api/iam/policydoc"
	"eucad/api/policy"
	"eucad/api/service/servicetest"
	"eucad/store/module/iam"
)

// policyOfSize returns a document of that size without its white space, of which it has more.
func policyOfSize(size int) string {
	const statement = `"Effect": "Allow", "Action": "s3:*", "Resource": "arn:aws:s3:::%s"`
	padding := size - len(strings.ReplaceAll(servicetest.Policy(fmt.Sprintf(statement, "")), " ", ""))
	return servicetest.Policy(fmt.Sprintf(statement, strings.Repeat("a", padding))) + "\n\t"
}

func TestInlinePolicies(t *testing.T) {
	t.Parallel()
	root := servicetest.New(t).Root
	do(root, "CreateUser UserName=x").OK()
	do(root, "CreateGroup GroupName=x").OK()
	newRole(root, "RoleName=x").OK()
	for noun, limit := range map[string]int{"User": 2048, "Group": 5120, "Role": 10240} {
		named := noun + "Policy " + noun + "Name=x PolicyName="
		do(root, "List"+noun+"Policies "+noun+"Name=x").OK("<PolicyNames/>")
		do(root, "Put"+named+"a", "PolicyDocument", ec2Trust).Fails("MalformedPolicyDocument", "statement 1, line 1")
		do(root, "Put"+named+"a", "PolicyDocument", policyOfSize(limit)).OK()
		do(root, "Put"+named+"a", "PolicyDocument", policyOfSize(limit-200)).OK()
		do(root, "Put"+named+"b", "PolicyDocument", policyOfSize(201)).Fails("LimitExceeded")
		do(root, "Put"+named+"b", "PolicyDocument", policyOfSize(200)).OK()
		if got := decoded(t, do(root, "Get"+named+"b"), "PolicyDocument"); got != policyOfSize(200) {
			t.Errorf("%s's policy = %q, want %q", noun, got, policyOfSize(200))
		}
		do(root, "List"+noun+"Policies "+noun+"Name=x").OK("<member>a</member><member>b</member>")
		do(root, "Delete"+named+"b").OK()
		do(root, "Delete"+named+"b").Fails("NoSuchEntity")
		do(root, "Delete"+noun+" "+noun+"Name=x").Fails("DeleteConflict")
	}
}

func TestPolicyVersions(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t)
	root, user := s.Root, s.Root.AddUser("ann")
	do(root, "CreatePolicy PolicyName=p", "PolicyDocument", policyOfSize(6145)).Fails("LimitExceeded")
	p := " PolicyArn=" + do(root, "CreatePolicy PolicyName=p Path=/a/", "PolicyDocument", policyOfSize(6144)).
		OK(":policy/a/p<", "<DefaultVersionId>v1<").Field("Arn")
	do(root, "CreatePolicy PolicyName=P", "PolicyDocument", allowEverything).Fails("EntityAlreadyExists")
	do(s.Other, "GetPolicy"+p).Fails("NoSuchEntity")
	do(root, "AttachUserPolicy UserName=ann"+p).OK()

	for range 4 {
		do(root, "CreatePolicyVersion"+p, "PolicyDocument", allowEverything).OK("<IsDefaultVersion>false<")
	}
	do(root, "CreatePolicyVersion"+p, "PolicyDocument", allowEverything).Fails("LimitExceeded")
	do(user, "ListUsers").Fails("AccessDenied")
	do(root, "SetDefaultPolicyVersion VersionId=v2"+p).OK()
	do(user, "ListUsers").OK()
	do(root, "DeletePolicyVersion VersionId=v2"+p).Fails("DeleteConflict")
	do(root, "DeletePolicyVersion VersionId=v5"+p).OK()
	do(root, "GetPolicyVersion VersionId=v5"+p).Fails("NoSuchEntity")
	do(root, "GetPolicyVersion VersionId=5"+p).Fails("ValidationError")
	do(root, "CreatePolicyVersion SetAsDefault=true"+p, "PolicyDocument", policyOfSize(200)).OK("<VersionId>v6<")
	do(user, "ListUsers").Fails("AccessDenied")
	wantList(t, root, "ListPolicyVersions"+p, "VersionId", "v6", "v4", "v3", "v2", "v1")
	if got := decoded(t, do(root, "GetPolicyVersion VersionId=v2"+p), "Document"); got != allowEverything {
		t.Errorf("v2 = %s, want %s", got, allowEverything)
	}

	do(root, "DeletePolicy"+p).Fails("DeleteConflict", "attached")
	do(root, "DetachUserPolicy UserName=ann"+p).OK()
	do(root, "DeletePolicy"+p).Fails("DeleteConflict", "more than one version")
	for i := range 4 {
		do(root, fmt.Sprint("DeletePolicyVersion VersionId=v", i+1, p)).OK()
	}
	do(root, "DeletePolicy"+p).OK()
	do(root, "AttachUserPolicy UserName=ann"+p).Fails("NoSuchEntity")
}

func TestAttachmentsAndBoundaries(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t)
	root, user := s.Root, s.Root.AddUser("u", allowEverything)
	arn := do(root, "CreatePolicy PolicyName=own", "PolicyDocument", allowEverything).OK().Field("Arn")
	p := " PolicyArn=" + arn
	do(root, "CreateGroup GroupName=g").OK()
	newRole(root, "RoleName=r PermissionsBoundary="+arn).OK("<PermissionsBoundaryArn>" + arn)
	newRole(s.Other, "RoleName=r PermissionsBoundary="+arn).Fails("NoSuchEntity")
	do(root, "DeletePolicy"+p).Fails("DeleteConflict")
	do(root, "AttachGroupPolicy GroupName=g"+p).OK()
	do(root, "AttachGroupPolicy GroupName=g"+p).OK()
	do(root, "AttachUserPolicy UserName=u"+p).OK()
	do(root, "DetachRolePolicy RoleName=r"+p).Fails("NoSuchEntity")
	do(root, "GetPolicy"+p).OK("<AttachmentCount>2<", "<PermissionsBoundaryUsageCount>1<")
	const names = "(?:User|Group|Role)Name"
	wantList(t, root, "ListEntitiesForPolicy"+p, names, "g", "r", "u")
	wantList(t, root, "ListEntitiesForPolicy EntityFilter=User"+p, names, "u")
	wantList(t, root, "ListEntitiesForPolicy PolicyUsageFilter=PermissionsBoundary"+p, names, "r")
	wantList(t, root, "ListAttachedGroupPolicies GroupName=g", "PolicyName", "own")
	wantList(t, root, "ListAttachedGroupPolicies GroupName=g PathPrefix=/a/", "PolicyName")

	do(root, "PutUserPermissionsBoundary UserName=u PermissionsBoundary="+ec2ReadOnly).OK()
	user.Query("ec2:DescribeVpcs").OK()
	do(user, "DeleteUserPermissionsBoundary UserName=u").Fails("AccessDenied", "permissions boundary")
	wantList(t, root, "ListPolicies Scope=Local", "PolicyName", "own")
	wantList(t, root, "ListPolicies OnlyAttached=true", "PolicyName", "own", "AmazonEC2ReadOnlyAccess")
	wantList(t, root, "ListPolicies PolicyUsageFilter=PermissionsPolicy", "PolicyName", "own")
	wantList(t, s.Other, "ListPolicies OnlyAttached=true", "PolicyName")

	do(root, "AddUserToGroup GroupName=g UserName=u").OK()
	do(root, "CreateInstanceProfile InstanceProfileName=profile").OK()
	do(root, "AddRoleToInstanceProfile InstanceProfileName=profile RoleName=r").OK()
	const details = "GetAccountAuthorizationDetails"
	do(root, details).OK("<GroupList><member>g<", "<InstanceProfileName>profile<", "<PolicyName>policy1<",
		"<Document>%7B")
	wantList(t, root, details, "(?:GroupName|UserName|DefaultVersionId)", "g", "v1",
		do(root, "GetPolicy PolicyArn="+ec2ReadOnly).Field("DefaultVersionId"), "u")
	wantList(t, root, details+" Filter.member.1=LocalManagedPolicy", "Arn", arn)
	do(root, details+" Filter.member.1=Other").Fails("ValidationError")

	do(root, "DeleteUserPermissionsBoundary UserName=u").OK()
	do(user, "ListUsers").OK()
	for i, arn := range allPages(root, "ListPolicies Scope=AWS PathPrefix=/service-role/", "Arn")[:10] {
		do(root, "AttachGroupPolicy GroupName=g PolicyArn="+arn).Fails(map[bool]string{true: "LimitExceeded"}[i == 9])
	}
}

func TestAWSManagedPolicies(t *testing.T) {
	t.Parallel()
	for _, p := range iam.AWSPolicies() {
		found, _ := iam.FindAWSPolicy(p.ARN())
		parse := policydoc.Identity
		if p.Name == "AWSSupportServiceRolePolicy" { // longer than any request may be
			parse = policy.Parse
		}
		if _, err := parse(found.Document()); err != nil {
			t.Errorf("%s: %v", p.ARN(), err)
		}
	}
	root := servicetest.New(t).Root
	const denyAll = " PolicyArn=arn:aws:iam::aws:policy/AWSDenyAll"
	version := do(root, "GetPolicy"+denyAll).OK("<CreateDate>2019-05-01T22:36:14").Field("DefaultVersionId")
	do(root, "GetPolicyVersion VersionId="+version+denyAll).OK("%22DenyAll%22")
	do(root, "GetPolicy PolicyArn=arn:aws:iam::aws:policy/service-role/AWSDenyAll").Fails("NoSuchEntity")
	if got := allPages(root, "ListPolicies", "Arn"); len(got) != len(iam.AWSPolicies()) || len(got) < 1500 {
		t.Errorf("listed %d of %d policies", len(got), len(iam.AWSPolicies()))
	}
	const p = " PolicyArn=" + ec2ReadOnly
	do(root, "DeletePolicy"+p).Fails("AccessDenied")
	do(root, "TagPolicy"+p+tagged(1, "a", "b")).Fails("AccessDenied")
	do(root, "CreatePolicyVersion"+p, "PolicyDocument", allowEverything).Fails("AccessDenied")
}

func TestStatementIDs(t *testing.T) {
	t.Parallel()
	root := servicetest.New(t).Root
	const statement = `"Effect": "Allow", "Action": "*", "Resource": "*", "Sid": `
	for document, code := range map[string]string{
		servicetest.Policy(statement+`""`, statement+`""`, statement+`"Read1"`): "",
		servicetest.Policy(statement + `"read-logs"`):                           "MalformedPolicyDocument",
		servicetest.Policy(statement+`"a"`, statement+`"a"`):                    "MalformedPolicyDocument",
	} {
		do(root, "CreatePolicy PolicyName=p", "PolicyDocument", document).Fails(code)
	}
	// A stored policy keeps working, and the rules do not apply to other services' policies.
	do(root.AddUser("u", servicetest.Policy(statement+`"read-logs"`)), "ListUsers").OK()
	ofKey := statement + `"Use the key", "Principal": {"AWS": "` + root.Account + `"}`
	root.JSON("kms:CreateKey", fmt.Sprintf(`{"Policy": %q}`, servicetest.Policy(ofKey, ofKey))).OK()
}
