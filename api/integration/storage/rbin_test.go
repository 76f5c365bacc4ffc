package storage

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"eucad/api/service/servicetest"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/deletion"
	"eucad/store/module/ec2"
)

func (s *dlmSite) createRetentionRule(resourceType string, days int, more string) *servicetest.Response {
	return s.Root.REST("rbin", http.MethodPost, "/rules", fmt.Sprintf(`{"ResourceType": %q,
		"RetentionPeriod": {"RetentionPeriodUnit": "DAYS", "RetentionPeriodValue": %d} %s}`, resourceType, days, more))
}

// volumeIDs returns the volumes that an action lists.
func (s *dlmSite) volumeIDs(action string) []string {
	return slices.Compact(regexp.MustCompile(`vol-\w+`).FindAllString(s.Root.Query("ec2:"+action).OK().Body, -1))
}

func (s *dlmSite) wantBin(want ...string) {
	s.t.Helper()
	if got := s.volumeIDs("ListVolumesInRecycleBin"); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		s.t.Fatalf("the Recycle Bin has %v, want %v", got, want)
	}
}

// metered returns the usage ledger's last event about a resource.
func (s *dlmSite) metered(id string) (last string) {
	s.Must(s.Read(s.t.Context(), func(ctx context.Context, rx store.Rx) error {
		all, err := rx.Column(ctx, "SELECT lines FROM usage_event ORDER BY seq")
		for line := range strings.Lines(strings.Join(all, "")) {
			if strings.Contains(line, id) {
				last = line
			}
		}
		return err
	}))
	return last
}

func TestSafetyNetKeepsWhatAutomationDeletes(t *testing.T) {
	inSite(t, func(s *dlmSite) {
		image, _, err := s.AddImage(s.t.Context(), s.Root.Account, "base", 1)
		s.Must(err)
		query := func(line string, more ...string) *servicetest.Response {
			s.t.Helper()
			defer settle()
			f := strings.Fields(line)
			return s.Root.Query(f[0], append(f[1:], more...)...).OK()
		}
		query("ec2:CreateLaunchTemplate LaunchTemplateName web LaunchTemplateData.InstanceType t2.nano " +
			"LaunchTemplateData.ImageId " + image.ID)
		launch := func() string {
			return query("ec2:RunInstances MinCount 1 MaxCount 1 LaunchTemplate.LaunchTemplateName web").Field("instanceId")
		}
		var kept []string
		deletes := func(line string) {
			s.t.Helper()
			doomed := s.volumeIDs("DescribeVolumes")
			query(line)
			if left := s.volumeIDs("DescribeVolumes"); len(doomed) == 0 || len(left) > 0 {
				s.t.Fatalf("%s: of the volumes %v, %v are left", line, doomed, left)
			}
			kept = append(kept, doomed...)
			s.wantBin(kept...)
		}

		query("ec2:TerminateInstances InstanceId.1 " + launch())
		query("ec2:DeleteVolume VolumeId " + s.volume())
		s.wantBin()

		query("autoscaling:CreateAutoScalingGroup AutoScalingGroupName g MinSize 0 MaxSize 1 DesiredCapacity 1 " +
			"AvailabilityZones.member.1 test-1a LaunchTemplate.LaunchTemplateName web")
		deletes("autoscaling:SetDesiredCapacity AutoScalingGroupName g DesiredCapacity 0")

		const spec, capacity = " LaunchTemplateConfigs.1.LaunchTemplateSpecification.", " TargetCapacitySpecification."
		fleet := query("ec2:CreateFleet Type maintain" + spec + "LaunchTemplateName web" + spec + "Version 1" +
			capacity + "TotalTargetCapacity 1" + capacity + "DefaultTargetCapacityType on-demand").Field("fleetId")
		deletes("ec2:ModifyFleet FleetId " + fleet + capacity + "TotalTargetCapacity 0")

		query("cloudwatch:PutMetricAlarm AlarmName idle Namespace AWS/EC2 MetricName CPUUtilization Statistic Average " +
			"Period 300 EvaluationPeriods 1 Threshold 200 ComparisonOperator GreaterThanThreshold " +
			"AlarmActions.member.1 arn:aws:automate:test-1:ec2:terminate " +
			"Dimensions.member.1.Name InstanceId Dimensions.member.1.Value " + launch())
		deletes("cloudwatch:SetAlarmState AlarmName idle StateValue ALARM StateReason test")

		query("cloudformation:CreateStack StackName s TemplateBody", `{"Resources": {
			"V": {"Type": "AWS::EC2::Volume", "Properties": {"AvailabilityZone": "test-1a", "Size": 1}},
			"I": {"Type": "AWS::EC2::Instance", "Properties": {"InstanceType": "t2.nano", "ImageId": "`+image.ID+`"}}}}`)
		deletes("cloudformation:DeleteStack StackName s")

		s.changeAccount(func(a *cloud.Account) { a.Limits = cloud.Limits{Set: map[string]int64{"gp3-gib": 1}} })
		query("ec2:RestoreVolumeFromRecycleBin VolumeId " + kept[0])
		s.Root.Query("ec2:RestoreVolumeFromRecycleBin", "VolumeId", kept[1]).Fails("VolumeLimitExceeded")
		if out, in := s.metered(kept[0]), s.metered(kept[1]); !strings.Contains(out, "gp3") || strings.Contains(in, "gp3") {
			s.t.Errorf("the ledger has %s for a restored volume, and %s for one in the bin", out, in)
		}
		s.Root.Query("ec2:ListVolumesInRecycleBin").OK("<recycleBinExitTime>2000-01-04T")
	})
}

func TestSafetyNetKeepsExpiredSnapshots(t *testing.T) {
	inSite(t, func(s *dlmSite) {
		s.volume()
		s.create("VOLUME", keepTwo, "")
		first := s.want(0)[0].ID
		s.skip(time.Hour)
		s.ec2("", "LockSnapshot", "SnapshotId", s.want(0, 1)[1].ID, "LockMode", "governance", "LockDuration", "1")
		s.skip(time.Hour)
		s.want(1, 2)
		s.ec2("", "RestoreSnapshotFromRecycleBin", "SnapshotId", first)
		s.skip(time.Hour)
		s.want(0, 1, 2, 3) // the policy deletes neither a restored nor a locked snapshot
	})
}

func TestRetentionRules(t *testing.T) {
	inSite(t, func(s *dlmSite) {
		const keep = `, "ResourceTags": [{"ResourceTagKey": "keep", "ResourceTagValue": "long"}]`
		const scratch = `, "ExcludeResourceTags": [{"ResourceTagKey": "scratch"}]`
		s.createRetentionRule("EBS_VOLUME", 8, "").Fails("ValidationException", "1 to 7")
		s.createRetentionRule("EBS_VOLUME", 1, keep+scratch).Fails("ValidationException", "both")
		s.createRetentionRule("EBS_VOLUME", 1, scratch).OK()
		long := s.createRetentionRule("EBS_VOLUME", 5, keep).OK().Field("Identifier")
		for range 4 {
			s.createRetentionRule("EC2_IMAGE", 30, keep).OK()
		}
		s.createRetentionRule("EC2_IMAGE", 30, keep).Fails("ServiceQuotaExceededException")
		listed := s.Root.REST("rbin", http.MethodPost, "/list-rules", `{"ResourceType": "EBS_VOLUME"`+keep+`}`).OK(long)
		if strings.Count(listed.Body, "Identifier") != 1 {
			s.t.Errorf("ListRules = %s, want one rule", listed.Body)
		}

		plain, tagged := s.tag(s.volume(), "keep", "other"), s.tag(s.volume(), "keep", "long")
		for _, id := range []string{plain, tagged, s.tag(s.volume(), "scratch", "any")} {
			s.ec2("", "DeleteVolume", "VolumeId", id)
		}
		s.Root.REST("rbin", http.MethodDelete, "/rules/"+long, "").OK()
		s.wantBin(plain, tagged)
		s.Root.Query("ec2:ListVolumesInRecycleBin", "VolumeId.1", plain).OK("ExitTime>2000-01-02T")
		s.Root.Query("ec2:ListVolumesInRecycleBin", "VolumeId.1", tagged).OK("ExitTime>2000-01-06T")
		s.changeAccount(func(a *cloud.Account) { a.Limits = cloud.Limits{Set: map[string]int64{"gp2-gib": 2}} })
		s.Root.Query("ec2:CreateVolume", "AvailabilityZone", "test-1a", "Size", "1").Fails("VolumeLimitExceeded")

		user := s.Root.AddUser("user", servicetest.Policy(`"Effect": "Allow", "Action": "ec2:Restore*", "Resource": "*",
			"Condition": {"StringEquals": {"aws:ResourceTag/keep": "long", "ec2:VolumeType": "gp2"}}`))
		user.Query("ec2:RestoreVolumeFromRecycleBin", "VolumeId", plain).Fails("UnauthorizedOperation")
		user.Query("ec2:RestoreVolumeFromRecycleBin", "VolumeId", tagged).OK()
	})
}

func TestLocksOutlastAClockJump(t *testing.T) {
	inSite(t, func(s *dlmSite) {
		lock := func(days int) string {
			return fmt.Sprintf(`"LockConfiguration": {"UnlockDelay": {"UnlockDelayUnit": "DAYS", "UnlockDelayValue": %d}}`, days)
		}
		s.createRetentionRule("EC2_IMAGE", 1, `, "ResourceTags": [{"ResourceTagKey": "a"}], `+lock(8)).
			Fails("ValidationException", "cannot be locked")
		id := s.createRetentionRule("EC2_IMAGE", 1, ", "+lock(8)).OK(`"locked"`).Field("Identifier")
		rule := func(method, path, body string) *servicetest.Response {
			return s.Root.REST("rbin", method, "/rules/"+id+path, body)
		}
		rule(http.MethodPatch, "", `{"Description": "new"}`).Fails("ConflictException")
		rule(http.MethodPatch, "/unlock", "").OK("pending_unlock", "LockEndTime")
		rule(http.MethodPatch, "/lock", "{"+lock(7)+"}").Fails("ConflictException", "stays 8 days")
		snapshot := s.ec2("snapshotId", "CreateSnapshot", "VolumeId", s.volume())
		s.ec2("", "LockSnapshot", "SnapshotId", snapshot, "LockMode", "compliance", "LockDuration", "8", "CoolOffPeriod", "1")

		s.skip(400 * 24 * time.Hour) // to the front end, this looks like a jump
		rule(http.MethodDelete, "", "").Fails("ConflictException")
		s.Root.Query("ec2:UnlockSnapshot", "SnapshotId", snapshot).Fails("OperationNotPermitted")
		s.Root.Query("ec2:DeleteSnapshot", "SnapshotId", snapshot).Fails("SnapshotLocked", "deletions resume")
		err := s.Read(s.t.Context(), func(ctx context.Context, rx store.Rx) error {
			return ec2.CheckNoLocks(ctx, rx, s.Root.Account)
		})
		if cloud.FaultCode(err) != "OperationNotPermitted" {
			s.t.Errorf("the check before the account's deletion returns %v", err)
		}

		_, err = deletion.Watch(s.t.Context(), s.FrontEnd().DB()).Resume(s.t.Context(), false)
		s.Must(err)
		rule(http.MethodDelete, "", "").OK()
		s.Root.Query("ec2:DescribeLockedSnapshots").OK("expired")
		s.ec2("", "DeleteSnapshot", "SnapshotId", snapshot)
	})
}

func TestRestoreFromTheBinObeysABlockOfPublicAccess(t *testing.T) {
	inSite(t, func(s *dlmSite) {
		s.createRetentionRule("EBS_SNAPSHOT", 1, "").OK()
		id := s.ec2("snapshotId", "CreateSnapshot", "VolumeId", s.volume())
		s.ec2("", "ModifySnapshotAttribute", "SnapshotId", id, "CreateVolumePermission.Add.1.Group", "all")
		s.ec2("", "DeleteSnapshot", "SnapshotId", id)
		s.ec2("", "EnableSnapshotBlockPublicAccess", "State", "block-new-sharing")
		s.ec2("", "RestoreSnapshotFromRecycleBin", "SnapshotId", id)
		s.Other.Query("ec2:DescribeSnapshots", "SnapshotId.1", id).Fails("InvalidSnapshot.NotFound")
	})
}
