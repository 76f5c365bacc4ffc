package integration

import (
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/console/consoletest"
)

func TestAutoScalingPages(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const name = consoletest.Hostile
		s := consoletest.New(t)
		s.Equip()
		b := s.Login(s.Root)
		s.SetLoad(name, 90)
		home := b.Get("/auto-scaling-groups").Has("No groups yet").Click("Create group").Click("Create launch template").
			Fill("Name", "web").Press("Create").Fill("Name", name).Fill("Target CPU load in percent", "50").
			Fill("Desired", "9").Press("Create").Refused("Desired", "between").Fill("Desired", "1").Press("Create").URL
		stale := b.Get(home).Click("Edit")
		time.Sleep(12 * time.Minute)
		p := b.Get(home).Has("healthy Edit", "Instances in service 2", "triggered policy cpu", "ASGAverageCPUUtilization")
		hasCharts(t, b, home, "Average: latest 45.00 %, highest 90.00 %", "Running: latest 2.00")
		s.Login(s.ReadOnlyUser()).Get(home).Has("policy cpu").Disabled("Edit", "Change capacity", "Roll out", "Delete")
		stale.Fill("Grace period in seconds", "20").Press("Save").Has("Desired 2", "ELB, after 20 s")
		b.Get("/search?q=autoScalingGroupName").Click(name).Has("Activities")
		b.Get("/instances/"+s.Root.Query("autoscaling:DescribeAutoScalingInstances").Field("InstanceId")).
			Click("Open the group").Click("Add tag").Fill("Key", "team").Fill("Value", "blue").Press("Save").Has("team blue").
			Click("Delete tag").Press("Delete").Lacks("team blue")

		b.Get("/target-groups/create").Fill("Name", "app").Press("Create")
		p.Click("Edit").Check("app", true).Press("Save").
			Has("not serving", "No load balancer forwards to the target group app").
			Click("Edit").Check("app", false).Press("Save").Has("healthy Edit")

		p.Click("web").Click("Edit").Press("Save version").Click("Roll out version 2").Press("Roll out").
			Has("rolling out").Click("Roll out").Has("in progress")
		b.Get(home).Press("Cancel rollout").Has("Cancelling the rollout")
		time.Sleep(time.Minute)
		p.Click("Roll out").Press("Roll out")
		time.Sleep(10 * time.Minute)
		b.Get(home).Has("web Version 2 Successful", "Launches from web Version 2")

		p.Click("Change capacity").Fill("Maximum", "900").Fill("Desired", "900").Press("Save")
		time.Sleep(2 * time.Minute)
		b.Get("/auto-scaling-groups").Has("degraded The group cannot launch instances.")
		p.Click("Delete").Has("i-").Press("Delete")
		time.Sleep(5 * time.Minute)
		b.Get("/auto-scaling-groups").Has("No groups yet")
	})
}

func TestScalingPolicies(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	s.Root.Query("ec2:CreateLaunchTemplate", "LaunchTemplateName", "web", "LaunchTemplateData.ImageId", s.Equip()).OK()
	const mixed = "MixedInstancesPolicy.LaunchTemplate."
	s.Root.Query("autoscaling:CreateAutoScalingGroup", "AutoScalingGroupName", "g", "MinSize", "0", "MaxSize", "4",
		mixed+"LaunchTemplateSpecification.LaunchTemplateName", "web", mixed+"Overrides.member.1.InstanceType", "t3.small",
		"AvailabilityZones.member.1", "test-1a").OK()
	p := s.Login(s.Root).Get("/auto-scaling-groups/detail?name=g").Has("scaled to zero", "No policies").
		Click("Edit").Fill("Version", "$Latest").Press("Save").Has("web Version $Latest")
	s.Root.Query("autoscaling:DescribeAutoScalingGroups").OK("<InstanceType>t3.small<")

	p = p.Click("Add policy").Fill("Name", consoletest.Hostile).Fill("Type", "StepScaling").Changed().
		Fill("Steps", "0 20").Press("Save").Refused("Steps", "needs a lower bound").
		Fill("Steps", "0 20 1\n30 inf 3").Press("Save").Refused("Steps", "gaps").
		Fill("Steps", "0 20 1\n20 inf 3").Press("Save").Has("3 from 20 to inf", "only as the action of an alarm").
		Click("Edit policy").Check("Enabled", false).Press("Save").Has("1 from 0 to 20 3 from 20 to inf ChangeInCapacity No")
	p.Click("Add policy").Fill("Name", consoletest.Hostile).Press("Save").Refused("Name", "no other policy")
	p = p.Click("Delete policy").Press("Delete").Has("No policies")
	p.Click("Add policy").Fill("Name", "z").Fill("Type", "SimpleScaling").Changed().Fill("Adjustment", "-1").Press("Save").
		Has("-1 ChangeInCapacity").Click("Delete policy").Press("Delete")
	p.Click("Add policy").Fill("Name", "z").Fill("Target value", "500").Press("Save").Refused("Target value", "1 to 100").
		Fill("Target value", "50").Press("Save").Has("Keep at 50 ASGAverageCPUUtilization", "AlarmHigh")

	const custom = "TargetTrackingConfiguration.CustomizedMetricSpecification."
	s.Root.Query("autoscaling:PutScalingPolicy", "AutoScalingGroupName", "g", "PolicyName", "z",
		"PolicyType", "TargetTrackingScaling", "TargetTrackingConfiguration.TargetValue", "5", custom+"Namespace", "App",
		custom+"MetricName", "Backlog", custom+"Statistic", "Sum", custom+"Dimensions.member.1.Name", "Queue",
		custom+"Dimensions.member.1.Value", "orders").OK()
	s.Login(s.Root).Get(p.URL).Click("Edit policy").Fill("Target value", "7.5").Press("Save").
		Has("Keep at 7.5 A custom metric")
	s.Root.Query("autoscaling:DescribePolicies").OK("<Value>orders<", "<MetricName>Backlog<")

	s.Root.Query("autoscaling:PutScheduledUpdateGroupAction", "AutoScalingGroupName", "g",
		"ScheduledActionName", "at night", "Recurrence", "0 1 * * *", "DesiredCapacity", "0").OK()
	s.Root.Query("autoscaling:SuspendProcesses", "AutoScalingGroupName", "g").OK()
	s.Login(s.Root).Get(p.URL).Has("aws autoscaling resume-processes --auto-scaling-group-name=g",
		"delete-scheduled-action --auto-scaling-group-name=g '--scheduled-action-name=at night'")
}
