package access

import (
	"strings"
	"testing"

	"eucad/api/service/servicetest"
)

// allowing returns a statement for actions such as "GetUser TagUser", on a resource such as "user/*".
func allowing(actions, resource string, conditions ...string) string {
	s := `"Effect": "Allow", "Action": ["iam:` + strings.ReplaceAll(actions, " ", `", "iam:`) +
		`"], "Resource": "arn:aws:iam::*:` + resource + `"`
	if len(conditions) > 0 {
		s += `, "Condition": {` + strings.Join(conditions, ", ") + `}`
	}
	return s
}

func keyEquals(key, value string) string { return `"StringEquals": {"` + key + `": "` + value + `"}` }

func TestStoredARNIsAuthorized(t *testing.T) {
	t.Parallel()
	root := servicetest.New(t).Root
	do(root, "CreateUser UserName=Ann Path=/dev/").OK()
	do(root, "CreateUser UserName=Boss Path=/secret/").OK()
	user := root.AddUser("u", servicetest.Policy(allowing("GetUser UpdateUser", "user/dev/*")))
	do(user, "GetUser UserName=ANN").OK()
	present := do(user, "GetUser UserName=boss").Fails("AccessDenied").Field("Message")
	absent := do(user, "GetUser UserName=none").Fails("AccessDenied").Field("Message")
	if present != strings.ReplaceAll(absent, "none", "boss") {
		t.Errorf("denials differ:\n%s\n%s", present, absent)
	}
	do(user, "UpdateUser UserName=boss NewPath=/dev/").Fails("AccessDenied")
	do(user, "UpdateUser UserName=ann NewPath=/secret/").Fails("AccessDenied")
	do(user, "UpdateUser UserName=ann NewUserName=Anna").OK()
}

func TestTagConditions(t *testing.T) {
	t.Parallel()
	root := servicetest.New(t).Root
	mine := keyEquals("aws:RequestTag/team", "a")
	creator := root.AddUser("creator", servicetest.Policy(allowing("CreateUser", "user/*", mine)))
	do(creator, "CreateUser UserName=x"+tagged(1, "team", "a")).Fails("AccessDenied", "iam:TagUser")
	user := root.AddUser("u", servicetest.Policy(
		allowing("CreateUser TagUser", "user/new*", mine),
		allowing("GetUser", "user/*", keyEquals("iam:ResourceTag/team", "a")),
		allowing("DeleteUser", "user/*", keyEquals("aws:ResourceTag/team", "a")),
		allowing("UntagUser", "user/*", `"ForAllValues:StringEquals": {"aws:TagKeys": "note"}`)))
	do(user, "CreateUser UserName=new").Fails("AccessDenied")
	do(user, "CreateUser UserName=new"+tagged(1, "team", "b")).Fails("AccessDenied")
	do(user, "CreateUser UserName=new"+tagged(1, "team", "a")).OK()
	do(user, "GetUser UserName=new").OK()
	do(user, "GetUser UserName=creator").Fails("AccessDenied")
	do(user, "UntagUser UserName=new TagKeys.member.1=note").OK()
	do(user, "UntagUser UserName=new TagKeys.member.1=note TagKeys.member.2=team").Fails("AccessDenied")
	do(user, "DeleteUser UserName=creator").Fails("AccessDenied")
	do(user, "DeleteUser UserName=new").OK()
}

func TestDelegatedAdministration(t *testing.T) {
	t.Parallel()
	root := servicetest.New(t).Root
	const admin = "arn:aws:iam::aws:policy/AdministratorAccess"
	newRole(root, "RoleName=free").OK()
	do(root, "CreateInstanceProfile InstanceProfileName=p").OK()
	user := root.AddUser("u", servicetest.Policy(
		allowing("CreateRole PutRolePolicy PutRolePermissionsBoundary", "role/*",
			keyEquals("iam:PermissionsBoundary", ec2ReadOnly)),
		allowing("AttachRolePolicy", "role/*", keyEquals("iam:PolicyARN", ec2ReadOnly)),
		allowing("CreateServiceLinkedRole", "role/aws-service-role/*",
			keyEquals("iam:AWSServiceName", "spot.amazonaws.com")),
		allowing("AddRoleToInstanceProfile", "instance-profile/p"),
		allowing("PassRole", "role/bounded", keyEquals("iam:PassedToService", "ec2.amazonaws.com"))))
	newRole(user, "RoleName=bounded").Fails("AccessDenied")
	newRole(user, "RoleName=bounded PermissionsBoundary="+ec2ReadOnly).OK()
	do(user, "PutRolePolicy RoleName=bounded PolicyName=p", "PolicyDocument", allowEverything).OK()
	do(user, "PutRolePolicy RoleName=free PolicyName=p", "PolicyDocument", allowEverything).Fails("AccessDenied")
	do(user, "PutRolePermissionsBoundary RoleName=bounded PermissionsBoundary="+admin).Fails("AccessDenied")
	do(user, "AttachRolePolicy RoleName=free PolicyArn="+admin).Fails("AccessDenied")
	do(user, "AttachRolePolicy RoleName=free PolicyArn="+ec2ReadOnly).OK()
	do(user, "CreateServiceLinkedRole AWSServiceName=ecs.amazonaws.com").Fails("AccessDenied")
	do(user, "CreateServiceLinkedRole AWSServiceName=spot.amazonaws.com").OK()
	do(user, "AddRoleToInstanceProfile InstanceProfileName=p RoleName=free").Fails("AccessDenied", "iam:PassRole")
	do(user, "AddRoleToInstanceProfile InstanceProfileName=p RoleName=bounded").OK()
}
