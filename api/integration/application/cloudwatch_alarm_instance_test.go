package application

import (
	"context"
	"testing"
	"time"

	"eucad/api/service/servicetest"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/cloudwatch"
)

// onInstance returns the members of an alarm with an EC2 action.
func onInstance(id, verb string) string {
	return `"Dimensions": [{"Name": "InstanceId", "Value": "` + id + `"}],
		"AlarmActions": ["arn:aws:automate:test-1:ec2:` + verb + `"]`
}

const onCPU = `, "Namespace": "AWS/EC2", "MetricName": "CPUUtilization", "Statistic": "Average"`

func TestInstanceActions(t *testing.T) {
	withAlarms(t, func(s *alarmSite) {
		id := s.launch("DisableApiTermination", "true")
		boot := s.instance(id).Boot
		putAlarm(s.Root, "reboot", onInstance(id, "reboot")).OK()
		s.Root.Query("cloudwatch:SetAlarmState", "AlarmName", "reboot", "StateValue", "ALARM", "StateReason", "r").OK()
		s.restart(time.Minute)
		if s.expectHistory("reboot", "Action", "Successfully"); s.instance(id).Boot != boot+1 {
			t.Errorf("the instance was rebooted %d times", s.instance(id).Boot-boot)
		}

		putAlarm(s.Other, "foreign", onInstance(id, "stop")).OK()
		setState(s.Other, "foreign", "ALARM").OK()
		s.Other.Query("cloudwatch:DescribeAlarmHistory").OK("does not exist")

		putAlarm(s.Root, "busy", onInstance(id, "stop")+onCPU).OK()
		s.changeAccount(func(a *cloud.Account) { a.Suspended = true })
		s.SetLoad(id, 90)
		time.Sleep(3 * time.Minute)
		s.changeAccount(func(a *cloud.Account) { a.Suspended = false })
		setState(s.Root, "busy", "OK").OK()
		time.Sleep(2 * time.Minute)
		s.expectHistory("busy", "Action", "suspended", "Successfully")
		s.Root.Query("ec2:DescribeInstances").OK("<name>stopped</name>")

		putAlarm(s.Root, "end", onInstance(id, "terminate")).OK()
		setState(s.Root, "end", "ALARM").OK()
		s.Root.Query("ec2:ModifyInstanceAttribute", "InstanceId", id, "DisableApiTermination.Value", "false").OK()
		setState(s.Root, "end", "OK").OK()
		setState(s.Root, "end", "ALARM").OK()
		s.expectHistory("end", "Action", "may not be terminated", "Successfully")
		time.Sleep(time.Minute)
		s.Root.Query("ec2:DescribeInstances").OK("<name>terminated</name>")
	})
}

// A kill after EC2's commit leaves the action's row behind, and a restore can bring back an old one.
func TestInterruptedInstanceAction(t *testing.T) {
	withAlarms(t, func(s *alarmSite) {
		id := s.launch()
		boot := s.instance(id).Boot
		fresh := cloudwatch.InstanceAction{ID: "1", ARN: "arn:aws:automate:test-1:ec2:reboot", InstanceID: id,
			Alarm: cloudwatch.Subject{AccountID: s.Root.Account, Name: "a", Type: "MetricAlarm"}, Created: time.Now()}
		old := fresh
		old.ID, old.Created = "2", time.Now().Add(-time.Hour)
		for _, a := range []cloudwatch.InstanceAction{fresh, fresh, old} {
			s.Must(s.Write(s.t.Context(), func(ctx context.Context, tx store.Tx) error {
				return cloudwatch.InstanceActions.Add(ctx, tx, a)
			}))
			time.Sleep(time.Minute)
		}
		if s.expectHistory("a", "Action", "Successfully", "Successfully", "abandoned"); s.instance(id).Boot != boot+1 {
			t.Errorf("the instance was rebooted %d times", s.instance(id).Boot-boot)
		}
	})
}

func TestAlarmGrantsNoPermission(t *testing.T) {
	withAlarms(t, func(s *alarmSite) {
		own, other := s.launch(), s.launch()
		user := s.Root.AddUser("user", servicetest.Policy(`"Effect": "Allow", "Action": "cloudwatch:*", "Resource": "*"`,
			`"Effect": "Allow", "Action": "ec2:StopInstances", "Resource": "arn:aws:ec2:*:*:instance/`+own+`"`))
		putAlarm(user, "a", onInstance(other, "stop")).Fails("AccessDenied")
		putAlarm(user, "a", onInstance(own, "terminate")).Fails("AccessDenied")
		putAlarm(s.Root, "a", onInstance(other, "stop")).OK()
		setState(user, "a", "ALARM").Fails("AccessDenied")
		user.Query("cloudwatch:EnableAlarmActions", "AlarmNames.member.1", "a").Fails("AccessDenied")
		if putAlarm(user, "a", onInstance(own, "stop")).OK(); s.instance(own).State != cloud.Running {
			t.Fatal("checking the permission stopped the instance")
		}
		if setState(user, "a", "ALARM").OK(); s.instance(own).State == cloud.Running {
			t.Error("the user's alarm did not stop the instance")
		}
	})
}

// A silent node is a gap for its guests' metrics, but its loss is a real failure of their system status checks.
func TestLostNode(t *testing.T) {
	withAlarms(t, func(s *alarmSite) {
		id := s.launch("MaintenanceOptions.AutoRecovery", "disabled")
		s.SetLoad(id, 90)
		time.Sleep(2 * time.Minute)
		putAlarm(s.Root, "idle", onInstance(id, "terminate")+onCPU+
			`, "ComparisonOperator": "LessThanThreshold", "TreatMissingData": "breaching"`).OK()
		time.Sleep(time.Minute)
		node := s.instance(id).Node
		s.Must(s.Host(node).Kill())
		if time.Sleep(8 * time.Minute); s.instance(id).Node != node {
			t.Fatal("the instance failed over without an alarm")
		}
		putAlarm(s.Root, "lost", onInstance(id, "recover")+
			`, "Namespace": "AWS/EC2", "MetricName": "StatusCheckFailed_System", "Threshold": 0`).OK()
		time.Sleep(6 * time.Minute)
		s.expectHistory("lost", "Action", "Successfully")
		s.expectHistory("idle", "StateUpdate", "to OK")
		if i := s.instance(id); i.Node == node || i.State != cloud.Running || i.Recovers() {
			t.Errorf("the instance is %s on %s, and would recover again: %v", i.State, i.Node, i.Recovers())
		}
	}, func(o *sim.Options) { o.Lossy = true })
}
