package integration

import (
	"regexp"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/console/consoletest"
)

func TestAlarmOnNamedInstance(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := consoletest.New(t)
		image := s.Equip()
		id, other := s.RunningInstance(image), s.RunningInstance(image)
		s.Root.Query("ec2:CreateTags", "ResourceId.1", id, "Tag.1.Key", "Name", "Tag.1.Value", "shop").OK()
		s.Root.Query("ec2:CreateLaunchTemplate", "LaunchTemplateName", "web", "LaunchTemplateData.ImageId", image,
			"LaunchTemplateData.InstanceType", "t3.nano").OK()
		s.Root.Query("autoscaling:CreateAutoScalingGroup", "AutoScalingGroupName", "web", "MinSize", "0", "MaxSize", "1",
			"LaunchTemplate.LaunchTemplateName", "web", "AvailabilityZones.member.1", "test-1a").OK()
		s.Root.Query("autoscaling:PutScalingPolicy", "AutoScalingGroupName", "web", "PolicyName", "grow",
			"AdjustmentType", "ChangeInCapacity", "ScalingAdjustment", "1").OK()
		s.SetLoad(id, 90)
		time.Sleep(6 * time.Minute)
		b := s.Login(s.Root)
		b.Get("/metrics?q=shop").Has(id + " shop").Lacks(other)
		alarm := b.Get("/metrics").Fill("Instance", "shop").Press("Show").Has(id).Lacks(other).
			Click("CPUUtilization").Has("Instance shop").Click("Create alarm").Fill("Name", "hot").Fill("Threshold", "hot").
			Fill("Period in seconds", "300").Fill("Consecutive periods", "1").Fill("Action on the instance", "Stop").
			Fill("Scaling policy to run", "grow of web").Press("Create").Refused("Threshold", "number").
			Fill("Threshold", "99").Press("Create").Has("Stop the instance", "Run the policy grow of web")
		alarm.Press("Mute").Has("Muted").Click("Edit").Fill("Threshold", "50").Press("Save").Has("> 50", "Muted")
		time.Sleep(6 * time.Minute)
		s.Root.Query("ec2:DescribeInstances", "InstanceId.1", id).OK("running")
		b.Get(alarm.URL).Has("In alarm").Press("Unmute").Has("Actions enabled Yes")
		s.Root.Query("cloudwatch:SetAlarmState", "AlarmName", "hot", "StateValue", "OK", "StateReason", "test").OK()
		time.Sleep(6 * time.Minute)
		s.Root.Query("ec2:DescribeInstances", "InstanceId.1", id).OK("stopped")
		b.Get(alarm.URL).Click("Edit").Fill("Action on the instance", "None").Press("Save").
			Has("Run the policy").Lacks("Stop the instance")
		s.Login(s.ReadOnlyUser()).Get(alarm.URL).Disabled("Edit", "Mute")
	})
}

func TestEditingKeepsAnAlarmsSettings(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	b, topic := s.Login(s.Root), "arn:aws:sns:test-1:"+s.Root.Account+":"
	common := `"AlarmDescription": "two\nlines", "ActionsEnabled": false, "OKActions": ["` + topic + `a"],
		"AlarmActions": ["` + topic + `a", "` + topic + `b"], "InsufficientDataActions": ["` + topic + `c"]`
	const condition = `"Threshold": 0.000125, "ComparisonOperator": "LessThanThreshold", "EvaluationPeriods": 5,
		"DatapointsToAlarm": 2, `
	s.Root.JSON("cloudwatch:PutMetricAlarm", `{"AlarmName": "single", "Namespace": "App", "MetricName": "x", "Period": 120,
		"ExtendedStatistic": "p99.9", "EvaluateLowSampleCountPercentile": "ignore", "Unit": "Seconds",
		"Dimensions": [{"Name": "a", "Value": "b"}], "TreatMissingData": "ignore", `+condition+common+`}`).OK()
	s.Root.JSON("cloudwatch:PutMetricAlarm", `{"AlarmName": "math", "Metrics": [{"Id": "e", "Expression": "m*2"},
		{"Id": "m", "ReturnData": false, "MetricStat": {"Period": 60, "Stat": "Sum",
		"Metric": {"Namespace": "App", "MetricName": "x"}}}], `+condition+common+`}`).OK()
	s.Root.JSON("cloudwatch:PutCompositeAlarm", `{"AlarmName": "all", "AlarmRule": "ALARM(single)",
		"ActionsSuppressor": "math", "ActionsSuppressorWaitPeriod": 5, "ActionsSuppressorExtensionPeriod": 0, `+
		common+`}`).OK()
	changing := regexp.MustCompile(`"(State\w+|ActionsSuppressed\w+|\w+Timestamp)":("(\\.|[^"])*"|[\d.e+]+),?`)
	settings := func() string {
		answer := s.Root.JSON("cloudwatch:DescribeAlarms", `{"AlarmTypes": ["MetricAlarm", "CompositeAlarm"]}`).OK("p99.9")
		return changing.ReplaceAllString(answer.Body, "")
	}
	before := settings()
	for _, name := range []string{"single", "math", "all"} {
		b.Get("/alarms/edit?name=" + name).Press("Save").Has("Saved")
	}
	if after := settings(); after != before {
		t.Errorf("saving changed the alarms from\n%s\nto\n%s", before, after)
	}
	b.Get("/alarms/edit?name=all").Fill("Rule", "ALARM(").Press("Save").Refused("Rule", "").Fill("Rule", "OK(math)").
		Check("In alarm: "+topic+"b", true).Press("Save").Has("OK(math)", topic+"c").Lacks(topic + "b")
}
