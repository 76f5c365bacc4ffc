package application

import (
	"context"
	"encoding/base64"
	"strings"
	"testing"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

func TestGroupKeepsItsCapacity(t *testing.T) {
	simulate(t, func(s *scalingSite) {
		first := s.create(4, "Tags.member.1.Key=team Tags.member.1.Value=shop Tags.member.2.Key=private "+
			"Tags.member.2.PropagateAtLaunch=false")
		s.expect(byZone, "2 test-1a, 2 test-1b")
		s.activities("created an AutoScalingGroup changing the desired capacity from 0 to 4", "Successful")
		tags := s.do("ec2:DescribeInstances InstanceId.1="+first[0].ID).OK("aws:autoscaling:groupName", "shop").Body
		if strings.Contains(tags, "<key>private") {
			s.t.Error("a tag was propagated without PropagateAtLaunch")
		}

		s.do("ec2:TerminateInstances InstanceId.1=" + first[0].ID).OK()
		wait(time.Second)
		s.activities("has been terminated or stopped", "increasing the capacity from 3 to 4")
		s.change("ec2:StopInstances InstanceId.1=" + first[1].ID)
		s.expectState(first[1].ID, "")
		s.expect(byState, "4 InService")

		s.do("SetDesiredCapacity" + web + "DesiredCapacity=2 HonorCooldown=true").Fails("ScalingActivityInProgress")
		s.scale(2)
		s.expect(byZone, "1 test-1a, 1 test-1b")
		wait(time.Minute) // for the successor to prove itself
		db := s.FrontEnd().DB()
		before := db.Rev()
		if wait(time.Minute); db.RevOf("autoscaling_group") > before || db.RevOf("autoscaling_member") > before {
			s.t.Error("an idle group was written")
		}

		pages := 0
		for token := ""; pages == 0 || token != ""; pages++ {
			token = s.do("DescribeScalingActivities MaxRecords=1 NextToken=" + token).OK().Field("NextToken")
		}
		if pages != 10 {
			s.t.Errorf("%d activities, want 6 launches and 4 terminations", pages)
		}

		s.do("DeleteAutoScalingGroup" + web).Fails("ResourceInUse")
		s.change("UpdateAutoScalingGroup" + web + "DeletionProtection=prevent-force-deletion")
		s.do("DeleteAutoScalingGroup" + web + "ForceDelete=true").Fails(validation)
		s.change("UpdateAutoScalingGroup" + web + "DeletionProtection=none")
		s.change("DeleteAutoScalingGroup" + web + "ForceDelete=true")
		s.expect(byState, "")
		s.do("DescribeAccountLimits").OK("<NumberOfAutoScalingGroups>0<")
		s.do("DescribeScalingActivities IncludeDeletedGroups=true"+web).OK("force deleted", ">Deleted<")
	})
}

func TestBadRequests(t *testing.T) {
	simulate(t, func(s *scalingSite) {
		s.do(creation(1)+zoneA).Fails(validation, "LaunchTemplate")
		s.do(creation(1)+version+"1").Fails(validation, "At least one")
		s.newVersion("ImageId=ami-00000000000000000")
		s.newVersion("InstanceMarketOptions.SpotOptions.SpotInstanceType=persistent")
		id := s.create(1, "")[0].ID
		s.do(creation(1) + zoneA + version + "1").Fails("AlreadyExists")
		for parameters, want := range map[string]string{
			"MinSize=30":                                "Max bound",
			"DesiredCapacity=21":                        "must be between",
			"HealthCheckType=EBS":                       "not supported",
			"MaxInstanceLifetime=60":                    "86400",
			"DesiredCapacityType=vcpu":                  "InstanceRequirements",
			"TerminationPolicies.member.1=x":            "not supported",
			"VPCZoneIdentifier=subnet-1":                "does not exist",
			"AvailabilityZones.member.1=x":              "zone",
			"PlacementGroup=none":                       "none",
			"LaunchConfigurationName=none":              "not found",
			version + "2":                               "ami-0000",
			version + "3":                               "one-time",
			version + "9":                               "version",
			maintenance(0, 200):                         "differ",
			mixed + override + "1.WeightedCapacity=0.5": "whole number",
		} {
			s.do("UpdateAutoScalingGroup"+web+parameters).Fails(validation, want)
		}
		s.do("CancelInstanceRefresh" + web).Fails("ActiveInstanceRefreshNotFound")
		s.do("SuspendProcesses" + web + "ScalingProcesses.member.1=x").Fails(validation)

		scalingCall(s.Other, "DeleteAutoScalingGroup"+web).Fails(validation, "not found")
		scalingCall(s.Other, "SetInstanceHealth HealthStatus=Unhealthy InstanceId="+id).Fails(validation, "not found")
		body := scalingCall(s.Other, "DescribeAutoScalingInstances InstanceIds.member.1="+id).OK().Body
		if strings.Contains(body, id) {
			s.t.Error("another account sees the instance")
		}
		s.changeAccount(func(a *cloud.Account) { a.Limits.Set = map[string]int64{"auto-scaling-groups": 1} })
		s.do("CreateAutoScalingGroup AutoScalingGroupName=b MinSize=0 MaxSize=0" + zoneA + version + "1").
			Fails("LimitExceeded")
	})
}

func TestScalingTags(t *testing.T) {
	simulate(t, func(s *scalingSite) {
		s.create(0, "")
		const tag = " Tags.member.1.ResourceId=web Tags.member.1.Value=shop Tags.member.1.Key="
		const find = "DescribeAutoScalingGroups Filters.member.1.Name=tag:team Filters.member.1.Values.member.1=shop"
		s.do("CreateOrUpdateTags" + tag + "aws:x").Fails(validation)
		s.do("CreateOrUpdateTags" + tag + "team").OK()
		s.do(find).OK(">web<")
		s.do("DescribeTags Filters.member.1.Name=key Filters.member.1.Values.member.1=team").OK(">shop<")
		s.do("DeleteTags" + tag + "team").OK()
		if name := s.do(find).OK().Field("AutoScalingGroupName"); name != "" {
			s.t.Errorf("the deleted tag still finds %s", name)
		}
	})
}

func TestLaunchConfiguration(t *testing.T) {
	simulate(t, func(s *scalingSite) {
		data := base64.StdEncoding.EncodeToString([]byte("hello"))
		create := "CreateLaunchConfiguration LaunchConfigurationName=old InstanceType=t2.small SpotPrice=1 " +
			"AssociatePublicIpAddress=false MetadataOptions.HttpTokens=required UserData=" + data + " ImageId=" + s.image
		s.do(create).OK()
		s.do(create).Fails("AlreadyExists")
		s.do("DescribeLaunchConfigurations").OK(data, "t2.small")
		s.change(creation(1) + zoneA + "LaunchConfigurationName=old")
		id := s.instances()[0].ID
		s.do("ec2:DescribeInstances InstanceId.1="+id).OK("t2.small", ">spot<", ">required<")
		s.do("ec2:DescribeInstanceAttribute Attribute=userData InstanceId=" + id).OK(data)
		s.do("DeleteLaunchConfiguration LaunchConfigurationName=old").Fails("ResourceInUse")

		s.change("UpdateAutoScalingGroup" + web + "DesiredCapacity=2" + version + "1")
		s.scale(1)
		s.expect(byType, "1 t2.nano")
		s.do("DeleteLaunchConfiguration LaunchConfigurationName=old").OK()
	})
}

func TestZones(t *testing.T) {
	simulate(t, func(s *scalingSite) {
		cordon := func(on bool) { changeRow(s, ec2.Nodes, "b1", func(n *cloud.Node) { n.Cordoned = on }) }
		cordon(true)
		s.create(4, "AvailabilityZoneDistribution.CapacityDistributionStrategy=balanced-only")
		s.expect(byZone, "2 test-1a")
		s.change("UpdateAutoScalingGroup" + web +
			"AvailabilityZoneDistribution.CapacityDistributionStrategy=balanced-best-effort")
		wait(time.Minute)
		s.expect(byZone, "4 test-1a")
		if strings.Contains(s.activities(), "Terminating") {
			s.t.Error("an instance was terminated although its successor could not launch")
		}
		cordon(false)
		wait(2 * time.Minute)
		s.expect(byZone, "2 test-1a, 2 test-1b")

		s.change("SuspendProcesses" + web + "ScalingProcesses.member.1=AZRebalance")
		s.change("UpdateAutoScalingGroup" + web + zoneA)
		s.expect(byZone, "2 test-1a, 2 test-1b")
		s.change("ResumeProcesses" + web)
		s.expect(byZone, "4 test-1a")
	})
}

const (
	mixed        = " MixedInstancesPolicy.LaunchTemplate.LaunchTemplateSpecification.LaunchTemplateName=app "
	override     = " MixedInstancesPolicy.LaunchTemplate.Overrides.member."
	distribution = " MixedInstancesPolicy.InstancesDistribution."
)

func (s *scalingSite) byMarket(i instance) string {
	if row := s.row(i.ID); row.IsSpot() {
		return "spot"
	}
	return "on-demand"
}

func TestOnDemandBaseIsWithinTheMaximum(t *testing.T) {
	simulate(t, func(s *scalingSite) {
		create := creation(0) + bothZones + mixed + distribution + "OnDemandBaseCapacity="
		s.do(create+"21").Fails(validation, "OnDemandBaseCapacity, 21")
		s.do(create + "20").OK()
		s.do("UpdateAutoScalingGroup"+web+"MaxSize=19").Fails(validation, "Max bound, 19")
		s.do("UpdateAutoScalingGroup" + web + "MaxSize=19" + distribution + "OnDemandBaseCapacity=19").OK()
	})
}

func TestMixedInstances(t *testing.T) {
	simulate(t, func(s *scalingSite) {
		s.change(creation(12) + bothZones + mixed + override + "1.InstanceType=t2.small" + override + "1.WeightedCapacity=2" +
			distribution + "OnDemandBaseCapacity=4" + distribution + "OnDemandPercentageAboveBaseCapacity=25")
		s.expect(s.byMarket, "3 on-demand, 3 spot")
		s.scale(4)
		s.expect(s.byMarket, "2 on-demand")
		s.change("UpdateAutoScalingGroup" + web + "CapacityRebalance=true" + distribution + "OnDemandBaseCapacity=0" +
			distribution + "OnDemandPercentageAboveBaseCapacity=0")
		s.expect(s.byMarket, "2 spot")

		victim := s.row(s.instances()[0].ID)
		s.Must(s.Write(s.t.Context(), func(ctx context.Context, tx store.Tx) error {
			return ec2.Interrupt(ctx, tx, &victim, cloud.CauseCapacity, "test")
		}))
		wait(10 * time.Second)
		s.expectState(victim.ID, "")
		s.expect(byState, "2 InService")
		s.activities("rebalance recommendation")

		s.scale(0)
		const needs = override + "1.InstanceRequirements."
		s.change("UpdateAutoScalingGroup" + web + "DesiredCapacity=8 DesiredCapacityType=vcpu" + needs + "VCpuCount.Min=4" +
			needs + "VCpuCount.Max=4" + needs + "MemoryMiB.Min=1" + needs + "AllowedInstanceTypes.member.1=m5.*")
		s.expect(byType, "2 m5.xlarge")
	})
}

func TestMovingInstances(t *testing.T) {
	simulate(t, func(s *scalingSite) {
		id := s.create(2, "")[0].ID
		one, decrement := web+"InstanceIds.member.1="+id, " ShouldDecrementDesiredCapacity="
		s.change("EnterStandby" + one + decrement + "true")
		s.change("ec2:StopInstances InstanceId.1=" + id)
		s.expect(byState, "1 InService, 1 Standby")
		s.do("ExitStandby"+one).Fails(validation, "running")
		s.change("ec2:StartInstances InstanceId.1=" + id)
		s.change("ExitStandby" + one)
		s.expect(byState, "2 InService")

		s.change("DetachInstances" + one + decrement + "false")
		s.expectState(id, "")
		if strings.Contains(s.do("ec2:DescribeInstances InstanceId.1="+id).OK("running").Body, "aws:autoscaling") {
			s.t.Error("a detached instance keeps the group's tag")
		}
		s.change("AttachInstances" + one)
		s.do("AttachInstances"+one).Fails(validation, "already")
		s.expect(byState, "3 InService")

		s.change("SetInstanceProtection" + one + " ProtectedFromScaleIn=true")
		s.scale(0)
		s.expectState(id, "InService")
		s.do("TerminateInstanceInAutoScalingGroup InstanceId="+id+decrement+"true").Fails(validation, "min size")
		s.change("TerminateInstanceInAutoScalingGroup InstanceId=" + id + decrement + "false")
		s.expect(byState, "")
	})
}

func TestSuspendedProcesses(t *testing.T) {
	simulate(t, func(s *scalingSite) {
		id := s.create(2, "HealthCheckGracePeriod=300")[0].ID
		s.change("SuspendProcesses" + web)
		s.do("SetInstanceHealth HealthStatus=Unhealthy InstanceId="+id).Fails(validation, "grace period")
		s.change("SetInstanceHealth HealthStatus=Unhealthy ShouldRespectGracePeriod=false InstanceId=" + id)
		s.scale(1)
		s.scale(3)
		s.expect(byState, "2 InService")
		s.change("ResumeProcesses" + web)
		s.expect(byState, "3 InService")
		s.expectState(id, "")
	})
}

func TestWarmPool(t *testing.T) {
	simulate(t, func(s *scalingSite) {
		s.create(1, "")
		s.change("PutWarmPool" + web + "MaxGroupPreparedCapacity=4 InstanceReusePolicy.ReuseOnScaleIn=true")
		s.expect(byState, "1 InService, 3 Warmed:Stopped")
		all := s.instances()
		s.scale(3)
		s.expect(byState, "3 InService, 1 Warmed:Stopped")
		s.change("PutWarmPool" + web + "PoolState=Running")
		s.scale(2)
		s.expect(byState, "2 InService, 1 Warmed:Running, 1 Warmed:Stopped")
		s.expect(func(i instance) string { return string(s.row(i.ID).State) }, "3 running, 1 stopped")
		for n, i := range s.instances() {
			if i.ID != all[n].ID {
				s.t.Errorf("%s was launched although the warm pool had instances", i.ID)
			}
		}
		s.newVersion("InstanceType=t2.small")
		s.change(refreshTo("2"))
		s.awaitRefresh("Successful", nil)
		s.expect(byVersion, "4 v2")
		s.do("DeleteWarmPool" + web).Fails("ResourceInUse")
		s.change("DeleteWarmPool" + web + "ForceDelete=true")
		s.expect(byState, "2 InService")
		s.do("DeleteWarmPool"+web).Fails(validation, "No warm pool")
	})
}
