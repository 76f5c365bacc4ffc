package model

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"eucad/scripts/tier"
)

// recycle detaches a volume, and deletes it into the Recycle Bin.
func (a *account) recycle(volume string) {
	a.c.eucad("recycle-bin", "set", "--clients")
	a.ec2("DetachVolume", "VolumeId="+volume)
	a.awaitVolume(volume, "available")
	a.ec2("DeleteVolume", "VolumeId="+volume)
	a.c.eucad("recycle-bin", "set", "--clients=false")
}

func (a *account) addVolume(instance, device string, gib int) string {
	id := a.field("CreateVolume", "volumeId", "AvailabilityZone="+region+"a", fmt.Sprint("Size=", gib))
	a.attach(id, instance, device)
	return id
}

func (m *model) recycleVolume() string {
	v := pick(m, filter(m.volumes, func(v *volume) bool { return v.device != rootDevice }))
	if v == nil {
		return ""
	}
	a := v.instance.owner
	a.recycle(v.id)
	a.ec2("RestoreVolumeFromRecycleBin", "VolumeId="+v.id)
	a.attach(v.id, v.instance.id, v.device)
	return v.id
}

func TestRecycleBinKeepsBytes(t *testing.T) {
	t.Parallel()
	c := newCloud(t).boot()
	a := c.admin
	image, _ := c.importImage("plain", patternDisk(seedImage))
	doomed, volumes := a.launch(image, "BlockDeviceMapping.1.DeviceName="+rootDevice,
		"BlockDeviceMapping.1.Ebs.Encrypted=true")
	root, snapshot := volumes[rootDevice], a.putSnapshot(randomDisk(1), true)
	c.writeSeed(root, doomed, 10)
	c.eucad("instance", "terminate", "--yes", doomed)
	a.awaitInstance(doomed, "terminated")
	c.wantError("recycle-bin set --period 3", "from 1h to 365d")
	c.wantParts(c.eucad("recycle-bin", "set", "--period", "7d", "--clients"), "7d, for all deletions")
	a.ec2("DeleteSnapshot", "SnapshotId="+snapshot)
	a.ec2("DeregisterImage", "ImageId="+image)

	c.restoreAndStart("--rewind", c.eucad("backup", "--all", "--snapshot-volumes", "--to", c.path("backups")))
	c.awaitOrphanSearch()
	c.eucad("deletions", "resume")
	c.wantCheckPasses()
	c.wantParts(c.eucad("recycle-bin", "list"), root, doomed, snapshot, image)
	a.ec2("RestoreImageFromRecycleBin", "ImageId="+image)
	a.ec2("RestoreSnapshotFromRecycleBin", "SnapshotId="+snapshot)
	a.ec2("RestoreVolumeFromRecycleBin", "VolumeId="+root)
	instance, _ := a.launch(image)
	a.attach(root, instance, "/dev/sdf")
	c.wantVolume(root, instance, patternDisk(seedImage, 10))
	a.wantSnapshot(snapshot, randomDisk(1))

	awaitVolumes := func(n int) {
		c.await("the data is deleted", func() error {
			if left := c.files("head/volumes/vol-*"); len(left) != n {
				return fmt.Errorf("the head has %v", left)
			}
			return nil
		})
	}
	c.wantError("recycle-bin purge --yes "+root, "is not in the Recycle Bin")
	a.recycle(root)
	c.wantParts(c.eucad("recycle-bin", "purge", "--yes", "--all"), root)
	awaitVolumes(1)
	a.recycle(a.addVolume(instance, "/dev/sdf", 1))
	c.wantParts(c.eucad("recycle-bin", "set", "--period", "off"), "off")
	c.eucad("instance", "terminate", "--yes", instance)
	awaitVolumes(1)
	c.eucad("account", "delete", "--now", "--yes", "admin")
	awaitVolumes(0)
}

func TestRecycleBinYieldsToGuests(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	c.must(os.Mkdir(c.head.dir, 0o711))
	if err := syscall.Mount("tmpfs", c.head.dir, "tmpfs", 0, "size=128m,mode=711"); err != nil {
		t.Skipf("a small file system needs root: %v", err)
	}
	defer syscall.Unmount(c.head.dir, syscall.MNT_DETACH)
	a := c.boot().admin
	image, _ := c.importImage("plain", patternDisk(seedImage))
	instance, _ := a.launch(image)
	fill := func(mib int64) string {
		id := a.addVolume(instance, "/dev/sdf", 1)
		for n := range mib {
			c.writeVolume(id, instance, nbdWrite, n<<20, randomBytes(1, 1<<20))
		}
		return id
	}
	older := fill(60)
	a.recycle(older)
	newer := fill(10)
	a.recycle(newer)
	fill(70) // which fits only without the older one
	if list := c.eucad("recycle-bin", "list"); strings.Contains(list, older) || !strings.Contains(list, newer) {
		t.Errorf("the bin should have only %s:\n%s", newer, list)
	}
	c.wantParts(c.eucad("recycle-bin", "status"), "1 for lack of space")
	c.wantParts(fmt.Sprint(c.try("doctor")), "entries were purged early")
}

// BenchmarkRecycleBin compares the median times for a volume of 1 TiB with 256 MiB of data, and an empty one of 1 GiB.
func BenchmarkRecycleBin(b *testing.B) {
	c := newCloud(b).boot()
	a := c.admin
	image, _ := c.importImage("plain", patternDisk(seedImage))
	instance, _ := a.launch(image)
	small, large := a.addVolume(instance, "/dev/sdf", 1), a.addVolume(instance, "/dev/sdg", 1024)
	for n := range int64(256) {
		c.writeVolume(large, instance, nbdWrite, n<<32, randomBytes(1, 1<<20))
	}
	a.recycle(small)
	a.recycle(large)
	c.eucad("recycle-bin", "set", "--clients")
	const in, out = "DeleteVolume", "RestoreVolumeFromRecycleBin"
	times := map[string][]time.Duration{}
	for b.Loop() {
		for _, id := range []string{small, large} {
			for _, action := range []string{out, in} {
				start := time.Now()
				a.ec2(action, "VolumeId="+id)
				times[action+id] = append(times[action+id], time.Since(start))
			}
		}
	}
	median := func(key string) float64 { return slices.Sorted(slices.Values(times[key]))[b.N/2].Seconds() }
	b.ReportMetric(median(in+large)/median(in+small), "in-x-small")
	b.ReportMetric(median(out+large)/median(out+small), "out-x-small")
}

// The account carol is newer than the backup, with all its protections.
func TestProtectionsOutlastARestore(t *testing.T) {
	tier.Require(t, tier.Long)
	t.Parallel()
	c := newCloud(t).boot()
	image, _ := c.importImage("plain", patternDisk(seedImage))
	instance, volumes := c.admin.launch(image)
	backup := c.backUpStore()
	c.eucad("instance", "terminate", "--yes", instance)
	c.admin.awaitInstance(instance, "terminated")
	c.eucad("account", "create", "carol")
	a := c.account("carol")
	a.call("rbin", "POST", "/rules", []byte(`{"ResourceType": "EBS_SNAPSHOT",
		"RetentionPeriod": {"RetentionPeriodUnit": "DAYS", "RetentionPeriodValue": 1}}`))
	locked, retained := a.putSnapshot(randomDisk(1), false), a.putSnapshot(randomDisk(2), false)
	a.ec2("LockSnapshot", "SnapshotId="+locked, "LockMode=compliance", "LockDuration=1")
	a.ec2("DeleteSnapshot", "SnapshotId="+retained)

	c.restoreAndStart("--rewind", backup)
	c.awaitOrphanSearch()
	c.wantError("orphan remove --yes "+locked, "is locked until")
	c.wantError("orphan remove --yes "+retained, "kept by a retention rule")
	c.eucad("orphan", "adopt", locked)
	c.eucad("orphan", "adopt", retained)
	c.wantError("account delete --now --yes carol", "locked in compliance mode")
	c.account("carol").ec2("DeleteSnapshot", "SnapshotId="+retained)
	c.admin.ec2("TerminateInstances", "InstanceId.1="+instance)
	c.admin.awaitInstance(instance, "terminated")
	c.wantParts(c.eucad("recycle-bin", "list"), retained)
	c.admin.awaitVolume(volumes[rootDevice], "available") // the hold has cleared DeleteOnTermination
}

func TestRestoredAccountKeepsItsBin(t *testing.T) {
	tier.Require(t, tier.Long)
	t.Parallel()
	c := newCloud(t).boot()
	c.eucad("recycle-bin", "set", "--clients")
	snapshot := c.bob.putSnapshot(randomDisk(1), false)
	c.bob.ec2("DeleteSnapshot", "SnapshotId="+snapshot)
	backup := c.backUpAll()
	c.eucad("account", "delete", "--now", "--yes", "bob")
	c.eucad("restore", "--account", "bob", backup)
	c.eucad("account", "resume", "bob")
	bob := c.account("bob")
	bob.ec2("RestoreSnapshotFromRecycleBin", "SnapshotId="+snapshot)
	bob.wantSnapshot(snapshot, randomDisk(1))
}
