package model

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"eucad/scripts/tier"
	"eucad/store/base/file"
)

const nbdTrim = 4

// smallDisk mounts a file system on dir, and returns a function that fills or empties it until so many MiB are usable.
func (c *cloud) smallDisk(dir string, mib int) (leave func(mib int64)) {
	c.must(os.MkdirAll(dir, 0o711))
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprintf("size=%dm,mode=711", mib)); err != nil {
		c.t.Skipf("a small file system needs root: %v", err)
	}
	c.t.Cleanup(func() { syscall.Unmount(dir, syscall.MNT_DETACH) })
	ballast, err := os.Create(filepath.Join(dir, "ballast"))
	c.must(err)
	c.t.Cleanup(func() { ballast.Close() })
	var size int64
	return func(mib int64) {
		var fs syscall.Statfs_t
		c.must(syscall.Statfs(dir, &fs))
		size += file.Surplus(fs) - mib<<20
		c.must(ballast.Truncate(size))
		_, err := ballast.WriteAt(make([]byte, size), 0)
		c.must(err)
	}
}

// awaitFinding waits until eucad doctor mentions a text, or no longer does.
func (c *cloud) awaitFinding(text string, want bool) (out string) {
	c.t.Helper()
	c.await(fmt.Sprintf("eucad doctor mentions %q: %t", text, want), func() error {
		if out = fmt.Sprint(c.try("doctor")); strings.Contains(out, text) != want {
			return errors.New(out)
		}
		return nil
	})
	return out
}

// writeMiB writes distinct random data to a range of MiB.
func (g *guestDisk) writeMiB(from, to int64) (err error) {
	for n := from; n < to && err == nil; n++ {
		err = g.do(nbdWrite, n<<20, randomBytes(uint64(n), 1<<20))
	}
	return err
}

func (c *cloud) writeMiB(volume, instance string, from, to int64) {
	c.t.Helper()
	c.withDisk(volume, instance, func(g *guestDisk) error { return g.writeMiB(from, to) })
}

// guestVolume returns a sparse volume of 1 TiB, and its running instance.
func (a *account) guestVolume(image string) (volume, instance string) {
	instance, _ = a.launch(image)
	return a.addVolume(instance, "/dev/sdf", 1024), instance
}

func (c *cloud) imageForBob() string {
	image, _ := c.importImage("plain", patternDisk(seedImage))
	c.admin.ec2("ModifyImageAttribute", "ImageId="+image, "LaunchPermission.Add.1.UserId="+c.bob.Account)
	return image
}

// startUpload starts a snapshot, and returns a function that adds distinct blocks to it.
func (a *account) startUpload() (put func(from, to int) error) {
	var begun struct{ SnapshotId string }
	a.c.must(json.Unmarshal(a.call("ebs", "POST", "/snapshots", []byte(`{"VolumeSize":1024}`)), &begun))
	return func(from, to int) (err error) {
		for n := from; n < to && err == nil; n++ {
			b := randomBytes(uint64(1000+n), blockSize)
			sum := sha256.Sum256(b)
			_, err = a.rest("ebs", "PUT", fmt.Sprintf("/snapshots/%s/blocks/%d", begun.SnapshotId, n), b,
				fmt.Sprint("X-Amz-Data-Length=", len(b)), "X-Amz-Checksum-Algorithm=SHA256",
				"X-Amz-Checksum="+base64.StdEncoding.EncodeToString(sum[:]))
		}
		return err
	}
}

func TestDiskShareOfVolumes(t *testing.T) {
	tier.Require(t, tier.Long)
	t.Parallel()
	c := newCloud(t)
	leave := c.smallDisk(c.head.dir, 128) // of which 6 MiB are kept for other accounts
	image := c.boot().imageForBob()
	c.eucad("account", "limit", c.bob.Account, "gp2-gib=2000") // a lower quota does not lift the share
	volume, instance := c.bob.guestVolume(image)
	otherVolume, otherInstance := c.admin.guestVolume(image)
	c.writeMiB(volume, instance, 0, 70)
	leave(5)
	named := "the volumes in " + zone + " of the account " + c.bob.Account
	c.wantParts(c.awaitFinding(named, true), "eucad account limit ACCOUNT disk-share=unlimited")

	leave(20)
	c.writeMiB(volume, instance, 70, 75)
	g, err := c.openDisk(volume, instance)
	c.must(err)
	defer g.Close()
	done := make(chan error, 1)
	go func() { done <- g.writeMiB(75, 88) }()
	c.awaitVolumeStatus(c.bob, volume, "impaired")
	c.writeMiB(otherVolume, otherInstance, 0, 4)
	c.writeMiB(volume, instance, 0, 2)
	c.writeVolume(volume, instance, nbdTrim, 0, make([]byte, 3<<20))
	if len(done) > 0 {
		t.Fatalf("the account has used the space of others: %v", <-done)
	}

	c.eucad("account", "limit", c.bob.Account, "disk-share=unlimited")
	c.must(<-done)
	c.awaitFinding(named, false)
}

func TestDiskShareOfSnapshots(t *testing.T) {
	tier.Require(t, tier.Long)
	t.Parallel()
	c := newCloud(t)
	leave := c.smallDisk(c.front.dir, 192) // of which 9 MiB are kept for other accounts
	bob := c.boot().bob
	volume, instance := bob.guestVolume(c.imageForBob())
	c.writeMiB(volume, instance, 0, 1)
	plain := bob.putSnapshot(randomDisk(1), false)
	bob.call("s3", "PUT", "/disks", nil)
	bob.call("s3", "PUT", "/disks/data", randomBytes(1, 1<<20))
	put := bob.startUpload()
	c.must(put(0, 190))
	leave(12)
	const why = "has used its share of the cloud's free space"
	c.wantParts(fmt.Sprint(put(190, 230)), "402", why)
	leave(7)
	named := "the snapshots and imports of the account " + bob.Account
	c.wantParts(c.awaitFinding(named, true), "disk-share=unlimited")
	for _, id := range []string{bob.ec2("CreateSnapshot", "VolumeId="+volume).SnapshotID,
		bob.ec2("CopySnapshot", "SourceSnapshotId="+plain, "SourceRegion="+region, "Encrypted=true").SnapshotID} {
		bob.awaitSnapshot(id, "error")
		c.wantParts(bob.field("DescribeSnapshots", "statusMessage", "SnapshotId.1="+id), why)
	}
	task := bob.field("ImportSnapshot", "importTaskId", "DiskContainer.Url=s3://disks/data", "DiskContainer.Format=RAW")
	bob.awaitImport("DescribeImportSnapshotTasks", task)
	c.wantParts(bob.field("DescribeImportSnapshotTasks", "statusMessage", "ImportTaskId.1="+task), why)

	c.eucad("account", "create", "carol")
	c.account("carol").putSnapshot(randomDisk(2), false)
	c.eucad("backup", "--to", c.path("backups"), "--work-dir", t.TempDir())

	leave(7)
	c.eucad("account", "limit", bob.Account, "disk-share=unlimited")
	c.must(put(230, 231))
	bob.wantSnapshot(bob.snapshotOf(volume), disk{gib: 1024}.write(0, randomBytes(0, 1<<20)))
	c.awaitFinding(named, false)
}

// On a single host, an account's volumes, snapshots and objects add up. Its safety net yields before anything fails.
func TestDiskShareOfOneFileSystem(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	leave := c.smallDisk(c.dir, 192)
	bob := c.boot().bob
	volume, instance := bob.guestVolume(c.imageForBob())
	c.writeMiB(volume, instance, 0, 42)
	bob.snapshotOf(volume)
	bob.call("s3", "PUT", "/bucket", nil)
	bob.call("s3", "PUT", "/bucket/data", randomBytes(1, 12<<20))
	old := bob.putSnapshot(disk{gib: 1}.write(0, randomBytes(99, 8<<20)), false)
	c.writeMiB(volume, instance, 42, 43)
	leave(7)
	c.awaitFinding("the volumes in "+zone+" of the account "+bob.Account, true)
	c.wantParts(fmt.Sprint(bob.startUpload()(0, 1)), "has used its share")

	c.eucad("recycle-bin", "set", "--clients")
	bob.ec2("DeleteSnapshot", "SnapshotId="+old)
	bob.snapshotOf(volume)
	c.writeMiB(volume, instance, 43, 44)
	c.awaitFinding("of the account "+bob.Account, false)
}
