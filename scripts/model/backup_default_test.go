package model

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// bootWithOwnPool is boot with the volumes in the front end's state directory, where --role all has them.
func (c *cloud) bootWithOwnPool() *cloud {
	c.head.args = append(c.head.args, "--volumes", c.poolDir("front/volumes"))
	return c.boot()
}

// The shortest commands bring back every kind of data after the state directory is deleted.
func TestShortBackupSurvivesTheStateDirectory(t *testing.T) {
	t.Parallel()
	c := newCloud(t).bootWithOwnPool()
	a, object := c.admin, randomBytes(1, 100<<10)
	image, _ := c.importImage("plain", patternDisk(seedImage))
	instance, volumes := a.launch(image)
	c.writeSeed(volumes[rootDevice], instance, 10)
	doomed, binned := a.launch(image, "BlockDeviceMapping.1.DeviceName="+rootDevice,
		"BlockDeviceMapping.1.Ebs.Encrypted=true")
	c.writeSeed(binned[rootDevice], doomed, 11)
	c.eucad("instance", "terminate", "--yes", doomed)
	a.awaitInstance(doomed, "terminated")
	snapshot := a.putSnapshot(randomDisk(2), false)
	a.call("s3", "PUT", "/bucket", nil)
	a.call("s3", "PUT", "/bucket/object", object)
	a.sendItems(a.queueStream("queue"), 1)
	logs := a.sendItems(a.logStream(), 2)

	c.eucad("backup", "--to", c.path("backups"))
	backup := c.eucad("backup", "--to", c.path("backups"))
	if got := a.ec2("DescribeSnapshots", "Owner.1=self").Snapshots; len(got) != 3 {
		t.Errorf("the snapshots are %v; want the image's, the owner's, and one of the volume outside the bin", got)
	}
	c.front.stop(syscall.SIGKILL)
	c.head.stop(syscall.SIGKILL)
	for _, name := range []string{"front", "head/volumes.key", "head/node"} {
		c.must(os.RemoveAll(c.path(name)))
	}

	c.wantParts(c.eucad("backup", "verify", c.path("backups")), backup+": full")
	if out := c.restoreCloud(backup); strings.Contains(out, "MISSING") {
		t.Errorf("restore:\n%s", out)
	}
	c.start(c.front)
	c.start(c.head)
	c.await("the volumes are back", func() error {
		if back := c.files("front/volumes/vol-*"); len(back) != 2 {
			return fmt.Errorf("the pool has %v", back)
		}
		_, err := c.try("check")
		return err
	})
	a.awaitInstance(instance, "running")
	c.wantVolume(volumes[rootDevice], instance, patternDisk(seedImage, 10))
	a.ec2("RestoreVolumeFromRecycleBin", "VolumeId="+binned[rootDevice])
	a.attach(binned[rootDevice], instance, "/dev/sdf")
	c.wantVolume(binned[rootDevice], instance, patternDisk(seedImage, 11))
	a.wantSnapshot(snapshot, randomDisk(2))
	a.wantObjectData("/bucket/object", object)
	var received struct{ Messages []struct{ Body string } }
	c.must(a.tryJSON(&received, "sqs:ReceiveMessage", `"QueueUrl": %q`, a.queueURL("queue")))
	if len(received.Messages) != 1 || received.Messages[0].Body != itemText(0) {
		t.Errorf("the queue has %v", received.Messages)
	}
	if got := logs.read(a); !slices.Equal(got, []int{0, 1}) {
		t.Errorf("the log has %v", got)
	}
}

// A pool on its own disk may only be unmounted, so its volumes are not replaced by older data.
func TestRestoreWaitsForAMountedPool(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	pool := c.path("front/volumes")
	c.smallDisk(pool, 64)
	c.head.args = append(c.head.args, "--volumes", pool)
	g := newDiskUser(c.boot())
	backup := c.eucad("backup", "--to", c.path("backups"))
	c.front.stop(syscall.SIGKILL)
	c.head.stop(syscall.SIGKILL)
	c.must(errors.Join(syscall.Unmount(pool, syscall.MNT_DETACH), os.RemoveAll(c.front.dir)))
	c.restoreCloud(backup)
	c.must(os.Mkdir(pool, 0o700))
	c.start(c.front)
	c.start(c.head)
	c.wantPoolRefused(c.admin, g.root)
}

func TestBackupSaysWhatItLacks(t *testing.T) {
	t.Parallel()
	c := newCloud(t).boot()
	newDiskUser(c)
	target := c.path("backups")
	c.wantError("backup --to "+c.path("bakups/eucad"), "the parent of the target", "must exist")
	if made := c.files("bakups"); len(made) > 0 {
		t.Errorf("a mistyped target was created: %v", made)
	}
	skipped := c.eucad("backup", "--skip-volumes", "--to", target)
	c.front.stop(syscall.SIGTERM)
	c.wantError("backup --to "+target, "incomplete", "all volumes", "--skip-volumes")
	if list := c.eucad("backup", "list", target); strings.Contains(list, "full") {
		t.Errorf("a backup without volumes is called full:\n%s", list)
	}
	c.wantParts(c.eucad("backup", "verify", skipped), "no-volumes")
}

func TestBackupChecksForSpaceFirst(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	c.smallDisk(c.path("front/objects"), 24)
	c.smallDisk(c.path("small"), 4)
	a := c.boot().admin
	image, _ := c.importImage("plain", patternDisk(seedImage))
	instance, _ := a.launch(image)
	a.call("s3", "PUT", "/bucket", nil)
	a.call("s3", "PUT", "/bucket/object", randomBytes(1, 5<<20))
	c.wantError("backup --to "+c.path("small"), "it needs", "beyond the disk's reserve")
	if written := c.files("small/packs/*/*"); len(written) > 0 {
		t.Errorf("a target without space got %v", written)
	}

	volume := a.addVolume(instance, "/dev/sdf", 1)
	for n := range int64(24) {
		c.writeVolume(volume, instance, nbdWrite, n<<20, randomBytes(uint64(n), 1<<20))
	}
	c.wantError("backup --to "+c.path("backups"), "incomplete", "snapshots need", "front/objects")
	a.call("s3", "PUT", "/bucket/later", randomBytes(2, 5<<20)) // the disk is not full
}

func TestBackupKeyMustBeCopied(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	c.must(os.Mkdir(c.path("backups"), 0o700))
	c.front.args = append(c.front.args, "--full-backup-to", c.path("backups"), "--full-backup-every", "1000000h")
	c.start(c.front)
	c.awaitDoctor("its key may exist only on the front end")
	const advice = "eucad backup key --confirm"
	c.wantParts(c.eucad("backup", "--json", "--to", c.path("backups")), advice, "same file system")

	other := c.spare()
	other.start(other.front)
	c.must(os.WriteFile(c.path("copy"), []byte(other.eucad("backup", "key")), 0o600))
	c.wantError("backup key --confirm "+c.path("copy"), "is not this cloud's backup key")
	for _, own := range append(c.files("front-backup-keys/*"), c.path("front/backup.key")) {
		c.wantError("backup key --confirm "+own, "eucad's own file")
	}
	c.must(os.WriteFile(c.path("copy"), []byte(c.eucad("backup", "key")+"\r\n"), 0o600))
	c.eucad("backup", "key", "--confirm", c.path("copy"))
	doctor, _ := c.try("doctor", "--role", "frontend")
	if out := doctor + c.eucad("backup", "--json", "--to", c.path("backups")); strings.Contains(out, advice) {
		t.Errorf("the confirmed copy does not count:\n%s", out)
	}
	backup := slices.Max(c.files("backups/*.backup"))
	c.spare().wantError("restore "+backup, "--key")
	c.spare().eucad("restore", "--key", c.path("copy"), backup)
}

// useEtc gives the cloud's processes and commands a directory of the test as /etc, with the service's settings.
// They see no systemd.
func (c *cloud) useEtc(settings string) {
	if os.Geteuid() != 0 {
		c.t.Skip("replacing /etc in a mount namespace needs root")
	}
	script := fmt.Sprintf(`#!/bin/sh
exec unshare -m sh -ec 'mount -t tmpfs run /run; mount --bind %s /etc; exec "$0" "$@"' %s "$@"
`, c.path("etc"), c.binary)
	c.binary = c.path("eucad")
	c.must(errors.Join(os.MkdirAll(c.path("etc/eucad"), 0o755), os.WriteFile(c.binary, []byte(script), 0o700),
		os.WriteFile(c.path("etc/eucad/eucad.conf"), []byte("EUCAD_DIR="+c.front.dir+"\n"+settings), 0o600)))
}

func TestBackupHoldsTheSettings(t *testing.T) {
	c := newCloud(t) // not in parallel: a concurrent fork would keep the script busy
	prices := c.path("prices.json")
	c.useEtc("EUCAD_PRICES=" + prices + "\n")
	c.must(errors.Join(os.WriteFile(prices, []byte("{}"), 0o600), os.Mkdir(c.path("backups"), 0o700),
		os.WriteFile(c.path("etc/eucad/hook"), []byte("true"), 0o700)))
	c.front.args = append(c.front.args, "--full-backup-to", c.path("backups"), "--full-backup-every", "1000000h")
	c.start(c.front)
	c.awaitDoctor("the last full backup is from")
	c.eucad("backup", "--to", c.path("backups"))
	c.front.stop(syscall.SIGKILL)
	c.must(errors.Join(os.Remove(prices), os.Remove(c.path("etc/eucad/hook"))))
	for _, backup := range c.files("backups/*.backup") {
		c.must(os.RemoveAll(c.front.dir))
		c.wantParts(c.restoreCloud(backup), "differ from the backup's in: /etc/eucad/hook, "+prices+".")
		saved, err1 := os.ReadFile(c.path("front/restored-settings", prices))
		hook, err2 := os.Stat(c.path("front/restored-settings/etc/eucad/hook"))
		if c.must(errors.Join(err1, err2)); string(saved) != "{}" || hook.Mode() != 0o700 {
			t.Errorf("%s: the prices are %q, and the hook's mode is %v", backup, saved, hook.Mode())
		}
	}
}
