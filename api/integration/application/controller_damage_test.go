package application

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"eucad/api/service/servicetest"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/base/clock"
)

// A damageSite has one account whose row is damaged, and the account Root, whose work must finish all the same.
type damageSite struct{ mishapSite }

// skip lets time pass at once, as downtime that the operator accepts.
func (s *damageSite) skip(d time.Duration) {
	s.restartAhead(time.Duration(s.ahead.Load()) + d)
	s.operator("POST /deletions/resume")
	wait(2 * time.Minute)
}

// expectRows counts Root's rows in a table. Its name may be followed by AND and a condition.
func (s *damageSite) expectRows(table string, want int64) {
	s.t.Helper()
	table, condition, _ := strings.Cut(table, " ")
	var got int64
	s.Must(s.Read(s.t.Context(), func(ctx context.Context, rx store.Rx) error {
		return rx.Row(ctx, "SELECT COUNT(*) FROM "+table+" WHERE account_id = ? "+condition, s.Root.Account).Scan(&got)
	}))
	if got != want {
		s.t.Fatalf("%s has %d rows %s, want %d", table, got, condition, want)
	}
}

// damagedRows have a row for each controller that is due before any other, and some work for the other account.
var damagedRows = map[string]struct {
	table, columns, values string
	work                   func(s *damageSite)
}{
	"secrets": {"secretsmanager_secret", ", name, expires", ", 'bad', 1", func(s *damageSite) {
		s.Root.JSON("secretsmanager:CreateSecret", `{"Name": "old"}`).OK()
		s.Root.JSON("secretsmanager:DeleteSecret", `{"SecretId": "old", "RecoveryWindowInDays": 7}`).OK()
		s.expectRows("secretsmanager_secret", 1)
		s.skip(8 * day)
		s.expectRows("secretsmanager_secret", 0)
	}},
	"function code": {"lambda_code", ", size, expires", ", 1, 1", func(s *damageSite) {
		const code = "UEsDBBQAAAAAAAAAIQAAAAAAAAAAAAAAAAABAAAAYVBLAQIUAxQAAAAAAAAAIQAAAAAAAAAAAAAAAAABAAAAAAAA" +
			"AAAAAACAAQAAAABhUEsFBgAAAAABAAEALwAAAB8AAAAAAA==" // a ZIP file with one empty file
		s.Root.REST("lambda", "POST", "/2018-10-31/layers/old/versions", `{"Content": {"ZipFile": "`+code+`"}}`).OK()
		s.Root.REST("lambda", "DELETE", "/2018-10-31/layers/old/versions/1", "").OK()
		s.skip(2 * day)
		s.expectRows("lambda_code", 1)
		s.skip(4 * day)
		s.expectRows("lambda_code", 0)
	}},
	"KMS keys": {"kms_key", ", managed, due", ", 0, 1", func(s *damageSite) {
		key := fmt.Sprintf(`{"KeyId": %q`, s.Root.JSON("kms:CreateKey", "{}").OK().Field("KeyId"))
		s.Root.JSON("kms:ScheduleKeyDeletion", key+`, "PendingWindowInDays": 7}`).OK()
		s.skip(8 * day)
		s.Root.JSON("kms:DescribeKey", key+"}").Fails("NotFoundException")
	}},
	"certificates": {"acm_certificate", ", due", ", 1", func(s *damageSite) {
		request(s.Root, "www.example.com").OK()
		s.expectRows("acm_certificate AND due > 0", 1)
		s.skip(4 * day)
		s.expectRows("acm_certificate AND due = 0", 1) // its validation has timed out
	}},
	"lifecycle policies": {"dlm_policy", ", due, planned", ", 1, 1", func(s *damageSite) {
		role := s.do("iam:CreateRole RoleName=dlm", "AssumeRolePolicyDocument", servicetest.Policy(
			`"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": "dlm.amazonaws.com"}`)).OK().Field("Arn")
		s.do("iam:AttachRolePolicy RoleName=dlm " +
			"PolicyArn=arn:aws:iam::aws:policy/service-role/AWSDataLifecycleManagerServiceRole").OK()
		volume := s.change("ec2:CreateVolume AvailabilityZone=test-1a Size=1").Field("volumeId")
		s.do("ec2:CreateTags Tag.1.Key=backup Tag.1.Value=yes ResourceId.1=" + volume).OK()
		s.Root.REST("dlm", http.MethodPost, "/policies", `{"Description": "d", "State": "ENABLED", "ExecutionRoleArn": "`+
			role+`", "PolicyDetails": {"ResourceTypes": ["VOLUME"], "TargetTags": [{"Key": "backup", "Value": "yes"}],
			"Schedules": [{"Name": "hourly", "CreateRule": {"Interval": 1}, "RetainRule": {"Count": 2}}]}}`).OK()
		s.skip(2 * time.Hour)
		s.do("ec2:DescribeSnapshots Owner.1=self").OK(volume)
	}},
	"event schedules": {"events_schedule", ", due", ", 1", func(s *damageSite) {
		me := user{s.Root, s.t}
		queue := me.queue("q")
		me.call("PutRule", "Name", "r", "ScheduleExpression", "rate(1 minute)").OK()
		me.putTargets("r", target(queue)).OK()
		wait(200 * time.Second)
		me.expect(queue, "Scheduled Event", "Scheduled Event", "Scheduled Event")
	}},
	"scheduled actions": {"autoscaling_scheduled_action", ", group_id, due", ", 'bad', 1", func(s *damageSite) {
		s.create(0, "")
		s.change("PutScheduledUpdateGroupAction" + web + "DesiredCapacity=1 ScheduledActionName=grow StartTime=" +
			s.in(time.Minute))
		wait(2 * time.Minute)
		s.expect(byState, "1 InService")
	}},
	"associations": {"ssm_association", ", due, planned", ", 1, 1", func(s *damageSite) {
		agents := newAgentSite(s.scalingSite)
		agent := agents.launch("web")
		agents.associate(s.now().Add(time.Minute).Format("at(2006-01-02T15:04:05)"))
		wait(time.Minute)
		agent.finish("Success", "")
	}},
	"commands": {"ssm_invocation", ", sort_key, command_id, instance_id, queued, due", ", '', 'bad', 'i-1', 0, 1",
		func(s *damageSite) {
			agent := newAgentSite(s.scalingSite).launch("web")
			command := agent.send()
			agent.finish("Success", "")
			agent.expect(command, "Success")
		}},
	"command history": {"ssm_command", ", sort_key, association_id, ended", ", '', '', 1", func(s *damageSite) {
		agent := newAgentSite(s.scalingSite).launch("web")
		agent.send()
		agent.finish("Success", "")
		s.expectRows("ssm_command", 1)
		s.skip(40 * day)
		s.skip(time.Hour)
		s.expectRows("ssm_command", 0)
	}},
	"subscriptions": {"sns_subscription", ", topic, expires", ", 'bad', 1", func(s *damageSite) {
		topic := s.do("sns:CreateTopic Name=news").OK().Field("TopicArn")
		s.do("sns:Subscribe Protocol=sqs TopicArn=" + topic + " Endpoint=" + user{s.Other, s.t}.queue("q")).OK("pending")
		s.expectRows("sns_subscription", 1)
		s.skip(3 * day)
		s.expectRows("sns_subscription", 0)
	}},
	"alarm actions": {"cloudwatch_action", "", "", func(s *damageSite) {
		id := s.launch().ID
		putAlarm(s.Root, "idle", onInstance(id, "stop")).OK()
		setState(s.Root, "idle", "ALARM").OK()
		wait(10 * time.Second)
		s.do("ec2:DescribeInstances InstanceId.1=" + id).OK("<name>stopped</name>")
	}},
	"fleets": {"fleet", ", open, due", ", 1, 1", func(s *damageSite) {
		fleet := s.change(createFleet).Field("fleetId")
		first := s.do("ec2:DescribeFleetInstances FleetId=" + fleet).OK().Field("instanceId")
		s.change("ec2:TerminateInstances InstanceId.1=" + first)
		wait(10 * time.Second)
		if id := s.do("ec2:DescribeFleetInstances FleetId=" + fleet).OK("i-").Field("instanceId"); id == first {
			s.t.Error("the fleet has not replaced its instance")
		}
	}},
	"dedicated hosts": {"dedicated_host", ", state", ", 'available'", func(s *damageSite) {
		host := s.change("ec2:AllocateHosts AvailabilityZone=test-1a InstanceFamily=t3 Quantity=1").Field("item")
		s.do("ec2:ReleaseHosts HostId.1=" + host).OK()
		s.expectRows("dedicated_host", 1)
		s.skip(2 * time.Hour)
		s.expectRows("dedicated_host", 0)
	}},
	"capacity reservations": {"capacity_reservation", ", state, due, missing, device_model, devices, slot_cpus",
		", 'active', 1, 0, '', 0, 1", func(s *damageSite) {
			s.change("ec2:CreateCapacityReservation InstanceType=t2.nano InstancePlatform=Linux/UNIX InstanceCount=1 " +
				"AvailabilityZone=test-1a EndDateType=limited EndDate=" + s.in(10*time.Minute))
			wait(11 * time.Minute)
			s.do("ec2:DescribeCapacityReservations").OK("<state>expired</state>")
		}},
}

func TestDamagedRowDelaysNoOtherAccount(t *testing.T) {
	t.Parallel()
	for name, tt := range damagedRows {
		t.Run(name, func(t *testing.T) {
			s := &damageSite{}
			simulate(t, func(site *scalingSite) {
				s.scalingSite = site
				s.Must(s.Write(s.t.Context(), func(ctx context.Context, tx store.Tx) error {
					return tx.Exec(ctx, fmt.Sprintf(`INSERT INTO %s (id, account_id, body%s) VALUES ('bad', ?, '[7]'%s)`,
						tt.table, tt.columns, tt.values), s.Other.Account)
				}))
				s.restartAhead(0)
				tt.work(s)
				s.expectDoctor(fmt.Sprintf("the background work %q", name), true)
				s.expectDoctor("of account "+s.Other.Account, true)
				s.expectDoctor("the pass of", false)
			}, func(o *sim.Options) { o.Clock = clock.WithWall(nil, s.now) })
		})
	}
}

func TestEachControllerHasADamagedRow(t *testing.T) {
	t.Parallel()
	for _, s := range servicetest.New(t).FrontEnd().Services() {
		for _, c := range s.Controllers {
			if damagedRows[c.Name].work == nil {
				t.Errorf("add %q to damagedRows", c.Name)
			}
		}
	}
}
