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
	b := s.Login(s.Root)
	s.Login(s.Root.AddUser("ann", servicetest.Policy(
		`"Effect": "Allow", "Action": ["dlm:*", "iam:List*", "iam:CreateRole"], "Resource": "*"`))).
		Get("/lifecycle-policies/create").Fill("Description", "x").Press("Create").Has("iam:AttachRolePolicy")
	b.Get("/roles").Has("No roles yet")
	p := b.Get("/lifecycle-policies").Has("No lifecycle policies yet").Click("Create policy").
		Fill("Description", "nightly!").Press("Create").Refused("Description", "Use only letters").
		Fill("Description", "nightly").Fill("Start time (UTC)", "noon").Press("Create").Refused("Start time (UTC)",
		"such as").
		Fill("Start time (UTC)", "").Check("All volumes of tagged instances", true).
		Fill("Tag key", "backup").Fill("Snapshots to keep", "many").Press("Create").
		Refused("Snapshots to keep", "whole number").Fill("Snapshots to keep", "0").Press("Create").
		Refused("Snapshots to keep", "1 to 1000").Has("Create the default role").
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
