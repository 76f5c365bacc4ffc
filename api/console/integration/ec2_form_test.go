package integration

import (
	"net/url"
	"testing"

	"eucad/api/console/consoletest"
)

func TestEC2FormsLoseNothing(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	s.Equip()
	large, _, err := s.AddImage(t.Context(), s.Root.Account, "large", 10)
	s.Must(err)
	b := s.Login(s.Root)

	template := b.Get("/launch-templates/create").Fill("Name", "web").Fill("Image", large.ID).
		Fill("Root volume size in GiB", "3").Press("Create").Refused("Root volume size in GiB", "at least 10 GiB").
		Fill("Root volume size in GiB", "12").Press("Create").Has("Created the launch template")
	slow := template.Click("Edit").Fill("Name of the instances", "from-the-first")
	s.Login(s.Root).Get(template.URL).Click("Edit").Fill("User data", "from-the-second").Press("Save version")
	slow.Press("Save version").Has("Saved version 3", "from-the-first", "from-the-second")

	launch := url.Values{"ImageId": {large.ID}, "InstanceType": {"t2.nano"}, "Count": {"1"}, "KeyName": {"…"},
		"NewKeyName": {"mine"}, "client-token": {"once"}}
	b.Post("/instances/launch", launch).Has("Download your private key")
	id := s.Root.Query("ec2:DescribeInstances").OK().Field("instanceId")
	b.Post("/instances/launch", launch).Has("already happened", "cannot be shown again", id)
	launch.Set("client-token", "another")
	b.Post("/instances/launch", launch).Has("already exists").Lacks("already happened")
	b.Get("/key-pairs/create").Fill("Name", "mine").Press("Create").Refused("Name", "cannot be shown again")
}
