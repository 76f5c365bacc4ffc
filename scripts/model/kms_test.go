package model

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
)

// kms calls an action of KMS about a key, or about none. It returns the ARN in the response, if any.
func (a *account) kms(action, key string) (arn string) {
	a.c.t.Helper()
	in := []byte("{}")
	if key != "" {
		in = fmt.Appendf(nil, `{"KeyId":%q}`, key)
	}
	var out struct{ KeyMetadata struct{ Arn string } }
	if body := a.call("kms", "POST", "/", in, "X-Amz-Target=TrentService."+action); len(body) > 0 {
		a.c.must(json.Unmarshal(body, &out))
	}
	return out.KeyMetadata.Arn
}

func (a *account) createKey() (arn string) { return a.kms("CreateKey", "") }

func (a *account) copyUnder(key, snapshot string) string {
	a.c.t.Helper()
	id := a.ec2("CopySnapshot", "SourceRegion="+zone[:len(zone)-1], "SourceSnapshotId="+snapshot, "Encrypted=true",
		"KmsKeyId="+key).SnapshotID
	a.awaitSnapshot(id, "completed")
	return id
}

func (a *account) wantLocked(snapshot string) {
	a.c.t.Helper()
	if _, err := a.readSnapshot(snapshot); err == nil || !strings.Contains(err.Error(), "incorrect state") {
		a.c.t.Fatalf("reading %s under a disabled key: %v", snapshot, err)
	}
}

// Data under KMS keys keeps its bytes through a change of key, a disabled key, a new head and a restore.
func TestKMSKeys(t *testing.T) {
	t.Parallel()
	c := newCloud(t).boot()
	a := c.admin
	first, second := a.createKey(), a.createKey()
	image, _ := c.importImage("plain", patternDisk(seedImage))
	instance, volumes := a.launch(image, "BlockDeviceMapping.1.DeviceName="+rootDevice,
		"BlockDeviceMapping.1.Ebs.Encrypted=true", "BlockDeviceMapping.1.Ebs.KmsKeyId="+first)
	root, want := volumes[rootDevice], patternDisk(seedImage, 10)
	c.writeSeed(root, instance, 10)
	copied := a.copyUnder(second, a.snapshotOf(root))

	// A head without its volumes.key is like one that takes over: it must ask for the data key.
	a.kms("DisableKey", first)
	c.head.stop(syscall.SIGTERM)
	c.must(os.Remove(c.path("head/volumes.key")))
	c.start(c.head)
	c.awaitOrphanSearch()
	c.wantVolume(root, instance, want)
	snapshot := a.snapshotOf(root)
	a.wantLocked(snapshot)
	a.wantSnapshot(copied, want)
	c.wantCheckPasses()
	backup := c.eucad("backup", "--all", "--snapshot-volumes", "--to", c.path("backups"))

	s := newCloud(t)
	s.eucad("restore", "--key", c.path("front/backup.key"), backup[strings.LastIndexByte(backup, '\n')+1:])
	s.start(s.front)
	restored := s.account("admin")
	restored.wantLocked(snapshot)
	restored.kms("EnableKey", first)
	for _, got := range restored.ec2("DescribeSnapshots").Snapshots {
		if got.VolumeID == root || got.ID == copied { // one of them is the backup's
			restored.wantSnapshot(got.ID, want)
		}
	}
}

// Adoption recovers data whose KMS key was created or rotated after the backup.
func TestOrphansUnderNewerKMSKeys(t *testing.T) {
	t.Parallel()
	c := newCloud(t).boot()
	a := c.admin
	rotated := a.createKey()
	image, _ := c.importImage("plain", patternDisk(seedImage))
	instance, _ := a.launch(image)
	want := patternDisk(12)
	plain := a.putSnapshot(want, false)
	backup := c.backUpStore()

	a.kms("RotateKeyOnDemand", rotated)
	newer := a.createKey()
	snapshot := a.copyUnder(rotated, plain)
	volume := a.ec2("CreateVolume", "AvailabilityZone="+zone, "SnapshotId="+plain, "Encrypted=true",
		"KmsKeyId="+newer).VolumeID
	a.awaitVolume(volume, "available")

	c.restoreStore(backup, false)
	c.awaitOrphans(snapshot, volume)
	c.eucad("orphan", "adopt", snapshot)
	c.wantParts(c.eucad("orphan", "adopt", volume), "restored the KMS key "+newer)
	a.wantSnapshot(snapshot, want)
	a.awaitInstance(instance, "running")
	a.attach(volume, instance, "/dev/sdf")
	c.wantVolume(volume, instance, want)
	a.kms("DisableKey", newer)
	a.wantLocked(a.snapshotOf(volume))
	c.wantCheckPasses()
}
