package integration

import (
	"testing"

	"eucad/api/console/consoletest"
	"eucad/api/service/servicetest"
	"eucad/store/cloud"
)

func TestGroups(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	b, member := s.Login(s.Root), s.Root.AddUser("member")
	p := b.Get("/groups").Has("No groups yet").Click("Create group").Fill("Name", "admins").Check("Administrator", true).
		Press("Create").Click("Add user").Press("Add").Has("Added member to the group admins.")
	member.Query("iam:ListUsers").OK()
	p.Click("Add user").Has("There is no other user")
	s.Login(member).Get("/groups/admins/delete").Has("You are a member")
	p.Click("Remove").Press("Remove").Has("No members yet").Click("Add user").Press("Add").
		Click("Add inline policy").Fill("Name", "extra").Press("Add").Click("Delete").Press("Delete").
		Has("Deleted the inline policy extra.").
		Click("Delete").Has("Remove member", "AdministratorAccess").Press("Delete").Has("Deleted the group admins.")
	member.Query("iam:ListUsers").Fails(cloud.AccessDenied)
}

func TestRoles(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	b := s.Login(s.Root)
	p := b.Get("/roles").Has("No roles yet").Click("Create role").Fill("Name", "web").Check("Read-only", true).
		Press("Create").Has("ec2.amazonaws.com", "instance-profile/web", "ReadOnlyAccess")
	p.Click("Delete").Has("Delete the instance profile web").Press("Delete").Has("Deleted the role web.")
	s.Root.Query("iam:GetInstanceProfile", "InstanceProfileName", "web").Fails(cloud.NoSuchEntity)

	s.Root.Query("iam:CreateInstanceProfile", "InstanceProfileName", "taken").OK()
	unaware := s.Root.AddUser("unaware", servicetest.Policy(`"Effect": "Allow", "Action": "iam:*", "Resource": "*"`,
		`"Effect": "Deny", "Action": "iam:GetInstanceProfile", "Resource": "*"`))
	s.Login(unaware).Get("/roles/~create").Fill("Name", "taken").Press("Create").
		Has("Only 1 of 3 steps succeeded.", "instance profile taken: failed", "instance profile: not done")

	p = b.Get("/roles/~create").Fill("Name", "guest").Check("Another account", true).Changed().
		Fill("Account ID", consoletest.Hostile).Press("Create").Refused("Account ID", "12 digits").
		Fill("Account ID", s.Other.Account).Press("Create").Has("Created the role guest.")
	assume := []string{"RoleArn", "arn:aws:iam::" + s.Root.Account + ":role/guest", "RoleSessionName", "test"}
	guest := s.Other.AddUser("guest", `{"Statement": {"Effect": "Allow", "Action": "sts:AssumeRole", "Resource": "*"}}`)
	guest.Query("sts:AssumeRole", assume...).OK()
	p.Click("Edit trust policy").Fill("Document", consoletest.Hostile).Press("Save").Refused("Document", "").
		Fill("Document", `{"Statement": {"Effect": "Deny", "Principal": {"AWS": "*"}, "Action": "sts:AssumeRole"}}`).
		Press("Save").Has("Saved the trust policy.")
	guest.Query("sts:AssumeRole", assume...).Fails(cloud.AccessDenied)

	b.Get("/roles/~create").Fill("Name", "own").Check("Custom trust policy", true).Changed().Press("Create").
		Has(s.Root.Account + ":root")
}
