package application

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/store/cloud"
	asg "eucad/store/module/autoscaling"
)

const (
	putPolicy = "PutScalingPolicy" + web + "PolicyName="
	addSome   = " AdjustmentType=ChangeInCapacity ScalingAdjustment="
	inSteps   = " PolicyType=StepScaling AdjustmentType=ChangeInCapacity "
	tracking  = " PolicyType=TargetTrackingScaling TargetTrackingConfiguration.TargetValue=50 "
	builtIn   = " TargetTrackingConfiguration.PredefinedMetricSpecification."
	custom    = " TargetTrackingConfiguration.CustomizedMetricSpecification."
	trackCPU  = tracking + builtIn + "PredefinedMetricType=ASGAverageCPUUtilization "
)

// policyStep returns the parameters of the nth step. A bound may be "".
func policyStep(n int, lower, upper string, adjustment int) string {
	return fmt.Sprintf(" %sMetricIntervalLowerBound=%s %[1]sMetricIntervalUpperBound=%[3]s %[1]sScalingAdjustment=%[4]d",
		fmt.Sprint("StepAdjustments.member.", n, "."), lower, upper, adjustment)
}

// addAlarm creates a policy, and an alarm of the same name that triggers it while app/load is above 10.
func (s *scalingSite) addAlarm(name, policy string) (arn string) {
	arn = s.do(putPolicy + name + policy).OK().Field("PolicyARN")
	s.do("cloudwatch:PutMetricAlarm Namespace=app MetricName=load Statistic=Average Period=60 EvaluationPeriods=1 " +
		"ComparisonOperator=GreaterThanThreshold Threshold=10 AlarmName=" + name + " AlarmActions.member.1=" + arn).OK()
	return arn
}

func (s *scalingSite) publishLoad(value int) {
	s.do(fmt.Sprint("cloudwatch:PutMetricData Namespace=app MetricData.member.1.MetricName=load ",
		"MetricData.member.1.Value=", value)).OK()
}

// holdLoad publishes a value each minute, and compares the desired capacity after each evaluation.
func (s *scalingSite) holdLoad(value int, desired ...int) {
	s.t.Helper()
	for _, want := range desired {
		s.publishLoad(value)
		wait(time.Until(time.Now().Truncate(time.Minute).Add(90 * time.Second)))
		s.expectDesired(want)
	}
}

func (s *scalingSite) expectDesired(want int) {
	s.t.Helper()
	if got := s.do("DescribeAutoScalingGroups").OK().Field("DesiredCapacity"); got != fmt.Sprint(want) {
		s.t.Fatalf("at %v the desired capacity is %s, want %d\n%s", time.Now(), got, want,
			s.do("cloudwatch:DescribeAlarmHistory MaxRecords=3").Body)
	}
}

func (s *scalingSite) expectAlarms(want int) {
	s.t.Helper()
	if body := s.do("cloudwatch:DescribeAlarms").OK().Body; strings.Count(body, "<AlarmArn>") != want {
		s.t.Fatalf("want %d alarms: %s", want, body)
	}
}

// alarmReaction returns the virtual time from an alarm's transition to the launch.
func (s *scalingSite) alarmReaction() time.Duration {
	s.create(0, "")
	s.addAlarm("grow", addSome+"1")
	s.holdLoad(20, 1)
	s.activities("a monitor alarm grow in state ALARM triggered policy grow changing the desired capacity from 0 to 1")
	fired, err := time.Parse(time.RFC3339, s.do("cloudwatch:DescribeAlarms").Field("StateTransitionedTimestamp"))
	s.Must(err)
	return s.row(s.instances()[0].ID).Created.Sub(fired)
}

func TestAlarmReaction(t *testing.T) {
	simulate(t, func(s *scalingSite) {
		if took := s.alarmReaction(); took < 0 || took > time.Second {
			t.Errorf("the group launched %v after the alarm", took)
		}
	})
}

func BenchmarkAlarmReaction(b *testing.B) {
	var took time.Duration
	test := testing.InternalTest{Name: "AlarmReaction", F: func(t *testing.T) { // virtual time needs a test
		synctest.Test(t, func(t *testing.T) { took = max(took, newScalingSite(t).alarmReaction()) })
	}}
	for b.Loop() {
		if !testing.RunTests(func(_, _ string) (bool, error) { return true, nil }, []testing.InternalTest{test}) {
			b.FailNow()
		}
	}
	b.ReportMetric(took.Seconds(), "virtual-s")
}

func TestGroupScalesAfterTheClockIsSetBack(t *testing.T) {
	simulate(t, func(s *scalingSite) {
		id, tomorrow := s.create(1, "DefaultCooldown=10")[0].ID, time.Now().Add(24*time.Hour)
		changeRow(s, asg.Members, id, func(m *asg.Member) { m.Since = tomorrow })
		changeRow(s, asg.Groups, s.do("DescribeAutoScalingGroups").Field("AutoScalingGroupARN"), func(g *asg.Group) {
			g.Scaled = asg.Scaling{At: tomorrow, Cooldown: g.DefaultCooldown}
		})
		s.addAlarm("grow", addSome+"1")
		s.holdLoad(20, 2)
	})
}

func TestSimplePolicies(t *testing.T) {
	simulate(t, func(s *scalingSite) {
		s.create(1, "DefaultCooldown=150")
		s.addAlarm("a", addSome+"-1")
		largest := s.addAlarm("b", addSome+"2")
		s.addAlarm("c", addSome+"1 Cooldown=0")
		s.addAlarm("d", addSome+"9 Enabled=false")
		s.holdLoad(20, 3, 3, 3, 5)
		s.do("cloudwatch:DescribeAlarmHistory AlarmName=d").OK("The policy d is disabled")
		s.do("ExecutePolicy HonorCooldown=true PolicyName=" + largest).Fails("ScalingActivityInProgress")
		scalingCall(s.Other, "ExecutePolicy PolicyName="+largest).Fails(validation)
		s.change("ExecutePolicy" + web + "PolicyName=c")
		s.do("DeletePolicy PolicyName=" + largest).OK()
		if body := s.do("cloudwatch:DescribeAlarms").OK("<AlarmName>b<").Body; strings.Contains(body, largest) {
			t.Error("an alarm still has the deleted policy")
		}
		s.holdLoad(20, 7)
		s.restart(0) // the same minute must not count twice
		wait(5 * time.Second)
		s.expectDesired(7)

		s.change("SuspendProcesses" + web + "ScalingProcesses.member.1=AlarmNotification")
		s.holdLoad(20, 7)
		s.change("ResumeProcesses" + web)
		s.changeAccount(func(a *cloud.Account) { a.Suspended = true })
		wait(time.Minute)
		s.changeAccount(func(a *cloud.Account) { a.Suspended = false })
		s.holdLoad(20, 8)
	})
}

func TestStepPolicy(t *testing.T) {
	simulate(t, func(s *scalingSite) {
		s.create(2, "DefaultInstanceWarmup=150")
		s.addAlarm("grow", inSteps+policyStep(1, "20", "", 3)+policyStep(2, "0", "20", 1))
		s.holdLoad(15, 3, 3)
		s.holdLoad(30, 5)
		s.holdLoad(15, 5, 5, 6)
		s.holdLoad(0, 6, 6, 6)
		s.do("ExecutePolicy"+web+"PolicyName=grow MetricValue=1 BreachThreshold=2").Fails(validation, "No step")
		s.do("ExecutePolicy" + web + "PolicyName=grow MetricValue=2 BreachThreshold=2").OK()
		s.expectDesired(7)
		s.do(`cloudwatch:SetAlarmState AlarmName=grow StateValue=ALARM StateReason=test
			StateReasonData={"recentDatapoints":[40]}`).OK()
		s.expectDesired(9)
		s.do("DescribePolicies PolicyTypes.member.1=StepScaling").OK("<AlarmName>grow<", "<MetricAggregationType>Average<")
	})
}

func TestTargetTracking(t *testing.T) {
	simulate(t, func(s *scalingSite) {
		s.create(2, "DefaultInstanceWarmup=60")
		s.SetLoad("web", 180)
		s.do(putPolicy+"cpu"+trackCPU).OK("TargetTracking-web-AlarmHigh-", "TargetTracking-web-AlarmLow-")
		other := putPolicy + "other" + tracking + custom + "Namespace=app" + custom + "MetricName=load" + custom +
			"Statistic=Average"
		s.do(other).OK()
		wait(10 * time.Minute)
		s.expect(byState, "4 InService")

		s.SetLoad("web", 60)
		wait(20 * time.Minute)
		s.expectDesired(4) // the other policy has no data
		s.do(other + " TargetTrackingConfiguration.DisableScaleIn=true").OK()
		s.expectAlarms(3)
		wait(5 * time.Minute)
		rev := s.FrontEnd().DB().Rev()
		wait(20 * time.Minute)
		if s.expect(byState, "2 InService"); s.FrontEnd().DB().Rev() != rev {
			t.Error("a settled group caused writes")
		}
		s.holdLoad(120, 2, 2, 5)

		s.changeAccount(func(a *cloud.Account) { a.Limits = cloud.Limits{Set: map[string]int64{"alarms": 4}} })
		s.do(putPolicy + "third" + tracking + builtIn + "PredefinedMetricType=ASGAverageNetworkIn").Fails("LimitExceeded")
		s.expectAlarms(3)
		s.change("DeleteAutoScalingGroup" + web + "ForceDelete=true")
		wait(time.Minute)
		s.expectAlarms(0)
	})
}

func TestInvalidPolicies(t *testing.T) {
	simulate(t, func(s *scalingSite) {
		s.create(0, "")
		requests := tracking + builtIn + "PredefinedMetricType=ALBRequestCountPerTarget"
		for _, tt := range [][2]string{
			{" PolicyType=PredictiveScaling", "not supported"},
			{" ScalingAdjustment=1", "AdjustmentType"},
			{addSome, "ScalingAdjustment"},
			{addSome + "-1 AdjustmentType=ExactCapacity", "negative"},
			{addSome + "1 MinAdjustmentMagnitude=2", "MinAdjustmentMagnitude"},
			{inSteps + policyStep(1, "0", "5", 1), "positive upper bound"},
			{inSteps + policyStep(1, "0", "5", 1) + policyStep(2, "6", "", 2), "gaps"},
			{trackCPU + "Cooldown=60", "Cooldown"},
			{tracking, "predefined"},
			{requests, "ResourceLabel"},
			{requests + builtIn + "ResourceLabel=app/a/1/targetgroup/b/2", "not attached"},
		} {
			s.do(putPolicy+"p"+tt[0]).Fails(validation, tt[1])
		}
	})
}

func TestGroupMetrics(t *testing.T) {
	simulate(t, func(s *scalingSite) {
		first := s.create(3, "")[0]
		s.change("EnterStandby" + web + "ShouldDecrementDesiredCapacity=true InstanceIds.member.1=" + first.ID)
		s.change("PutWarmPool" + web + "MaxGroupPreparedCapacity=6")
		s.do("EnableMetricsCollection" + web + "Granularity=1Minute Metrics.member.1=Other").Fails(validation)
		s.change("EnableMetricsCollection" + web + "Granularity=1Minute")
		s.change("DisableMetricsCollection" + web + "Metrics.member.1=GroupMaxSize")
		wait(2 * time.Minute)
		s.restart(0)
		wait(time.Second)
		minute := time.Now().Truncate(time.Minute)
		for name, want := range map[string]string{"GroupMaxSize": "", "GroupInServiceInstances": "2",
			"GroupStandbyCapacity": "1", "GroupPendingInstances": "0", "WarmPoolWarmedCapacity": "4",
			"GroupAndWarmPoolDesiredCapacity": "6"} {
			got := s.do("cloudwatch:GetMetricStatistics Namespace=AWS/AutoScaling Period=60 Statistics.member.1=Sum "+
				"Dimensions.member.1.Name=AutoScalingGroupName Dimensions.member.1.Value=web MetricName="+name,
				"StartTime", minute.Format(time.RFC3339), "EndTime", minute.Add(time.Minute).Format(time.RFC3339)).OK().Field("Sum")
			if strings.TrimSuffix(got, ".0") != want {
				t.Errorf("%s = %q, want %q", name, got, want)
			}
		}
	})
}

func TestOnePolicyTracksAMetric(t *testing.T) {
	simulate(t, func(s *scalingSite) {
		s.create(0, "")
		load := tracking + custom + "Namespace=App" + custom + "Statistic=Average" + custom + "MetricName="
		for name, metric := range map[string]string{"cpu": trackCPU, "load": load + "Load", "lag": load + "Lag"} {
			s.do(putPolicy + name + metric).OK()
			s.do(putPolicy + name + metric).OK()
			s.do(putPolicy+"second"+metric).Fails(validation, "Only one")
		}
	})
}
