package integration

import (
	"encoding/base32"
	"net/http"
	"strings"
	"testing"
	"time"

	"eucad/api/console/consoletest"
	"eucad/api/service/servicetest"
	"eucad/store/cloud"
	"eucad/store/module/iam"
)

const userPassword = "Correct horse 1!"

// addDevice completes the form that adds an MFA device.
func addDevice(t *testing.T, p *consoletest.Page) *consoletest.Page {
	t.Helper()
	p = p.Click("Add MFA device").Press("Continue")
	seed, err := base32.StdEncoding.DecodeString(p.Text("pre"))
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	code := iam.MFACode(seed, now)
	return p.Fill("First code", "1").Fill("Second code", "2").Press("Add").Refused("First code", "six digits").
		Fill("First code", iam.MFACode(seed, now.Add(-30*time.Second))).Fill("Second code", code[:3]+" "+code[3:]).
		Press("Add").Has("Added the MFA device")
}

func TestUsers(t *testing.T) {
	// Not parallel: under the race detector, other tests would time out waiting for its password hashes.
	s := consoletest.New(t)
	b := s.Login(s.Root)
	p := b.Get("/users").Has("No users yet").Click("Create user").
		Fill("Name", consoletest.Hostile).Press("Create").Refused("Name", "cannot contain").
		Fill("Name", "create").Fill("Console password", "short").Press("Create").Refused("Console password", "Password")
	s.Root.Query("iam:GetUser", "UserName", "create").Fails(cloud.NoSuchEntity)
	p = p.Fill("Console password", userPassword).Press("Create").
		Has("Created the user create.", "/login", "Account: "+s.Root.Account, "ReadOnlyAccess").Lacks(userPassword)

	secret := p.Click("Create access key").Press("Create").Has("cannot be shown again").Text("pre")
	words := strings.Fields(secret)
	user := &servicetest.Client{Site: s.Site, Account: s.Root.Account, KeyID: words[3], Secret: words[6]}
	user.Query("ec2:DescribeVpcs").OK()
	user.Query("ec2:CreateKeyPair", "KeyName", "k").Fails(cloud.Unauthorized)
	p = b.Get("/users/create").Lacks(user.Secret).Click("Deactivate").Press("Deactivate").Has("Inactive").
		Press("Activate").Lacks("Inactive")

	p.Click("Add MFA device").Press("Continue") // abandoned
	p = addDevice(t, p)
	p.Click("Add MFA device").Press("Continue").Refused("Device name", "already exists")
	document := servicetest.Policy(`"Effect": "Deny", "Action": "s3:*", "Resource": "arn:aws:s3:::logs/a+b <hostile>"`)
	p = p.Click("Add inline policy").Fill("Name", "own").Fill("Document", "{").Press("Add").Refused("Document", "").
		Fill("Document", document).Press("Add")
	p.Click("own").Has("a+b <hostile>").Press("Save").Has("Saved the inline policy own.")
	p.Click("Add inline policy").Fill("Name", "own").Press("Add").Refused("Name", "already exists")
	p.Click("Attach policy").Fill("Policy", "AmazonS3ReadOnlyAccess").Press("Attach").Has("Attached the policy").
		Click("Detach").Press("Detach").Has("Detached the policy")
	s.Root.Query("iam:CreateGroup", "GroupName", "team").OK()
	s.Root.Query("iam:TagUser", "UserName", "create", "Tags.member.1.Key", "k", "Tags.member.1.Value", "v").OK()
	p.Click("Add to group").Press("Add").Has("Added create to the group team.", "k = v",
		"aws iam untag-user --user-name=create")

	// A denial of a late step leaves the user whole.
	limited := s.Root.AddUser("limited", servicetest.Policy(`"Effect": "Allow", "Action": "iam:*", "Resource": "*"`,
		`"Effect": "Deny", "Action": "iam:RemoveUserFromGroup", "Resource": "arn:aws:iam::*:group/team"`))
	other := s.Login(limited)
	other.Get("/users/create/delete").Has("You cannot delete", "iam:RemoveUserFromGroup")
	other.Post("/users/create/delete", nil).Is(http.StatusForbidden)
	other.Post("/users/limited/delete", nil).Has("You are logged in as this user")
	s.Root.Query("iam:GetLoginProfile", "UserName", "create").OK()
	s.Login(s.Other).Get("/users/create").Is(http.StatusNotFound)

	b.Get("/users/create/delete").Has("console password", user.KeyID, "MFA device create", "group team", "policy own").
		Press("Delete").Has("Deleted the user create.")
	s.Root.Query("iam:GetUser", "UserName", "create").Fails(cloud.NoSuchEntity)
	s.Root.Query("iam:ListVirtualMFADevices").OK("<VirtualMFADevices/>")

	b.Get("/users/~create").Fill("Name", "..").Check("None", true).Press("Create").Has("user/..", "No policies")
}

func TestOwnCredentials(t *testing.T) {
	// Not parallel: under the race detector, other tests would time out waiting for its password hashes.
	s := consoletest.New(t)
	b := s.Login(s.Root.AddUser("me", servicetest.Policy(`"Effect": "Allow", `+
		`"Action": ["iam:*AccessKey*", "iam:*MFADevice*", "iam:ChangePassword"], `+
		`"Resource": ["arn:aws:iam::*:user/${aws:username}", "arn:aws:iam::*:mfa/${aws:username}"]`)))
	admin := s.Login(s.Root)
	admin.Get("/users/me").Click("Set password").Fill("New password", userPassword).Press("Set password").
		Has("User name: me")

	p := b.Get("/users").Click("Your own credentials").Is(http.StatusOK).Has("Not allowed", "iam:GetUser").
		Disabled("Attach policy", "Add to group", "Delete")
	p.Click("Create access key").Press("Create").Has("aws_secret_access_key")
	addDevice(t, p).Click("Remove device").Press("Remove").Has("Removed the MFA device me.")
	p.Click("Change password").Fill("Current password", userPassword).Fill("New password", userPassword+"2").
		Fill("New password again", userPassword+"2").
		Press("Change password").Has("Changed your password.")

	admin.Get("/users/me").Click("Remove password").Press("Remove").Has("No password")
}

// TestReadOnly follows every link of the account's pages as a user with ReadOnlyAccess.
func TestReadOnly(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	admin, b := s.Login(s.Root), s.Login(s.ReadOnlyUser())
	admin.Get("/groups/~create").Fill("Name", "g").Press("Create").Click("Add user").Press("Add").Has("Added reader")
	admin.Get("/roles/~create").Fill("Name", "r").Press("Create").Has("Created the role")
	admin.Get("/policies/create").Fill("Name", "p").Fill("Description", consoletest.Hostile).Press("Create").
		Has(consoletest.Hostile)
	queue, seen := []string{"/users", "/groups", "/roles", "/policies?type=Own"}, map[string]bool{}
	for ; len(queue) > 0; queue = queue[1:] {
		p := b.Get(queue[0]).Is(http.StatusOK).Lacks("is not authorized")
		for _, link := range p.Links() {
			section, _, below := strings.Cut(strings.TrimPrefix(link, "/"), "/")
			if below && !seen[link] && strings.Contains(" users groups roles policies ", " "+section+" ") {
				seen[link], queue = true, append(queue, link)
			}
		}
	}
	b.Get("/users/reader").Disabled("Delete", "Attach policy", "Detach", "Set password", "Create access key")
	b.Post("/users/~create", map[string][]string{"UserName": {"x"}}).Has("Not allowed", "iam:CreateUser")
	b.Post("/roles/r/delete", nil).Is(http.StatusForbidden)
	s.Root.Query("iam:GetInstanceProfile", "InstanceProfileName", "r").OK("<RoleName>r<")
}
