package application

import (
	"context"
	"errors"
	"testing"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

func TestHeldAccountsGiveNoOrders(t *testing.T) {
	simulateRestores(t, func(s *restoreSite) {
		members := s.create(3, "")
		s.expect(byState, "3 InService")
		const schedule = web + "ScheduledActionName=scale-to-zero "
		s.change("PutScheduledUpdateGroupAction" + schedule + "DesiredCapacity=0 StartTime=" +
			time.Now().Add(2*time.Minute).UTC().Format(time.RFC3339))
		watched := s.change("ec2:RunInstances MinCount=1 MaxCount=1" + version + "1").Field("instanceId")
		putAlarm(s.Root, "alarm", onInstance(watched, "terminate")+onCPU+`, "Threshold": 80`).OK()
		saved := s.backUp()
		s.do("DeleteScheduledAction" + schedule).OK()
		s.do("cloudwatch:DeleteAlarms AlarmNames.member.1=alarm").OK()

		s.rewind(saved)
		s.Must(s.Start(s.t.Context()))
		s.SetLoad(watched, 90)
		wait(6 * time.Minute)
		s.Must(s.Stop())
		rows := ec2.ReadReplaced(s.StoreFile()).Instances
		for _, i := range append(members, instance{ID: watched}) {
			if state := rows[i.ID].State; state != cloud.Running {
				s.t.Errorf("%s is %s", i.ID, state)
			}
		}
		s.confirm()
	})
}

func TestRestoreKeepsRefreshCancelled(t *testing.T) {
	simulateRestores(t, func(s *restoreSite) {
		s.create(2, "")
		s.newVersion("InstanceType=t2.micro")
		s.change(refreshTo("2") + "Preferences.InstanceWarmup=0 Preferences.CheckpointDelay=120 " +
			"Preferences.CheckpointPercentages.member.1=50 Preferences.CheckpointPercentages.member.2=100")
		wait(30 * time.Second)
		s.expect(byVersion, "1 v1, 1 v2")
		members, saved := s.instances(), s.backUp()

		s.change("CancelInstanceRefresh" + web)
		s.restore(saved)
		wait(3 * time.Minute)
		s.expectIntact(members...)
		s.do("DescribeInstanceRefreshes" + web).OK("<Status>Cancelled<")
	})
}

// Events outlive a rewind, so their groups and data keys must too.
func TestRewindKeepsLogGroupsAndKeys(t *testing.T) {
	for name, newer := range map[string]bool{"a newer key": false, "a newer group": true} {
		t.Run(name, func(t *testing.T) {
			simulateRestores(t, func(r *restoreSite) {
				s := &logsSite{Site: r.Site, t: r.t.(*testing.T),
					arn: "arn:aws:logs:test-1:" + r.Root.Account + ":log-group:app"}
				create := func() { s.app("CreateLogGroup").OK(); s.web("CreateLogStream").OK() }
				key := s.addKey()
				if !newer {
					create()
				}
				saved := r.backUp()
				if newer {
					create()
				}
				s.app("AssociateKmsKey", "kmsKeyId", key).OK()
				s.put(event(0, "secret")).OK()
				r.restore(saved)
				s.filter("secret")
			})
		})
	}
}

func TestRefusedDiskFailsItsCheckAndReplacesNothing(t *testing.T) {
	simulateRestores(t, func(s *restoreSite) {
		member := s.create(1, "")[0]
		s.expect(byState, "1 InService")
		volume := s.do("ec2:DescribeInstances InstanceId.1=" + member.ID).OK().Field("volumeId")
		s.Must(s.Write(s.t.Context(), func(ctx context.Context, tx store.Tx) error {
			v, _, err1 := ec2.Volumes.Find(ctx, tx, volume)
			i, _, err2 := ec2.Instances.Find(ctx, tx, member.ID)
			v.Epoch-- // as in records that are older than the server's lease
			v.Refused, i.FailedBoot = tx.Now(), i.Boot
			return errors.Join(err1, err2, ec2.Volumes.Put(ctx, tx, v), ec2.Instances.Put(ctx, tx, i))
		}))
		wait(20 * time.Minute)
		s.do("ec2:DescribeInstanceStatus InstanceId.1=" + member.ID).OK("<attachedEbsStatus><details><item><impairedSince>")
		s.expectIntact(member)
	})
}
