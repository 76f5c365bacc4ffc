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

func TestFurtherVolumesAndProtection(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	s.Equip()
	b := s.Login(s.Root)
	b.Get("/instances/launch").Fill("Name", "database").Fill("Further volumes", "2").Changed().
		Fill("Size of further volume 1 in GiB", "0").Press("Launch").Refused("Size of further volume 1 in GiB",
		"1 or more").
		Fill("Size of further volume 1 in GiB", "3").Fill("Further volume 2 on termination", "Kept").Changed().
		Has(`"DeviceName":"/dev/sdg"`).Press("Launch")
	id := s.Root.Query("ec2:DescribeInstances").OK().Field("instanceId")
	s.AwaitAnswer("<name>running<", "ec2:DescribeInstances")
	p := b.Get("/instances/"+id).Has("/dev/sdf 3 GiB gp3 Deleted", "/dev/sdg 8 GiB gp3 Kept")
	p.Click("Keep or delete").Check("Delete with the instance", true).Press("Save").Has("is deleted when")
	b.Get(p.URL).Has("/dev/sdg 8 GiB gp3 Deleted")

	p.Click("Change protection").Check("Protect from being stopped", true).Press("Save").
		Has("Termination protection No", "Stop protection Yes").Click("Stop").Has("until you turn the protection off").
		Click("Change protection").Check("Protect from being stopped", false).Press("Save").Has("Stop protection No")
}
