package integration

import (
	"net/http"
	"testing"

	"eucad/api/console/consoletest"
	"eucad/api/service/servicetest"
)

func TestLifecyclePolicies(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	s.Root.Query("ec2:CreateTags", "ResourceId.1", s.RunningInstance(s.Equip()), "Tag.1.Key", "backup").OK()
	role := s.Root.Query("iam:CreateRole", "RoleName", "dlm", "AssumeRolePolicyDocument", servicetest.Policy(
		`"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": "dlm.amazonaws.com"}`)).OK().Field("Arn")
	s.Root.Query("iam:AttachRolePolicy", "RoleName", "dlm",
		"PolicyArn", "arn:aws:iam::aws:policy/service-role/AWSDataLifecycleManagerServiceRole").OK()
	b := s.Login(s.Root)
	p := b.Get("/lifecycle-policies").Has("No lifecycle policies yet").Click("Create policy").
		Fill("Description", "nightly").Fill("Role ARN", role).Check("All volumes of tagged instances", true).
		Fill("Tag key", "backup").Fill("Snapshots to keep", "many").Press("Create").Refused("Snapshots to keep", "").
		Fill("Snapshots to keep", "3").Press("Create").Has("Every 24 h", "The last 3")
	s.AwaitAnswer("snap-", "ec2:DescribeSnapshots", "Filter.1.Name", "tag:aws:dlm:frozen", "Filter.1.Value.1", "true")
	p.Click("Add tag").Fill("Key", "my team").Fill("Value", "blue").Press("Save").Has("my team blue", "snap-", "true")
	b.Crawl("/lifecycle-policies")
	b.Get(p.URL).Click("Delete tag").Press("Delete").Has("No tags")
	p.Click("Edit").Fill("Targets and schedules", "{").Press("Save").Refused("Targets and schedules", "JSON")
	p.Click("Edit").Check("Disabled", true).Press("Save").Has("disabled", "The last 3")
	s.Login(s.ReadOnlyUser()).Get(p.URL).Disabled("Edit", "Delete", "Add tag")
	s.Login(s.Other).Get(p.URL).Is(http.StatusNotFound)
	p.Click("Delete").Press("Delete").Has("No lifecycle policies yet")
}
