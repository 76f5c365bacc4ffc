package integration

import (
	"context"
	"slices"
	"strings"
	"testing"

	"eucad/api/console/consoletest"
	"eucad/store"
	"eucad/store/module/ec2"
)

func TestUnresponsiveGuestIsShownEverywhere(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	id, b := s.RunningInstance(s.Equip()), s.Login(s.Root)
	b.Get("/instances").Lacks("impaired")
	s.Must(s.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
		i, err := ec2.Instances.Get(ctx, tx, s.Root.Account, id)
		if err != nil {
			return err
		}
		i.SetResponsive(false, tx.Now())
		return ec2.Instances.Put(ctx, tx, i)
	}))
	for _, path := range []string{"/instances", "/instances/" + id, "/instances/" + id + "/output"} {
		b.Get(path).Has("running, impaired")
	}
	b.Get("/").Has(id, "The guest does not respond.")
}

func TestImageKnowsItsSourceAndUsers(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	base, b := s.Equip(), s.Login(s.Root)
	s.Must(s.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
		m, err := ec2.Images.Get(ctx, tx, s.Root.Account, base)
		if err != nil {
			return err
		}
		m.SSHUser = "ec2-user"
		return ec2.Images.Put(ctx, tx, m)
	}))
	golden := s.Root.Query("ec2:CreateImage", "InstanceId", s.RunningInstance(base), "Name", "golden", "NoReboot",
		"true").
		OK().Field("imageId")
	s.AwaitAnswer("<imageState>available<", "ec2:DescribeImages", "ImageId.1", golden)
	deregister := "/images/" + golden + "/deregister"
	b.Get(deregister).Lacks("use the image", "may use")

	s.Root.Query("ec2:CreateKeyPair", "KeyName", "mine").OK()
	group := s.Root.Query("ec2:CreateSecurityGroup", "GroupName", "gone", "GroupDescription", "gone").
		OK().Field("groupId")
	template := s.Root.Query("ec2:CreateLaunchTemplate", "LaunchTemplateName", "pinned", "LaunchTemplateData.ImageId",
		golden,
		"LaunchTemplateData.InstanceType", "t2.nano", "LaunchTemplateData.KeyName", "mine").OK().Field("launchTemplateId")
	id := s.Root.Query("ec2:RunInstances", "LaunchTemplate.LaunchTemplateId", template, "MinCount", "1", "MaxCount", "1").
		OK().Field("instanceId")
	s.AwaitAnswer("<name>running<", "ec2:DescribeInstances", "InstanceId.1", id)
	b.Get("/instances/" + id).Has("ec2-user@")
	b.Get(deregister).Has("use the image", "pinned Launch template, version 1")

	s.Root.Query("autoscaling:CreateAutoScalingGroup", "AutoScalingGroupName", "workers", "MinSize", "0", "MaxSize", "1",
		"AvailabilityZones.member.1", "test-1a", "LaunchTemplate.LaunchTemplateId", template,
		"LaunchTemplate.Version", "1").OK()
	s.Root.Query("ec2:CreateLaunchTemplateVersion", "LaunchTemplateId", template, "LaunchTemplateData.ImageId", base,
		"LaunchTemplateData.SecurityGroupId.1", group).OK()
	s.Root.Query("ec2:ModifyLaunchTemplate", "LaunchTemplateId", template, "SetDefaultVersion", "2").OK()
	b.Get(deregister).Has("workers Auto Scaling group").Lacks("pinned")
	s.Root.Query("cloudformation:CreateStack", "StackName", "shop", "Tags.member.1.Key", "web-service",
		"Tags.member.1.Value", "1", "TemplateBody", `{"Resources": {"Group": {"Type": "AWS::AutoScaling::AutoScalingGroup",
		"Properties": {"MinSize": "0", "MaxSize": "1", "AvailabilityZones": ["test-1a"],
		"LaunchTemplate": {"LaunchTemplateId": "`+template+`", "Version": "1"}}}}}`).OK()
	s.AwaitAnswer("CREATE_COMPLETE", "cloudformation:DescribeStacks")
	b.Get(deregister).Has("shop Web service")

	s.Root.Query("ec2:DeleteSecurityGroup", "GroupId", group).OK()
	if slices.Contains(b.Get("/launch-templates/"+template).Has(group).Links(), "/security-groups/"+group) {
		t.Error("the template links to a deleted group")
	}
	s.Root.Query("ec2:DeleteLaunchTemplate", "LaunchTemplateId", template).OK()
	if links := strings.Join(b.Get("/instances/"+id).Has(template).Links(), " "); strings.Contains(links, template) {
		t.Errorf("the instance links to a deleted template: %s", links)
	}
	s.Root.Query("ec2:EnableImageDeregistrationProtection", "ImageId", golden).OK()
	b.Get(deregister).Has("is protected", "disable-image-deregistration-protection")
}
