package integration

import (
	"net/http"
	"testing"

	"eucad/api/console/consoletest"
)

func TestRecycleBinUndoesAStackDeletion(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	s.Equip()
	stack := s.Root.Query("cloudformation:CreateStack", "StackName", "shop", "TemplateBody", `{"Resources": {"Data": {
		"Type": "AWS::EC2::Volume",
		"Properties": {"AvailabilityZone": "test-1a", "Size": 2, "Tags": [{"Key": "Name", "Value": "orders"}]}}}}`).
		OK().Field("StackId")
	s.AwaitAnswer("CREATE_COMPLETE", "cloudformation:DescribeStacks")
	volume := s.Root.Query("ec2:DescribeVolumes").OK().Field("volumeId")
	b := s.Login(s.Root)
	deleted := b.Get("/stacks").Click("shop")
	deleted.Click("Delete").Press("Delete")
	s.AwaitAnswer("DELETE_COMPLETE", "cloudformation:DescribeStacks", "StackName", stack)

	s.Login(s.Other).Get("/recycle-bin").Has("The Recycle Bin is empty")
	s.Login(s.ReadOnlyUser()).Get("/recycle-bin").Has("not authorized", "Retention rules")
	b.Get(deleted.URL).Click("Restore volumes").Has("orders", "2 GiB in test-1a", "shop").Press("Restore").
		Has("Restored "+volume, "available")
	b.Get("/recycle-bin").Has("The Recycle Bin is empty")
}

func TestRetentionRules(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	b := s.Login(s.Root)
	create := b.Get("/recycle-bin").Click("Retention rules").Has("No retention rules yet").Click("Create rule")
	p := create.Fill("Only with these tags", "team=blue").Fill("Days to keep", "8").Press("Create").
		Refused("Days to keep", "from 1 to 7").Fill("Days to keep", "5").Press("Create").Has("team=blue", "unlocked")
	p.Click("Add tag").Fill("Key", "owner").Fill("Value", "ops").Press("Save").Has("owner ops")
	b.Crawl("/recycle-bin")
	s.Login(s.ReadOnlyUser()).Get(p.URL).Disabled("Edit", "Lock", "Delete")
	s.Login(s.Other).Get(p.URL).Is(http.StatusNotFound)
	p.Click("Edit").Fill("Only with these tags", "").Press("Save").Click("Lock").Press("Lock").Has("Locked the rule").
		Press("Unlock").Has("pending unlock", "Locked until")
	b.Get(create.URL).Press("Create").Click("Delete").Press("Delete").Has("Deleted")
}

func TestRecycleBinNamesInstanceAndGroup(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	s.Root.Query("ec2:CreateLaunchTemplate", "LaunchTemplateName", "web", "LaunchTemplateData.ImageId", s.Equip(),
		"LaunchTemplateData.InstanceType", "t2.nano").OK()
	s.Root.Query("autoscaling:CreateAutoScalingGroup", "AutoScalingGroupName", "workers", "MinSize", "1", "MaxSize", "1",
		"AvailabilityZones.member.1", "test-1a", "LaunchTemplate.LaunchTemplateName", "web",
		"Tags.member.1.Key", "Name", "Tags.member.1.Value", "cruncher", "Tags.member.1.PropagateAtLaunch", "true").OK()
	s.AwaitAnswer("InService", "autoscaling:DescribeAutoScalingGroups")
	id := s.Root.Query("ec2:DescribeInstances").OK().Field("instanceId")
	s.Root.Query("autoscaling:UpdateAutoScalingGroup", "AutoScalingGroupName", "workers", "MinSize", "0",
		"DesiredCapacity", "0").OK()
	s.AwaitAnswer("vol-", "ec2:ListVolumesInRecycleBin")
	s.Root.Query("ec2:DeleteTags", "ResourceId.1", id, "Tag.1.Key", "Name").OK() // as the instance's purge would
	s.Login(s.Root).Get("/recycle-bin").Has("cruncher Instance "+id, "workers Auto Scaling group")
}
