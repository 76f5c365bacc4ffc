package model

import (
	"os"
	"syscall"
	"testing"

	"eucad/scripts/tier"
)

func TestUnmountedStorageStopsTheFrontEnd(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	c.start(c.front)
	a, data := c.account("admin"), randomBytes(1, 50<<10)
	c.importImage("imported", randomDisk(1))
	a.call("s3", "PUT", "/bucket", nil)
	a.call("s3", "PUT", "/bucket/large", data)
	c.front.stop(syscall.SIGTERM)
	c.wantStorageRefused("front/objects", "the object index")
	c.wantStorageRefused("front/objects/blobs", "the object directory")
	c.wantStorageRefused("front/images", "the image directory")
	c.wantCommandRefused("storage accept objects --yes", "nothing was changed")

	c.start(c.front)
	mount := c.unmount("front/objects/blobs")
	if _, err := a.rest("s3", "PUT", "/bucket/during", data); err == nil {
		t.Error("an object was written to the empty mount point")
	}
	for _, command := range []string{"check", "doctor --role frontend", "backup", "orphan remove --yes unindexed-blobs",
		"storage repair objects --yes"} {
		c.wantCommandRefused(command, "the object directory")
	}
	mount()
	a.call("s3", "PUT", "/bucket/after", data)
	mount = c.unmount("front/images")
	c.wantCommandRefused("image import --name during "+c.path("disk.raw"), "unavailable")
	c.wantCommandRefused("doctor --role frontend", "the image directory")
	mount()
	c.importImage("after", randomDisk(2))
	a.wantObjectData("/bucket/large", data)
	c.front.stop(syscall.SIGTERM)

	mount = c.unmount("front/objects")
	c.eucad("storage", "accept", "objects", "--yes")
	c.start(c.front)
	a.call("s3", "PUT", "/another", nil)
	c.front.stop(syscall.SIGTERM)
	mount()
	c.wantStartRefused("is not the one that this cloud has used")
	c.eucad("storage", "accept", "objects", "--yes")
	c.start(c.front)
	a.wantObjectData("/bucket/large", data)
	c.eucad("check", "--deep")
}

// After a restore, volumes are recreated from the backup only once the operator says that their pool is lost.
func TestUnmountedPoolAfterRestore(t *testing.T) {
	t.Parallel()
	c := newCloud(t).boot()
	a := c.admin
	image, content := c.importImage("imported", randomDisk(1))
	instance, volumes := a.launch(image)
	root := volumes[rootDevice]
	write := func(seed uint64) disk {
		c.writeSeed(root, instance, seed)
		content = content.write(seededWrite(seed))
		return content
	}
	monday := write(10)
	c.eucad("backup", "--all", "--snapshot-volumes", "--to", c.path("backups"))
	friday := write(11)
	records := c.eucad("backup")
	restoreWithoutPool := func() (mount func()) {
		c.head.stop(syscall.SIGKILL)
		c.front.stop(syscall.SIGKILL)
		mount = c.unmount("head/volumes")
		c.restoreCloud("--rewind", records)
		c.start(c.front)
		c.start(c.head)
		c.wantPoolRefused(a, root)
		return mount
	}

	mount := restoreWithoutPool()
	c.wantCommandRefused("doctor --role frontend", "eucad storage accept volumes "+zone)
	c.head.stop(syscall.SIGKILL)
	mount()
	c.start(c.head)
	c.wantVolume(root, instance, friday)

	restoreWithoutPool()
	c.wantCommandRefused("storage accept volumes --yes nowhere", "no zone")
	c.wantParts(c.eucad("storage", "accept", "volumes", "--yes", zone), root+" is recreated from snap-")
	c.wantCommandRefused("storage accept volumes --yes "+zone, "nothing was changed")
	c.awaitVolumeStatus(a, root, "ok")
	c.wantVolume(root, instance, monday)
	c.wantParts(a.field("DescribeVolumeStatus", "description", "VolumeId.1="+root), "recreated from snap-")
}

// An upgrade does not bind a cloud to the empty directories of disks that are not mounted just then.
func TestUpgradeWithUnmountedStorage(t *testing.T) {
	tier.Require(t, tier.Long)
	t.Parallel()
	c, m := unpackRelease(t, postgresRelease)
	c.must(os.RemoveAll(c.path("front/ca"))) // see startAndRejoin
	c.wantStorageRefused("front/objects", "the object index")
	c.wantStorageRefused("front/objects/blobs", "the object directory")
	c.wantStorageRefused("front/images", "the image directory")
	mount := c.unmount("head/volumes")
	c.rejoin()
	c.wantPoolRefused(c.account("admin"), m.Root)
	c.head.stop(syscall.SIGKILL)
	mount()
	c.start(c.head)
	c.signAs(m)
	for id := range m.Volumes {
		c.awaitVolumeStatus(c.admin, id, "ok")
	}
	c.verifyRelease(postgresRelease, m)
}

// A head with another pool in Ceph is refused, until it has the right one again or the operator accepts the other.
func TestAnotherCephPool(t *testing.T) {
	tier.Require(t, tier.Ceph)
	startCeph(t)
	c := newCloud(t)
	c.run("rbd", "namespace", "create", "eucad/other")
	c.head.args = append(c.head.args, "--volumes", "rbd:eucad")
	usePool := func(pool string) {
		c.head.stop(syscall.SIGTERM)
		c.head.args[len(c.head.args)-1] = pool
		c.start(c.head)
	}
	a := c.boot().admin
	image, content := c.importImage("imported", randomDisk(1))
	instance, volumes := a.launch(image)
	root := volumes[rootDevice]
	c.writeSeed(root, instance, 10)

	usePool("rbd:eucad/other")
	c.wantPoolRefused(a, root)
	usePool("rbd:eucad")
	c.awaitVolumeStatus(a, root, "ok")
	c.wantVolume(root, instance, content.write(seededWrite(10)))

	usePool("rbd:eucad/other")
	waiting := a.ec2("CreateVolume", "AvailabilityZone="+zone, "Size=1").VolumeID
	c.wantPoolRefused(a, root)
	if images := c.run("rbd", "ls", "eucad/other"); images != "eucad-pool\n" {
		t.Errorf("the refused pool has the images %q", images)
	}
	c.wantParts(c.eucad("storage", "accept", "volumes", "--yes", zone), root+" stays impaired")
	a.awaitVolume(waiting, "available")
}

// During an upgrade, the front end also refuses the empty pool of a head that still runs the last release.
func TestUnmountedPoolOfOlderHead(t *testing.T) {
	tier.Require(t, tier.Long)
	t.Parallel()
	c := newCloud(t)
	current, old := c.binary, releasedBinary(t, lastRelease)
	c.binary = old
	a := c.boot().admin
	c.binary = current
	c.crash(c.front)
	image, content := c.importImage("imported", randomDisk(1))
	instance, volumes := a.launch(image)
	root := volumes[rootDevice]
	c.writeSeed(root, instance, 10)

	c.head.stop(syscall.SIGKILL)
	mount := c.unmount("head/volumes")
	c.binary = old
	c.start(c.head)
	c.binary = current
	c.wantPoolRefused(a, root)
	c.head.stop(syscall.SIGKILL)
	mount()
	c.start(c.head)
	c.awaitVolumeStatus(a, root, "ok")
	c.wantVolume(root, instance, content.write(seededWrite(10)))
}
