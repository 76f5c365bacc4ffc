package application

import (
	"strings"
	"testing"
	"time"

	"eucad/api/service/servicetest"
)

// TestClusterAutoscalerCalls makes the calls of Kubernetes' cluster-autoscaler, with the permissions that it asks for.
func TestClusterAutoscalerCalls(t *testing.T) {
	simulate(t, func(s *scalingSite) {
		const tag = "kubernetes.io/cluster/k8s"
		s.create(0, "Tags.member.1.Key="+tag+" Tags.member.1.Value=owned Tags.member.1.PropagateAtLaunch=true")
		s.change("CreateLaunchConfiguration LaunchConfigurationName=old InstanceType=t2.micro ImageId=" + s.image)
		s.change("CreateAutoScalingGroup AutoScalingGroupName=other MinSize=0 MaxSize=1 LaunchConfigurationName=old" + zoneA)
		user := s.Root.AddUser("autoscaler")
		s.do("iam:PutUserPolicy UserName=autoscaler PolicyName=p", "PolicyDocument", `{"Version": "2012-10-17", "Statement": [
			{"Effect": "Allow", "Resource": "*",
				"Action": ["autoscaling:Describe*", "ec2:Describe*", "ec2:GetInstanceTypesFromInstanceRequirements"]},
			{"Effect": "Allow", "Resource": "*", "Condition": {"StringEquals": {"aws:ResourceTag/`+tag+`": "owned"}},
				"Action": ["autoscaling:SetDesiredCapacity", "autoscaling:TerminateInstanceInAutoScalingGroup"]}]}`).OK()
		do := func(line string) *servicetest.Response {
			defer wait(20 * time.Second)
			return scalingCall(user, line)
		}

		for _, filter := range []string{"tag-key Filters.member.1.Values.member.1=" + tag,
			"tag:" + tag + " Filters.member.1.Values.member.1=owned"} {
			found := do("DescribeAutoScalingGroups MaxRecords=100 Filters.member.1.Name="+filter).
				OK(">web<", "<LaunchTemplateName>app<", "<Version>1<", ">test-1a<")
			if strings.Contains(found.Body, ">other<") {
				s.t.Errorf("the filter %s finds a group without the tag", filter)
			}
		}

		// It predicts the nodes of an empty group.
		do("ec2:DescribeInstanceTypes").OK("<defaultVCpus>", "<sizeInMiB>", ">x86_64<")
		do("ec2:DescribeLaunchTemplateVersions LaunchTemplateName=app LaunchTemplateVersion.1=1").OK(">t2.nano<")
		do("DescribeLaunchConfigurations MaxRecords=50 LaunchConfigurationNames.member.1=old").OK(">t2.micro<")
		do("ec2:DescribeImages ImageId.1="+s.image).OK(">x86_64<", ">hvm<")
		do(`ec2:GetInstanceTypesFromInstanceRequirements ArchitectureType.1=x86_64 VirtualizationType.1=hvm
			InstanceRequirements.VCpuCount.Min=2 InstanceRequirements.VCpuCount.Max=2
			InstanceRequirements.MemoryMiB.Min=8192`).OK(">m5.large<")

		const resize = "SetDesiredCapacity HonorCooldown=false DesiredCapacity="
		do(resize + "1 AutoScalingGroupName=other").Fails("AccessDenied")
		do(resize + "2" + web).OK()
		do("TerminateInstanceInAutoScalingGroup ShouldDecrementDesiredCapacity=true InstanceId=" + s.instances()[0].ID).
			OK("<Description>")
		do("DescribeAutoScalingGroups AutoScalingGroupNames.member.1=web").
			OK("<DesiredCapacity>1<", "<HealthStatus>Healthy<", "<LifecycleState>InService<")

		// It turns to another group if the newest activity has failed since its request.
		s.newVersion("InstanceType=m5.24xlarge")
		s.change("UpdateAutoScalingGroup" + web + version + "2")
		asked := time.Now().Truncate(time.Millisecond)
		do(resize + "2" + web).OK()
		newest := do("DescribeScalingActivities" + web).OK()
		started, err := time.Parse(time.RFC3339, newest.Field("StartTime"))
		if err != nil || started.Before(asked) || newest.Field("StatusCode") != "Failed" {
			s.t.Errorf("want a failure since %s first: %v %s", asked, err, newest.Body)
		}
	})
}
