package storage

import (
	"context"
	"slices"
	"testing"
	"time"

	"eucad/api/dlm/wire"
	"eucad/api/service/servicetest"
	"eucad/store"
	"eucad/store/block"
	"eucad/store/cloud"
	"eucad/store/module/deletion"
	"eucad/store/module/dlm"
)

const keepADay = `{"Name": "hourly", "CreateRule": {"Interval": 1}, "RetainRule": {"Interval": 1, "IntervalUnit": "DAYS"}}`

func TestRetentionByCount(t *testing.T) {
	inSite(t, func(s *dlmSite) {
		s.tag(s.volume(), "backup", "no")
		s.tag(s.ec2("snapshotId", "CreateSnapshot", "VolumeId", s.volume()), "dlm:managed", "true")
		id := s.create("VOLUME", keepTwo, "")
		s.skip(0)
		s.wantTags(s.want(0, 0)[1].ID, "aws:dlm:lifecycle-policy-id", id, dlm.FrozenTag, "false: the volume is not attached")
		s.skip(59 * time.Minute)
		s.want(0, 0)
		time.Sleep(time.Minute)
		s.ec2("", "RegisterImage", "Name", "image", "RootDeviceName", "/dev/sda1", "Architecture", "x86_64",
			"VirtualizationType", "hvm", "BlockDeviceMapping.1.DeviceName", "/dev/sda1",
			"BlockDeviceMapping.1.Ebs.SnapshotId", s.want(0, 0, 1)[2].ID)
		s.skip(3 * time.Hour)
		s.want(0, 1, 4)

		s.Volumes.SetDown(block.ErrMissing)
		s.skip(time.Hour)
		s.skip(time.Hour)
		s.want(0, 1, 4, 6)
		s.wantPolicy(id, "ERROR", "missing or damaged")
		s.Volumes.SetDown(nil)
		s.skip(time.Hour)
		s.wantPolicy(id, `"State":"ENABLED"`)
		dlmCall(s.Root, &wire.DeleteLifecyclePolicyInput{PolicyId: &id}).OK()
		s.skip(time.Hour)
		s.want(0, 1, 4, 7) // the owner's, the image's, and two good ones
	})
}

func TestRetentionByAge(t *testing.T) {
	inSite(t, func(s *dlmSite) {
		deleted, untagged := s.volume(), s.volume()
		s.create("VOLUME", keepADay, "")
		s.skip(12 * time.Hour)
		s.wantTags(s.want(0, 0, 12, 12)[0].ID, "aws:dlm:expirationTime", "2000-01-02T00:00")
		s.ec2("", "DeleteVolume", "VolumeId", deleted)
		s.tag(untagged, "backup", "no")
		s.skip(13 * time.Hour)
		s.skip(13 * time.Hour)
		if kept := s.want(0, 12, 12)[0]; kept.VolumeID != untagged {
			s.t.Errorf("the expired snapshot of %s was kept, want that of %s", kept.VolumeID, untagged)
		}
	})
}

func TestRestartDuringARun(t *testing.T) {
	inSite(t, func(s *dlmSite) {
		const volumes = 35
		for range volumes {
			s.volume()
		}
		written := s.FrontEnd().DB().Watch(dlm.KindBackup)
		dlmCall(s.Root, s.request("VOLUME", keepTwo, "")).OK()
		<-written
		s.skip(0)
		s.want(make([]int, volumes)...)
	})
}

func TestRestoreAndClockJumps(t *testing.T) {
	inSite(t, func(s *dlmSite) {
		s.volume()
		s.create("VOLUME", keepTwo, "")
		s.Must(s.Write(s.t.Context(), func(ctx context.Context, tx store.Tx) error {
			_, err := deletion.AfterRestore(ctx, tx, false)
			return err
		}))
		s.skip(time.Hour)
		s.skip(time.Hour)
		s.want(0, 1, 2)
		resume := func() {
			s.Must(s.Write(s.t.Context(), deletion.Disable))
			s.skip(11 * time.Minute)
		}
		resume()
		s.want(1, 2)

		s.offset.Store(int64(9000 * time.Hour))
		time.Sleep(11 * time.Minute)
		s.want(1, 2, 9002)
		s.offset.Store(0)
		s.skip(0)
		s.skip(time.Hour)
		s.skip(time.Hour)
		s.want(1, 2, 3, 4, 9002)
		resume()
		s.want(3, 4)
	})
}

func TestSuspensionAndDisabling(t *testing.T) {
	inSite(t, func(s *dlmSite) {
		suspend := func(on bool) { s.changeAccount(func(a *cloud.Account) { a.Suspended = on }) }
		s.volume()
		id := s.create("VOLUME", keepADay, "")
		s.skip(12 * time.Hour)
		suspend(true)
		s.skip(13 * time.Hour)
		s.want(0, 12)
		suspend(false)
		s.skip(time.Hour)
		s.want(12, 26)
		dlmCall(s.Root, &wire.UpdateLifecyclePolicyInput{PolicyId: &id, State: new("DISABLED")}).OK()
		s.skip(12 * time.Hour)
		dlmCall(s.Root, &wire.UpdateLifecyclePolicyInput{PolicyId: &id, State: new("ENABLED")}).OK()
		s.skip(time.Hour)
		s.want(12, 26, 39)
	})
}

func TestAccountDeletion(t *testing.T) {
	inSite(t, func(s *dlmSite) {
		s.volume()
		s.create("VOLUME", keepTwo, "")
		s.want(0)
		s.changeAccount(func(a *cloud.Account) { a.State = cloud.AccountDeleting })
		s.skip(time.Hour)
		s.want()
		s.Must(s.Read(s.t.Context(), func(ctx context.Context, rx store.Rx) error {
			left, err := rx.Column(ctx, `SELECT id FROM dlm_policy UNION SELECT id FROM dlm_backup`)
			if len(left) > 0 {
				s.t.Errorf("%v are left", left)
			}
			return err
		}))
	})
}

func TestExecutionRole(t *testing.T) {
	inSite(t, func(s *dlmSite) {
		queue := "arn:aws:sqs:test-1:" + s.Root.Account + ":q"
		s.Root.Query("sqs:CreateQueue", "QueueName", "q", "Attribute.1.Name", "Policy", "Attribute.1.Value",
			servicetest.Policy(`"Effect": "Allow", "Action": "sqs:*", "Resource": "*", "Principal": "*"`)).OK()
		s.Root.JSON("events:PutRule", `{"Name": "r", "EventPattern": "{\"source\": [\"aws.dlm\"]}"}`).OK()
		s.Root.JSON("events:PutTargets", `{"Rule": "r", "Targets": [{"Id": "1", "Arn": "`+queue+`"}]}`).OK()
		forbidden, _ := s.volume(), s.volume()
		s.role += "2"
		id := s.create("VOLUME", keepTwo, "")
		s.wantPolicy(id, "ERROR", "role is missing")
		s.Root.JSON("sqs:ReceiveMessage", `{"QueueUrl": "`+queue+`"}`).OK("DLM Policy State Change", id, "role is missing")
		s.want()

		deny := func(action, resource string) {
			s.Root.Query("iam:PutRolePolicy", "RoleName", "default2", "PolicyName", "deny", "PolicyDocument",
				servicetest.Policy(`"Effect": "Deny", "Action": "`+action+`", "Resource": "`+resource+`"`)).OK()
		}
		s.addRole("default2", "")
		deny("ec2:CreateSnapshot", "arn:aws:ec2:*:*:volume/"+forbidden)
		s.skip(11 * time.Minute)
		s.want(0)
		s.wantPolicy(id, "ERROR", "Cannot back up "+forbidden)
		deny("ec2:DeleteSnapshot", "*")
		s.skip(time.Hour)
		s.wantPolicy(id, `"State":"ENABLED"`)
		s.skip(time.Hour)
		s.wantPolicy(id, "ERROR", "Cannot delete "+s.want(0, 1, 1, 2, 2)[0].ID)
	})
}

func TestInstancePolicy(t *testing.T) {
	inSite(t, func(s *dlmSite) {
		included := []string{s.volume(), s.volume()}
		instance := s.instance(append(included, s.tag(s.volume(), "scratch", "yes"))...)
		s.create("INSTANCE", `{"CreateRule": {"Interval": 1, "Times": ["01:00"]}, "RetainRule": {"Count": 1},
				"CopyTags": true, "VariableTags": [{"Key": "of", "Value": "$(instance-id)"}]},
			{"CreateRule": {"CronExpression": "cron(0 1 * * ? *)"}, "RetainRule": {"Count": 1},
				"TagsToAdd": [{"Key": "kind", "Value": "daily"}]}`,
			`, "Parameters": {"ExcludeBootVolume": true, "ExcludeDataVolumeTags": [{"Key": "scratch", "Value": "yes"}]}`)
		s.want()
		s.skip(time.Hour)
		for _, v := range s.want(1, 1) {
			s.wantTags(v.ID, "of", instance, "kind", "daily", "backup", "yes", dlm.FrozenTag, "true")
			if !slices.Contains(included, v.VolumeID) || s.freezes.Load() != 1 {
				s.t.Errorf("got a snapshot of %s after %d freezes, want those of %v after one",
					v.VolumeID, s.freezes.Load(), included)
			}
		}
		s.skip(time.Hour)
		s.skip(time.Hour)
		s.want(1, 1, 3, 3)
	})
}

func TestInstanceWithoutVolumes(t *testing.T) {
	inSite(t, func(s *dlmSite) {
		instance := s.instance()
		s.ec2("", "StopInstances", "InstanceId.1", instance)
		settle()
		s.ec2("", "DetachVolume", "VolumeId", s.ec2("volumeId", "DescribeVolumes"))
		s.wantPolicy(s.create("INSTANCE", keepTwo, ""), "ERROR", "has no EBS volumes")
	})
}

func TestImagePolicy(t *testing.T) {
	for noReboot, frozen := range map[string]string{"true": "true", "false": "false: the instance is not running"} {
		t.Run(noReboot, func(t *testing.T) {
			inSite(t, func(s *dlmSite) {
				s.role = s.addRole("images", "ForAMIManagement")
				s.instance(s.volume())
				id := s.create("INSTANCE", keepTwo, `, "PolicyType": "IMAGE_MANAGEMENT", "Parameters": {"NoReboot": `+noReboot+`}`)
				first := s.Root.Query("ec2:DescribeImages", "Filter.1.Name", "tag:aws:dlm:lifecycle-policy-id",
					"Filter.1.Value.1", id).OK("available").Field("imageId")
				s.skip(time.Hour)
				s.skip(time.Hour)
				s.wantTags(s.want(1, 1, 2, 2)[3].ID, dlm.FrozenTag, frozen)
				if s.Root.Query("ec2:DescribeImages", "ImageId.1", first).Field("imageState") == "available" {
					s.t.Errorf("%s is still registered", first)
				}
				s.Root.Query("ec2:DescribeInstances").OK("running")
			})
		})
	}
}
