package integration

import (
	"encoding/base64"
	"regexp"
	"strings"
	"testing"

	"eucad/api/console/consoletest"
)

func TestLaunchTemplates(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	b := s.Login(s.Root)
	b.Get("/launch-templates").Has("No launch templates yet").Click("Create launch template").Has("No images yet")
	s.Equip()
	p := b.Get("/launch-templates/create").Fill("Name", "no good").Fill("User data", consoletest.Hostile).
		Fill("Public IP address", "No").Fill("Root volume size in GiB", "3").Press("Create").Refused("Name", "3 and 128").
		Fill("Name", "web").Press("Create").Has("Version 1", consoletest.Hostile, `"VolumeSize": 3`)
	home := p.URL
	p = p.Click("Edit").Fill("User data", "second").Fill("Description of this version", consoletest.Hostile).
		Press("Save version").Has("Saved version 2", "Text Copy second", `"AssociatePublicIpAddress": false`)
	subnet := s.Root.Query("ec2:DescribeSubnets", "Filter.1.Name", "availability-zone", "Filter.1.Value.1", "test-1a").
		Field("subnetId")
	p.Click("Launch instance").Fill("Subnet", subnet).Press("Launch").Has("Launched i-", "Version 2", subnet, "second")
	p.Click("Create Auto Scaling group").Fill("Name", "fleet").Press("Create").Has("web Version 2")
	b.Crawl("/launch-templates")
	b.Get("/search?q=web").Has("Launch template").Click("web").Click("Add tag").Fill("Key", "team").Fill("Value", "blue").
		Press("Save").Has("team blue", "fleet 2")
	s.Login(s.ReadOnlyUser()).Get(home).Disabled("Edit", "Make default", "Delete version", "Delete")

	b.Get(home).Click("Make default").Press("Make default").Has("Version 1 is the default").
		Click("Delete version").Has("could not launch", "fleet").Press("Delete").Has("Deleted version 2").Lacks("second")
	b.Get(home + "/delete-version?version=1").Press("Delete").Has("default version of a launch template cannot be deleted")
	b.Get("/auto-scaling-groups/detail?name=fleet").Has("version 2 of it, has been deleted")
	b.Get(home).Click("Delete").Has("fleet").Press("Delete").Has("No launch templates yet")
	b.Get("/auto-scaling-groups").Has("Its launch template has been deleted")
}

func TestEditOfLaunchTemplateKeepsTheRest(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	image := s.Equip()
	s.Root.Query("ec2:CreateKeyPair", "KeyName", "mine", "KeyType", "ed25519").OK()
	parameters := []string{"LaunchTemplateName", "rich"}
	for pair := range strings.FieldsSeq("ImageId=" + image + ` KeyName=mine UserData=H4sIAP8=
		IamInstanceProfile.Arn=arn:aws:iam::111122223333:instance-profile/gone MetadataOptions.HttpTokens=required
		BlockDeviceMapping.1.DeviceName=/dev/sdf BlockDeviceMapping.1.Ebs.VolumeSize=7
		BlockDeviceMapping.2.DeviceName=/dev/sdg BlockDeviceMapping.2.NoDevice=
		NetworkInterface.1.DeviceIndex=0 NetworkInterface.1.SecurityGroupId.1=sg-0123456789abcdef0
		NetworkInterface.1.Ipv6Addresses.1.Ipv6Address=2001:db8::1 InstanceRequirements.VCpuCount.Min=1
		InstanceRequirements.MemoryMiB.Min=512 InstanceRequirements.CpuManufacturer.1=amd
		InstanceRequirements.MemoryGiBPerVCpu.Max=0.5 InstanceMarketOptions.MarketType=spot
		InstanceMarketOptions.SpotOptions.ValidUntil=2040-01-02T03:04:05Z TagSpecification.1.ResourceType=instance
		TagSpecification.1.Tag.1.Key=team TagSpecification.1.Tag.1.Value=blue`) {
		name, value, _ := strings.Cut(pair, "=")
		parameters = append(parameters, "LaunchTemplateData."+name, value)
	}
	id := s.Root.Query("ec2:CreateLaunchTemplate", parameters...).OK().Field("launchTemplateId")
	data := func(version string) string {
		return regexp.MustCompile(`(?s)<launchTemplateData>.*</launchTemplateData>`).FindString(s.Root.Query(
			"ec2:DescribeLaunchTemplateVersions", "LaunchTemplateId", id, "LaunchTemplateVersion.1", version).OK().Body)
	}
	p := s.Login(s.Root).Get("/launch-templates/" + id).Has("Binary data").Click("Edit").Changed().Press("Save version")
	if got, want := data("2"), data("1"); got != want || want == "" {
		t.Errorf("an edit without changes has saved\n%s\nwant\n%s", got, want)
	}
	p.Click("Edit").Fill("Key pair", "None").Press("Save version")
	if got, want := data("3"), strings.Replace(data("1"), "<keyName>mine</keyName>", "", 1); got != want {
		t.Errorf("the removal of the key pair has saved\n%s\nwant\n%s", got, want)
	}
}

func TestLaunchSavesTemplate(t *testing.T) {
	t.Parallel()
	s := newSite(t).addImage(t)
	b := s.Login(s.Root)
	form := func() *consoletest.Page {
		return b.Get("/instances/launch").Fill("Key pair", "None").Fill("Name", "one").Fill("User data", "#!/bin/sh").
			Fill("Also save as the launch template", "saved")
	}
	form().Fill("Number of instances", "100000").Press("Launch").Is(422)
	b.Get("/launch-templates").Has("No launch templates yet")
	form().Fill("Serial console password", "a long secret").Press("Launch").Has("Saved the launch template saved")
	s.Root.Query("ec2:DescribeLaunchTemplateVersions", "LaunchTemplateName", "saved").
		OK("<value>one<", "<userData>"+base64.StdEncoding.EncodeToString([]byte("#!/bin/sh"))+"<", "sg-")
	form().Press("Launch").Refused("Also save as the launch template", "already in use")
}
