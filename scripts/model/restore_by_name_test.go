package model

import (
	"regexp"
	"strings"
	"testing"
)

func (a *account) tag(id, key, value string) {
	a.ec2("CreateTags", "ResourceId.1="+id, "Tag.1.Key="+key, "Tag.1.Value="+value)
}

func TestRestoreInstanceByName(t *testing.T) {
	t.Parallel()
	c := newCloud(t).boot()
	a, g := c.admin, newDiskUser(c)
	scratch := a.ec2("CreateVolume", "AvailabilityZone="+zone, "Size=1").VolumeID
	a.awaitVolume(scratch, "available")
	a.tag(scratch, "eucad:backup", "false")
	a.tag(g.instance, "Name", "database")
	a.tag(g.root, "Name", "system")
	backup, saved := c.eucad("backup", "--to", c.path("backups")), g.content
	c.wantOutput("backup show "+backup, "admin +instance +"+g.instance+" +database .* 20.*",
		"admin +volume +"+g.root+" +system +"+g.instance+" "+rootDevice+" +20.*", "admin +volume +"+scratch+" .* none$")
	g.use()
	c.wantError("restore --instance database "+backup, "exists")
	a.ec2("TerminateInstances", "InstanceId.1="+g.instance)
	a.awaitInstance(g.instance, "terminated")

	c.wantParts(c.eucad("restore", "--dry-run", "--volume", "system", backup), "Would restore "+g.root)
	c.wantParts(c.eucad("restore", "--dry-run", "--instance", "database", backup), "Would restore the instance", g.root)
	a.awaitInstance(g.instance, "terminated")
	out := c.eucad("restore", "--instance", "database", backup)
	a.awaitInstance(g.instance, "stopped")
	a.ec2("StartInstances", "InstanceId.1="+g.instance)
	a.awaitInstance(g.instance, "running")
	g.root, g.content = regexp.MustCompile(`returns as (vol-\w+)`).FindStringSubmatch(out)[1], saved
	g.use()
	c.eucad("check", "--deep")
}

func TestRestoreAllThatAnAccountHasLost(t *testing.T) {
	t.Parallel()
	c := newCloud(t).boot()
	a, data, content := c.admin, randomBytes(1, 50<<10), randomDisk(2)
	for _, path := range []string{"/bucket", "/gone"} {
		a.call("s3", "PUT", path, nil)
	}
	for _, path := range []string{"/bucket/kept", "/bucket/deleted", "/gone/object"} {
		a.call("s3", "PUT", path, data)
	}
	snapshot, volume := a.putSnapshot(content, false), a.ec2("CreateVolume", "AvailabilityZone="+zone, "Size=1").VolumeID
	a.awaitVolume(volume, "available")
	a.putSecret("deleted", "precious")
	a.putSecret("changed", "old")
	backup := c.eucad("backup", "--to", c.path("backups"))
	c.wantParts(c.eucad("restore", "--deleted", "admin", backup), "has lost nothing")

	for _, path := range []string{"/bucket/deleted", "/gone/object", "/gone"} {
		a.call("s3", "DELETE", path, nil)
	}
	a.makePublic("bucket")
	a.ec2("DeleteSnapshot", "SnapshotId="+snapshot)
	a.ec2("DeleteVolume", "VolumeId="+volume)
	a.call("ssm", "POST", "/", []byte(`{"Name":"deleted"}`), "X-Amz-Target=AmazonSSM.DeleteParameter")
	a.putSecret("changed", "new")
	if out := c.eucad("restore", "--deleted", "admin", "--dry-run", backup); strings.Count(out, "Would restore") != 5 {
		t.Errorf("the dry run:\n%s", out)
	}
	a.wantFailure("/gone/object", "NoSuchBucket")

	c.wantParts(c.eucad("restore", "--deleted", "admin", backup), "Restored "+volume)
	a.wantSnapshot(snapshot, content)
	a.wantSecret("deleted", "precious")
	a.wantSecret("changed", "new")
	a.wantObjectData("/gone/object", data)
	a.wantObjectData("/bucket-restored/deleted", data)
	a.wantPublic("/bucket-restored/deleted", false)
	a.wantFailure("/bucket-restored/kept", "NoSuchKey")
	a.wantFailure("/bucket/deleted", "NoSuchKey")
	if out, _ := c.try("restore", "--deleted", "admin", backup); len(a.ec2("DescribeVolumes").Volumes) != 1 {
		t.Errorf("a repeated restore has copied the volume again:\n%s", out)
	}
	c.eucad("check", "--deep")
}
