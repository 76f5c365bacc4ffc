package model

import (
	"reflect"
	"testing"
)

// Each of these changes takes something away. No restore may give it back without the operator's confirmation.
func TestRestoreKeepsLaterChanges(t *testing.T) {
	t.Parallel()
	c := newCloud(t).boot()
	a := c.admin
	image, _ := c.importImage("image", patternDisk(seedImage))
	abuser, volumes := a.launch(image)
	stopped, _ := a.launch(image, "UserData=cGFzc3dvcmQ=")
	snapshot := a.putSnapshot(randomDisk(1), false)
	a.tag(stopped, "Role", "scratch")
	a.tag(volumes[rootDevice], "ebs.csi.aws.com/cluster", "true")
	a.putSecret("deleted", "leaked")
	a.call("rbin", "POST", "/rules", []byte(`{"ResourceType": "EBS_SNAPSHOT",
		"RetentionPeriod": {"RetentionPeriodUnit": "DAYS", "RetentionPeriodValue": 1},
		"ResourceTags": [{"ResourceTagKey": "keep", "ResourceTagValue": "yes"}]}`))
	a.ec2("CreateLaunchTemplate", "LaunchTemplateName=web", "LaunchTemplateData.IamInstanceProfile.Name=admin")
	reservation := a.field("CreateCapacityReservation", "capacityReservationId", "InstanceType=t2.nano", "InstanceCount=1",
		"InstancePlatform=Linux/UNIX", "AvailabilityZone="+zone)
	backup := c.eucad("backup", "--to", c.path("backups"))

	a.tag(snapshot, "keep", "yes")
	a.tag(stopped, "Role", "database")
	a.ec2("DeleteTags", "ResourceId.1="+volumes[rootDevice])
	c.eucad("instance", "stop", abuser)
	a.awaitInstance(abuser, "stopped")
	a.stop(stopped)
	a.ec2("ModifyInstanceAttribute", "InstanceId="+stopped, "UserData.Value=bm9uZQ==")
	a.ec2("CancelCapacityReservation", "CapacityReservationId="+reservation)
	a.ec2("ModifyEbsDefaultKmsKeyId", "KmsKeyId="+a.createKey())
	a.ec2("CreateLaunchTemplateVersion", "LaunchTemplateName=web", "LaunchTemplateData.InstanceType=t2.nano")
	a.ec2("ModifyLaunchTemplate", "LaunchTemplateName=web", "SetDefaultVersion=2")
	a.call("ssm", "POST", "/", []byte(`{"Name":"deleted"}`), "X-Amz-Target=AmazonSSM.DeleteParameter")
	c.eucad("account", "limit", "admin", "vcpus=0")
	describe := func() []any {
		return []any{a.leaves("DescribeTags"), a.leaves("DescribeInstances"), a.leaves("DescribeCapacityReservations"),
			a.leaves("DescribeInstanceAttribute", "InstanceId="+stopped, "Attribute=userData"),
			a.leaves("GetEbsDefaultKmsKeyId"), a.leaves("DescribeLaunchTemplates"), c.eucad("account", "limit", "admin"),
			string(a.call("ssm", "POST", "/", []byte(`{}`), "X-Amz-Target=AmazonSSM.DescribeParameters"))}
	}
	want := describe()

	c.loseStoreOnly()
	c.wantParts(c.restoreAndStart(backup), "from the continuous log")
	c.awaitOrphanSearch()
	for n, got := range describe() {
		if !reflect.DeepEqual(got, want[n]) {
			t.Errorf("after the restore:\n%v\nbefore:\n%v", got, want[n])
		}
	}
	a.ec2("DeleteSnapshot", "SnapshotId="+snapshot)
	c.wantParts(c.eucad("recycle-bin", "list"), snapshot)

	c.wantParts(c.rewind(backup), "are held: admin.")
	c.wantAccess(map[string]*account{"admin": a}, false)
	c.awaitOrphanSearch()
	c.wantParts(c.eucad("restore", "--confirm", "--dry-run"), "ec2:DeleteTags", "ssm:DeleteParameter", abuser, "vcpus")
}

func TestBlindRewindReusesNoAddress(t *testing.T) {
	t.Parallel()
	c := newCloud(t).boot()
	image, _ := c.importImage("image", patternDisk(seedImage))
	backup := c.backUpStore()
	newer, _ := c.admin.launch(image)
	used := c.admin.field("DescribeInstances", "ipAddress", "InstanceId.1="+newer)
	c.loseStore()
	c.rewind(backup)
	c.awaitMatch("orphan list", newer)
	c.eucad("restore", "--confirm", "--yes", "bob")
	if got := c.bob.field("AllocateAddress", "publicIp"); got == used || used == "" {
		t.Errorf("bob has got %s, and the newer guest has %q", got, used)
	}
}
