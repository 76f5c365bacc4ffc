package application

import (
	"bytes"
	"encoding/base64"
	"os"
	"path/filepath"
	"testing"
	"time"

	"eucad/store/storetest"
)

func TestNoDatabaseHasUserDataOrLogEvents(t *testing.T) {
	storetest.SQLiteOnly(t, "it reads the databases' files")
	const secret = "password=hunter2!!"
	data := base64.StdEncoding.EncodeToString([]byte(secret))
	simulate(t, func(s *scalingSite) {
		launch := func(prefix string) string {
			return " " + prefix + "ImageId=" + s.image + " " + prefix + "InstanceType=t2.nano " + prefix + "UserData=" + data
		}
		const template = " LaunchTemplateConfigs.1.LaunchTemplateSpecification."
		for _, call := range []string{
			"ec2:RunInstances MinCount=1 MaxCount=1 ClientToken=1" + launch(""),
			"ec2:CreateLaunchTemplate LaunchTemplateName=secret ClientToken=2" + launch("LaunchTemplateData."),
			"ec2:CreateLaunchTemplateVersion LaunchTemplateName=secret ClientToken=3" + launch("LaunchTemplateData."),
			"ec2:RequestSpotInstances Type=persistent ClientToken=4" + launch("LaunchSpecification."),
			"ec2:RequestSpotFleet SpotFleetRequestConfig.TargetCapacity=1 SpotFleetRequestConfig.ClientToken=5 " +
				"SpotFleetRequestConfig.IamFleetRole=" + s.addRole("fleets", `"Service": "spotfleet.amazonaws.com"`) +
				launch("SpotFleetRequestConfig.LaunchSpecifications.1."),
			"ec2:CreateFleet Type=instant ClientToken=6 TargetCapacitySpecification.TotalTargetCapacity=1 " +
				"TargetCapacitySpecification.DefaultTargetCapacityType=on-demand" + template + "LaunchTemplateName=secret" +
				template + "Version=1" + template + "LaunchTemplateSpecificationUserData=" + data,
			"autoscaling:CreateLaunchConfiguration LaunchConfigurationName=secret" + launch(""),
			"autoscaling:CreateAutoScalingGroup AutoScalingGroupName=secret LaunchConfigurationName=secret MinSize=1 " +
				"MaxSize=1 AvailabilityZones.member.1=test-1a",
		} {
			s.do(call).OK()
		}
		stream := []any{"logGroupName", "app", "logStreamName", "web"}
		logsCall(s.Root, "CreateLogGroup", stream[:2]...).OK()
		logsCall(s.Root, "CreateLogStream", stream...).OK()
		logsCall(s.Root, "PutLogEvents", append(stream, "logEvents", []object{event(0, secret)})...).OK()
		wait(time.Minute)

		logsCall(s.Root, "GetLogEvents", stream...).OK(secret)
		s.do("ec2:DescribeLaunchTemplateVersions LaunchTemplateName=secret").OK(data)
		names, _ := filepath.Glob(filepath.Join(filepath.Dir(s.StoreFile()), "*.db*")) // the pattern is valid
		for _, name := range names {
			b, err := os.ReadFile(name)
			if s.Must(err); bytes.Contains(b, []byte(secret)) || bytes.Contains(b, []byte(data)) {
				s.t.Errorf("%s has the secret", filepath.Base(name))
			}
		}
		if len(names) < 2 {
			s.t.Errorf("the databases are %q", names)
		}
	})
}
