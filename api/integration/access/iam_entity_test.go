package access

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"eucad/api/service/servicetest"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/module/iam"
	"eucad/store/storetest"
)

var (
	allowEverything = servicetest.Policy(`"Effect": "Allow", "Action": "*", "Resource": "*"`)
	ec2Trust        = iamTrusting(`{"Service": "ec2.amazonaws.com"}`)
)

const ec2ReadOnly = "arn:aws:iam::aws:policy/AmazonEC2ReadOnlyAccess"

func iamTrusting(principal string) string {
	return servicetest.Policy(`"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": ` + principal)
}

// do calls IAM with a line such as "GetUser UserName=ann", and further pairs of name and value.
func do(c *servicetest.Client, line string, more ...string) *servicetest.Response {
	words := strings.Fields(line)
	for _, word := range words[1:] {
		name, value, _ := strings.Cut(word, "=")
		more = append(more, name, value)
	}
	return c.Query("iam:"+words[0], more...)
}

func newRole(c *servicetest.Client, parameters string) *servicetest.Response {
	return do(c, "CreateRole "+parameters, "AssumeRolePolicyDocument", ec2Trust)
}

// allPages returns the elements of that name on all pages of a list.
func allPages(c *servicetest.Client, line, element string) (all []string) {
	for marker := ""; ; {
		r := do(c, line, "Marker", marker).OK()
		for _, m := range regexp.MustCompile(`<`+element+`>([^<]*)<`).FindAllStringSubmatch(r.Body, -1) {
			all = append(all, m[1])
		}
		if marker = r.Field("Marker"); r.Field("IsTruncated") != "true" {
			return all
		}
	}
}

func wantList(t *testing.T, c *servicetest.Client, line, element string, want ...string) {
	t.Helper()
	if got := allPages(c, line+" MaxItems=1", element); !slices.Equal(got, want) {
		t.Errorf("%s: %s = %q, want %q", line, element, got, want)
	}
}

func decoded(t *testing.T, r *servicetest.Response, element string) string {
	t.Helper()
	text, err := url.PathUnescape(r.OK().Field(element))
	if err != nil || strings.Contains(r.Field(element), "{") {
		t.Fatalf("%s is not percent-encoded in %s", element, r.Body)
	}
	return text
}

func TestUsersAndGroups(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t)
	root, prefix := s.Root, "arn:aws:iam::"+s.Root.Account
	do(root, "GetUser").OK("<Arn>" + prefix + ":root<")
	id := do(root, "CreateUser UserName=Ann Path=/dev/").OK(prefix+":user/dev/Ann<", "<UserId>AIDA").Field("UserId")
	do(root, "CreateUser UserName=ANN").Fails("EntityAlreadyExists")
	do(root, "GetUser UserName=ann").OK("<UserName>Ann<")
	do(s.Other, "GetUser UserName=Ann").Fails("NoSuchEntity")
	for _, bad := range []string{"UserName=a/b", "UserName=", "UserName=" + strings.Repeat("a", 65),
		"UserName=a Path=dev/", "UserName=a Path=/dev", "UserName=a PermissionsBoundary="} {
		do(root, "CreateUser "+bad).Fails("ValidationError")
	}

	bob := root.AddUser("bob")
	do(root, "CreateUser UserName=Cy Path=/dev/ops/").OK()
	wantList(t, root, "ListUsers", "UserName", "Ann", "bob", "Cy")
	wantList(t, root, "ListUsers PathPrefix=/dev", "UserName", "Ann", "Cy")
	wantList(t, s.Other, "ListUsers", "UserName")
	do(root, "UpdateUser UserName=ann NewUserName=BOB").Fails("EntityAlreadyExists")
	do(root, "UpdateUser UserName=ann NewUserName=Zoe NewPath=/").OK()
	do(root, "GetUser UserName=zoe").OK(id, prefix+":user/Zoe<")

	do(root, "CreateGroup GroupName=staff").OK("<GroupId>AGPA")
	do(root, "PutGroupPolicy GroupName=staff PolicyName=all", "PolicyDocument", allowEverything).OK()
	do(bob, "GetUser").Fails("AccessDenied")
	for _, name := range []string{"bob", "bob", "zoe"} {
		do(root, "AddUserToGroup GroupName=staff UserName="+name).OK()
	}
	do(root, "UpdateGroup GroupName=staff NewGroupName=team").OK()
	do(bob, "GetUser").OK("<UserName>bob<")
	wantList(t, root, "GetGroup GroupName=team", "UserName", "bob", "Zoe")
	wantList(t, root, "ListGroupsForUser UserName=bob", "GroupName", "team")
	wantList(t, root, "ListGroupsForUser UserName=cy", "GroupName")

	do(root, "DeleteUser UserName=zoe").Fails("DeleteConflict", "group")
	do(root, "DeleteGroup GroupName=team").Fails("DeleteConflict", "users")
	do(root, "RemoveUserFromGroup GroupName=team UserName=bob").OK()
	do(root, "RemoveUserFromGroup GroupName=team UserName=zoe").OK()
	do(bob, "GetUser").Fails("AccessDenied")
	do(root, "DeleteUser UserName=bob").Fails("DeleteConflict", "access keys")
	do(root, "DeleteGroup GroupName=team").Fails("DeleteConflict", "policies")
	do(root, "DeleteGroupPolicy GroupName=team PolicyName=ALL").OK()
	do(root, "DeleteGroup GroupName=team").OK()
	do(root, "DeleteUser UserName=zoe").OK()
	do(root, "GetUser UserName=zoe").Fails("NoSuchEntity")

	for i := range 11 {
		do(root, fmt.Sprint("CreateGroup GroupName=g", i)).OK()
		want := map[bool]string{true: "LimitExceeded"}[i == 10]
		do(root, fmt.Sprint("AddUserToGroup UserName=cy GroupName=g", i)).Fails(want)
	}
}

func TestRolesAndInstanceProfiles(t *testing.T) {
	t.Parallel()
	root := servicetest.New(t).Root
	newRole(root, "RoleName=web Description=first").OK("<RoleId>AROA")
	newRole(root, "RoleName=a MaxSessionDuration=3599").Fails("ValidationError")
	newRole(root, "RoleName=a Path=/aws-service-role/x/").Fails("InvalidInput")
	do(root, "UpdateRole RoleName=web MaxSessionDuration=43200").OK()
	r := do(root, "GetRole RoleName=web").OK("<Description>first<", "<MaxSessionDuration>43200<")
	if got := decoded(t, r, "AssumeRolePolicyDocument"); got != ec2Trust {
		t.Errorf("trust policy = %s, want %s", got, ec2Trust)
	}
	if got := do(root, "UpdateRoleDescription RoleName=web Description=").OK().Field("Description"); got != "" {
		t.Errorf("description = %q after it was cleared", got)
	}

	do(root, "CreateInstanceProfile InstanceProfileName=p").OK("<InstanceProfileId>AIPA", "<Roles/>")
	do(root, "AddRoleToInstanceProfile InstanceProfileName=p RoleName=none").Fails("NoSuchEntity")
	do(root, "AddRoleToInstanceProfile InstanceProfileName=p RoleName=web").OK()
	do(root, "AddRoleToInstanceProfile InstanceProfileName=p RoleName=web").Fails("LimitExceeded")
	do(root, "GetInstanceProfile InstanceProfileName=p").OK("<RoleName>web<")
	wantList(t, root, "ListInstanceProfilesForRole RoleName=web", "InstanceProfileName", "p")
	wantList(t, root, "ListInstanceProfiles", "RoleName", "web")
	do(root, "DeleteRole RoleName=web").Fails("DeleteConflict")
	do(root, "DeleteInstanceProfile InstanceProfileName=p").Fails("DeleteConflict")
	do(root, "RemoveRoleFromInstanceProfile InstanceProfileName=p RoleName=web").OK()
	do(root, "RemoveRoleFromInstanceProfile InstanceProfileName=p RoleName=web").Fails("NoSuchEntity")
	do(root, "DeleteInstanceProfile InstanceProfileName=p").OK()
	do(root, "DeleteRole RoleName=web").OK()
	wantList(t, root, "ListRoles", "RoleName")
}

func TestTrustPolicyFollowsItsPrincipal(t *testing.T) {
	t.Parallel()
	root := servicetest.New(t).Root
	arn := "arn:aws:iam::" + root.Account + ":user/ann"
	trust := iamTrusting(`{"AWS": "` + arn + `"}`)
	wantPrincipal := func(want string) {
		t.Helper()
		got := decoded(t, do(root, "GetRole RoleName=r"), "AssumeRolePolicyDocument")
		if !strings.Contains(got, want+`"`) {
			t.Errorf("trust policy = %s, want the principal %s", got, want)
		}
	}
	do(root, "CreateRole RoleName=r", "AssumeRolePolicyDocument", trust).
		Fails("MalformedPolicyDocument", "Invalid principal in policy", "statement 1, line 1")
	id := do(root, "CreateUser UserName=ann").OK().Field("UserId")
	do(root, "CreateRole RoleName=r", "AssumeRolePolicyDocument", trust).OK()
	do(root, "UpdateUser UserName=ann NewUserName=anna").OK()
	wantPrincipal(arn + "a")
	do(root, "DeleteUser UserName=anna").OK()
	ann := root.AddUser("ann")
	wantPrincipal(id)
	assume := []string{"RoleArn", "arn:aws:iam::" + root.Account + ":role/r", "RoleSessionName", "test"}
	ann.Query("sts:AssumeRole", assume...).Fails("AccessDenied")
	do(root, "UpdateAssumeRolePolicy RoleName=r", "PolicyDocument", trust).OK()
	wantPrincipal(arn)
	ann.Query("sts:AssumeRole", assume...).OK()

	long := iamTrusting(`{"Service": "` + strings.Repeat("a", 8192) + `.amazonaws.com"}`)
	do(root, "UpdateAssumeRolePolicy RoleName=r", "PolicyDocument", long).Fails("LimitExceeded", "trust-policy-size")
}

func TestServiceLinkedRoles(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t)
	root := s.Root
	const create, role = "CreateServiceLinkedRole AWSServiceName=", " RoleName=AWSServiceRoleForEC2Spot"
	do(root, create+"spot").Fails("InvalidInput")
	do(root, create+"spot.amazonaws.com CustomSuffix=x").Fails("InvalidInput")
	do(root, create+"autoscaling.amazonaws.com CustomSuffix=x").OK("<RoleName>AWSServiceRoleForAutoScaling_x<")
	do(root, create+"cassandra.application-autoscaling.amazonaws.com CustomSuffix=longsuffix").Fails("InvalidInput")
	table, err := os.ReadFile("../../iam/linked_roles.txt")
	s.Must(err)
	for _, line := range slices.Collect(strings.Lines(string(table)))[1:] {
		service := strings.Fields(line)[0]
		do(root, create+service+".amazonaws.com").OK(":role/aws-service-role/" + service + ".amazonaws.com/")
	}
	if problems, err := storetest.Check(t, s.StoreFile()); len(problems) > 0 || err != nil {
		t.Errorf("a role's policy is not built in: %v, %v", problems, err)
	}
	do(root, create+"spot.amazonaws.com").Fails("InvalidInput", "has been taken")
	do(root, "UpdateRole Description=new"+role).OK()
	do(root, "UpdateRole MaxSessionDuration=7200"+role).Fails("UnmodifiableEntity")
	do(root, "AttachRolePolicy PolicyArn="+ec2ReadOnly+role).Fails("UnmodifiableEntity")
	do(root, "UpdateAssumeRolePolicy"+role, "PolicyDocument", ec2Trust).Fails("UnmodifiableEntity")
	do(root, "DeleteRole"+role).Fails("UnmodifiableEntity")

	newRole(root, "RoleName=plain").OK()
	linkedPolicy := do(root, "ListAttachedRolePolicies"+role).OK().Field("PolicyArn")
	do(root, "AttachRolePolicy RoleName=plain PolicyArn="+linkedPolicy).Fails("PolicyNotAttachable")
	do(root, "DeleteServiceLinkedRole RoleName=plain").Fails("NoSuchEntity")
	task := do(root, "DeleteServiceLinkedRole"+role).OK().Field("DeletionTaskId")
	do(root, "GetServiceLinkedRoleDeletionStatus DeletionTaskId="+task).OK("<Status>SUCCEEDED<")
	do(root, "GetServiceLinkedRoleDeletionStatus DeletionTaskId=task/x").Fails("NoSuchEntity")
	do(root, "GetRole"+role).Fails("NoSuchEntity")
}

func tagged(n int, key, value string) string {
	return fmt.Sprintf(" Tags.member.%d.Key=%s Tags.member.%[1]d.Value=%[3]s", n, key, value)
}

func TestTagsOfEachType(t *testing.T) {
	t.Parallel()
	root := servicetest.New(t).Root
	first := tagged(1, "team", "a") + tagged(2, "empty", "")
	do(root, "CreateUser UserName=x"+first).OK("<Key>team<")
	newRole(root, "RoleName=x"+first).OK("<Key>team<")
	do(root, "CreateInstanceProfile InstanceProfileName=x"+first).OK("<Key>team<")
	arn := do(root, "CreatePolicy PolicyName=x"+first, "PolicyDocument", allowEverything).OK("<Key>team<").Field("Arn")
	var fifty strings.Builder
	for i := range 50 {
		fifty.WriteString(tagged(i+1, fmt.Sprint("k", i), "v"))
	}
	for _, tt := range []struct {
		noun, name string
		want       []string
	}{
		{"User", " UserName=x", []string{"Team"}},
		{"Role", " RoleName=x", []string{"Team"}},
		{"InstanceProfile", " InstanceProfileName=x", []string{"Team", "team"}},
		{"Policy", " PolicyArn=" + arn, []string{"Team", "team"}},
	} {
		tag := "Tag" + tt.noun + tt.name
		do(root, tag+tagged(1, "Team", "b")).OK()
		do(root, tag+tagged(1, "AWS:x", "b")).Fails("InvalidInput")
		do(root, tag+tagged(1, "a", "b")+tagged(2, "a", "c")).Fails("InvalidInput")
		do(root, tag+tagged(1, "a", "b*")).Fails("ValidationError")
		do(root, tag+fifty.String()).Fails("LimitExceeded")
		do(root, "Untag"+tt.noun+tt.name+" TagKeys.member.1=empty").OK()
		wantList(t, root, "List"+tt.noun+"Tags"+tt.name, "Key", tt.want...)
		do(root, "Get"+tt.noun+tt.name).OK("<Key>Team</Key><Value>b<")
	}
}

func TestEntityQuota(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t)
	s.Must(s.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
		a, _, err := store.Accounts.Find(ctx, tx, s.Root.Account)
		if err != nil {
			return err
		}
		a.Limits.Set = map[string]int64{"iam-groups": 1, "iam-policies": 0}
		return store.Accounts.Put(ctx, tx, a)
	}))
	do(s.Root, "CreateGroup GroupName=a").OK()
	do(s.Root, "CreateGroup GroupName=b").Fails("LimitExceeded", "iam-groups")
	do(s.Root, "CreatePolicy PolicyName=a", "PolicyDocument", allowEverything).Fails("LimitExceeded", "iam-policies")
	do(s.Root, "GetAccountSummary").OK("<key>Groups</key><value>1<", "<key>GroupsQuota</key><value>1<",
		"<key>Users</key><value>0<", "<key>UsersQuota</key><value>2147483647<")
}

func TestDeletedEntityIsAuditedByARN(t *testing.T) {
	t.Parallel()
	var dir string
	s := servicetest.New(t, func(o *sim.Options) { dir = o.Config.Dir })
	do(s.Root, "CreateUser UserName=Ann Path=/dev/").OK()
	do(s.Root, "DeleteUser UserName=ann").OK()
	s.Must(s.Stop())
	trail, err := os.ReadFile(filepath.Join(dir, "audit", "changes-000001.jsonl"))
	s.Must(err)
	if _, event, _ := strings.Cut(string(trail), `"DeleteUser"`); !strings.Contains(event, ":user/dev/Ann") {
		t.Errorf("the audit trail is %s", trail)
	}
}

func TestCheckFindsBrokenReferences(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t)
	foreign := do(s.Other, "CreateGroup GroupName=g").OK().Field("GroupId")
	s.Must(s.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
		p := iam.Policy{ID: "ANPA1", AccountID: s.Root.Account, Default: 2}
		if err := iam.Policies.Add(ctx, tx, p); err != nil {
			return err
		}
		return iam.Entities.Add(ctx, tx, iam.Entity{ID: "AIDA1", AccountID: s.Root.Account, Type: iam.User, Name: "u",
			Path: "/", Groups: []string{foreign}, Attached: []string{ec2ReadOnly}, Boundary: ec2ReadOnly + "2"})
	}))
	problems, err := storetest.Check(t, s.StoreFile())
	s.Must(err)
	for _, want := range []string{"missing group " + foreign, "missing policy " + ec2ReadOnly + "2", "version v2"} {
		if len(problems) != 3 || !strings.Contains(fmt.Sprint(problems), want) {
			t.Errorf("problems = %v, want three with %q", problems, want)
		}
	}
}

// TestAbsentFields checks the members that AWS leaves out of its answers.
func TestAbsentFields(t *testing.T) {
	t.Parallel()
	root := servicetest.New(t).Root
	lacks := func(r *servicetest.Response, elements string) {
		t.Helper()
		if found := regexp.MustCompile("<(" + elements + ")").FindString(r.OK().Body); found != "" {
			t.Errorf("unexpected %s> in %s", found, r.Body)
		}
	}
	lacks(newRole(root, "RoleName=r"), "Tags|MaxSessionDuration|RoleLastUsed")
	lacks(do(root, "GetRole RoleName=r").OK("<MaxSessionDuration>3600<", "<RoleLastUsed"), "Tags")
	lacks(do(root, "CreateUser UserName=u"), "Tags")
	lacks(do(root, "GetUser UserName=u"), "Tags")
	lacks(do(root, "CreatePolicy PolicyName=p", "PolicyDocument", allowEverything), "Tags")
	do(root, "GetPolicy PolicyArn=arn:aws:iam::"+root.Account+":policy/p").OK("<Tags/>")
	do(root, "ListServiceSpecificCredentials UserName=u ServiceName=cassandra.amazonaws.com").OK()
	do(root, "ListServiceSpecificCredentials UserName=u ServiceName=ec2.amazonaws.com").Fails("NoSuchEntity")
}

func TestDetailsListNoProfileAsARole(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t)
	s.Root.Query("iam:CreateInstanceProfile", "InstanceProfileName", "p").OK()
	s.Root.Query("iam:GetAccountAuthorizationDetails").OK("<RoleDetailList/>")
}
