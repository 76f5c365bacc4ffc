package access

import (
	"eucad/api/service/servicetest"
)

// addGroup puts the fixture's instance into an Auto Scaling group.
func (f *fixture) addGroup() {
	call := func(action string, parameters ...string) *servicetest.Response {
		return f.Root.Query("autoscaling:"+action, parameters...).OK()
	}
	call("CreateLaunchConfiguration", "LaunchConfigurationName", "target", "ImageId", f.values["ImageId"],
		"InstanceType", "t2.nano")
	subnet := f.Root.Query("ec2:DescribeInstances").OK().Field("subnetId")
	call("CreateAutoScalingGroup", "AutoScalingGroupName", "target", "LaunchConfigurationName", "target", "MinSize", "0",
		"MaxSize", "2", "VPCZoneIdentifier", subnet, "Tags.1.Key", "note", "Tags.1.Value", marker)
	f.settled()
	call("AttachInstances", "AutoScalingGroupName", "target", "InstanceIds.1", f.values["InstanceId"])
	for {
		changed := f.FrontEnd().DB().Changed()
		if call("DescribeAutoScalingInstances").Field("LifecycleState") == "InService" {
			return
		}
		<-changed
	}
}

// forAutoScaling returns the fixture with values that make a request of Auto Scaling's valid.
func (f *fixture) forAutoScaling(action string) *fixture {
	values := map[string]string{"AutoScalingGroupName": "target", "ImageId": f.values["ImageId"],
		"InstanceType": "t2.nano", "HealthStatus": "Unhealthy", "LifecycleActionResult": "ABANDON",
		"AdjustmentType": "ChangeInCapacity", "ScalingAdjustment": "1", "Granularity": "1Minute"}
	if action == "SetInstanceHealth" { // other actions refuse it
		values["InstanceId"] = f.values["InstanceId"]
	}
	values["InstanceIds"] = f.values["InstanceId"]
	return &fixture{f.Site, values}
}
