package model

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"eucad/api/admin"
)

// backUpStore returns a backup of the front end without content.
func (c *cloud) backUpStore() string {
	c.t.Helper()
	dir := c.t.TempDir()
	c.eucad("backup", "--records-only", "--to", dir)
	files, err := filepath.Glob(dir + "/*.backup")
	c.must(err)
	return files[0]
}

// restoreStore rewinds to a backup and starts the cloud. With lost, the store and its log are deleted first, so that no
// record of newer data survives.
func (c *cloud) restoreStore(backup string, lost bool) {
	c.t.Helper()
	c.front.stop(syscall.SIGTERM)
	if lost {
		c.loseStore()
	}
	c.restoreCloud("--rewind", backup)
	c.start(c.front)
	if c.head.cmd == nil {
		c.start(c.head)
	}
	c.awaitOrphanSearch()
}

func (c *cloud) orphans() (list admin.OrphanList) {
	c.t.Helper()
	c.must(json.Unmarshal([]byte(c.eucad("orphan", "list", "--long", "--json")), &list))
	return list
}

// awaitOrphanSearch waits until the front end reaches the head.
func (c *cloud) awaitOrphanSearch() {
	c.t.Helper()
	c.await("all hosts can be searched", func() error {
		if list := c.orphans(); len(list.Unchecked) > 0 {
			return fmt.Errorf("%v", list.Unchecked)
		}
		return nil
	})
}

// awaitOrphans waits until orphan list --json prints exactly these IDs.
func (c *cloud) awaitOrphans(want ...string) {
	c.t.Helper()
	slices.Sort(want)
	c.await("the orphans are as expected", func() error {
		var got []string
		c.must(json.Unmarshal([]byte(c.eucad("orphan", "list", "--json")), &got))
		if slices.Sort(got); !slices.Equal(got, want) {
			return fmt.Errorf("they are %v, want %v", got, want)
		}
		return nil
	})
}

// newerData is one of everything, created after a backup.
type newerData struct {
	backup                       string
	imported, file               string // an image, and the hash of its file
	instance, root, encrypted    string
	address                      string // of the instance
	snapshot, encryptedSnapshot  string
	created, createdSnapshot     string // an image of the instance
	carol                        *account
	rootContent, encryptedVolume disk
}

func (c *cloud) createNewerData() (n newerData) {
	a := c.admin
	n.backup = c.backUpStore()
	n.imported, _ = c.importImage("imported", patternDisk(seedImage))
	n.file = strings.TrimSuffix(filepath.Base(c.files("front/images/*.qcow2")[0]), ".qcow2")
	instance, volumes := a.launch(n.imported)
	n.instance, n.root = instance, volumes[rootDevice]
	n.address = a.field("DescribeInstances", "privateIpAddress")
	c.writeSeed(n.root, instance, 10)
	n.created = a.ec2("CreateImage", "InstanceId="+instance, "Name=created", "NoReboot=true").ImageID
	n.createdSnapshot = a.awaitImage(n.created, "available")[rootDevice]

	n.encrypted = a.ec2("CreateVolume", "AvailabilityZone="+zone, "Size=1", "Encrypted=true").VolumeID
	a.ec2("CreateTags", "ResourceId.1="+n.encrypted, "Tag.1.Key=Name", "Tag.1.Value=ledger")
	a.attach(n.encrypted, instance, "/dev/sdf")
	c.writeSeed(n.encrypted, instance, 11)
	n.encryptedSnapshot = a.snapshotOf(n.encrypted)
	a.ec2("DetachVolume", "VolumeId="+n.encrypted)
	a.awaitVolume(n.encrypted, "available")
	n.snapshot = c.bob.putSnapshot(patternDisk(12), false)
	n.rootContent, n.encryptedVolume = patternDisk(seedImage, 10), patternDisk(11)

	c.eucad("account", "create", "carol")
	n.carol = c.account("carol")
	n.carol.call("s3", "PUT", "/newer", nil)
	n.carol.call("s3", "PUT", "/newer/object", pattern(13, 300<<10))
	return n
}

// wantAdopted reads everything back.
func (c *cloud) wantAdopted(n newerData, bucketOwner *account) {
	c.t.Helper()
	a := c.admin
	c.awaitOrphans()
	a.awaitInstance(n.instance, "stopped")
	a.ec2("StartInstances", "InstanceId.1="+n.instance)
	a.awaitInstance(n.instance, "running")
	if got := a.field("DescribeInstances", "privateIpAddress", "InstanceId.1="+n.instance); got != n.address {
		c.t.Errorf("the instance has the address %s, want %s", got, n.address)
	}
	c.wantVolume(n.root, n.instance, n.rootContent)
	a.attach(n.encrypted, n.instance, "/dev/sdf")
	c.wantVolume(n.encrypted, n.instance, n.encryptedVolume)
	a.wantSnapshot(a.snapshotOf(n.encrypted), n.encryptedVolume) // by the key in the store
	a.wantSnapshot(n.encryptedSnapshot, n.encryptedVolume)
	a.wantSnapshot(n.createdSnapshot, n.rootContent)
	c.bob.wantSnapshot(n.snapshot, patternDisk(12))
	c.must(compareBytes(bucketOwner.call("s3", "GET", "/newer/object", nil), pattern(13, 300<<10)))
	instance, volumes := a.launch(n.imported)
	c.wantVolume(volumes[rootDevice], instance, patternDisk(seedImage))
	c.eucad("check")
}

// The replaced store says whose the orphans are, so adopting them needs no options.
func TestAdoptOrphans(t *testing.T) {
	t.Parallel()
	c := newCloud(t).boot()
	n := c.createNewerData()
	c.restoreStore(n.backup, false)
	c.awaitOrphans(n.imported, n.instance, n.root, n.encrypted, n.snapshot, n.encryptedSnapshot, n.created,
		n.createdSnapshot, "s3://newer")
	guest, err := c.openDisk(n.root, n.instance)
	c.must(err)
	defer guest.Close()
	c.await("the guest has its volume open", func() error { return guest.do(nbdFlush, 0, nil) })
	c.wantFailure("adopt or remove that guest first", "orphan", "adopt", n.root)
	c.wantFailure("Remove the guest that uses it", "orphan", "remove", "--yes", n.root)
	c.wantFailure("needs "+n.imported, "orphan", "remove", "--yes", n.imported)
	c.wantFailure("no account", "orphan", "adopt", "--account", "nobody", n.encrypted)

	for _, id := range []string{n.instance, n.encrypted, n.imported, n.created, n.snapshot, n.encryptedSnapshot,
		"s3://newer"} {
		c.eucad("orphan", "adopt", id)
	}
	guest.Close()
	c.wantFailure("no orphan", "orphan", "remove", "--yes", n.encrypted)
	carol := c.account("carol")
	if carol.Account != n.carol.Account {
		t.Errorf("carol's account is %s, want %s", carol.Account, n.carol.Account)
	}
	if name := c.admin.field("DescribeTags", "value"); name != "ledger" {
		t.Errorf("the volume's tag is %q", name)
	}
	c.wantAdopted(n, carol)
	instance, volumes := c.admin.launch(n.created)
	c.wantVolume(volumes[rootDevice], instance, n.rootContent)
}

// Without any record, adoption asks for what it cannot know instead of guessing.
func TestAdoptOrphansWithoutRecords(t *testing.T) {
	t.Parallel()
	c := newCloud(t).boot()
	n := c.createNewerData()
	c.restoreStore(n.backup, true)
	c.awaitOrphans(n.file, n.instance, n.root, n.encrypted, n.snapshot, n.encryptedSnapshot, n.createdSnapshot,
		"s3://newer")
	c.wantFailure("--account", "orphan", "adopt", n.encrypted)
	c.wantFailure("--key-from", "orphan", "adopt", "--account", "bob", n.snapshot)
	c.wantFailure("adopt it first", "orphan", "adopt", "--account", "admin", "--key-from", n.encrypted,
		n.encryptedSnapshot)

	c.eucad("orphan", "adopt", n.instance)
	c.eucad("orphan", "adopt", "--account", "admin", n.encrypted)
	c.eucad("orphan", "adopt", "--account", "admin", "--key-from", n.encrypted, n.encryptedSnapshot)
	c.eucad("orphan", "adopt", "--account", "admin", "--key-from", "none", n.createdSnapshot)
	c.eucad("orphan", "adopt", "--account", "bob", "--key-from", "none", n.snapshot)
	c.eucad("orphan", "adopt", "--account", "bob", "newer")
	c.eucad("orphan", "adopt", "--account", "admin", n.file)
	n.imported = c.admin.field("DescribeImages", "imageId")
	c.wantAdopted(n, c.bob)
}

// Removing the orphans in the order of the list frees their space and the bucket's name.
func TestRemoveOrphans(t *testing.T) {
	t.Parallel()
	c := newCloud(t).boot()
	n := c.createNewerData()
	c.restoreStore(n.backup, false)
	c.awaitOrphans(n.imported, n.instance, n.root, n.encrypted, n.snapshot, n.encryptedSnapshot, n.created,
		n.createdSnapshot, "s3://newer")
	if out := c.eucad("orphan", "remove", "--yes", n.instance); !strings.Contains(out, "its volume "+n.root+" is kept") {
		t.Errorf("removing the guest says: %s", out)
	}
	for list := c.orphans().Orphans; len(list) > 0; list = c.orphans().Orphans {
		c.eucad("orphan", "remove", "--yes", list[0].ID)
	}
	c.bob.call("s3", "PUT", "/newer", nil)
	c.resumeDeletions()
	c.await("the space is free", func() error {
		if left := slices.Concat(c.files("head/volumes/vol-*"), c.files("front/images/*.qcow2"),
			c.files("front/objects/blobs/*/*")); len(left) > 0 {
			return fmt.Errorf("%v are left", left)
		}
		return nil
	})
	c.eucad("check")
}

// A volume that grew after the backup has its real size, and so have its snapshots.
func TestGrownVolumeAfterRestore(t *testing.T) {
	t.Parallel()
	c := newCloud(t).boot()
	a := c.admin
	image, _ := c.importImage("imported", patternDisk(seedImage))
	instance, volumes := a.launch(image)
	id := volumes[rootDevice]
	backup := c.backUpStore()
	a.ec2("ModifyVolume", "VolumeId="+id, "Size=5")
	want := patternDisk(seedImage)
	want.gib = 5
	c.withDisk(id, instance, func(g *guestDisk) error {
		if g.size != 5<<30 {
			return fmt.Errorf("it has %d bytes", g.size)
		}
		return nil
	})
	c.writeVolume(id, instance, nbdWrite, 5<<30-4096, pattern(1, 4096))
	want = want.write(5<<30-4096, pattern(1, 4096))

	// The snapshot is requested before the front end can ask the volume server.
	c.head.stop(syscall.SIGTERM)
	c.front.stop(syscall.SIGTERM)
	c.restoreCloud("--rewind", backup)
	c.start(c.front)
	var request sync.WaitGroup
	defer request.Wait()
	request.Go(func() { a.tryEC2("CreateSnapshot", "VolumeId="+id) }) // it waits for the server, and may time out
	var snapshot string
	a.awaitState("the snapshot", "pending", func() string {
		for _, s := range a.ec2("DescribeSnapshots", "Filter.1.Name=volume-id", "Filter.1.Value.1="+id).Snapshots {
			snapshot = s.ID
			return s.State
		}
		return "absent"
	})
	c.start(c.head)
	a.awaitState(id, "5", func() string { return a.field("DescribeVolumes", "size", "VolumeId.1="+id) })
	a.awaitSnapshot(snapshot, "completed")
	restored := a.volumeFrom(snapshot)
	a.attach(restored, instance, "/dev/sdf")
	c.wantVolume(restored, instance, want)
}

// Terminating an instance again after a restore does not delete the volume that its owner had kept.
func TestKeptVolumeSurvivesRestore(t *testing.T) {
	t.Parallel()
	for _, lost := range []bool{false, true} {
		t.Run(fmt.Sprint("store lost: ", lost), func(t *testing.T) {
			t.Parallel()
			c := newCloud(t).boot()
			a := c.admin
			image, _ := c.importImage("imported", patternDisk(seedImage))
			instance, volumes := a.launch(image)
			untouched, others := a.launch(image)
			kept := volumes[rootDevice]
			c.writeSeed(kept, instance, 10)
			backup := c.backUpStore()
			a.ec2("ModifyInstanceAttribute", "InstanceId="+instance, "BlockDeviceMapping.1.DeviceName="+rootDevice,
				"BlockDeviceMapping.1.Ebs.DeleteOnTermination=false")
			a.terminate(instance)

			c.restoreStore(backup, lost)
			a.terminate(instance)
			a.awaitVolume(kept, "available")
			a.wantSnapshot(a.snapshotOf(kept), patternDisk(seedImage, 10))

			// The owner sees that the setting is off, and can turn it on again.
			other := "VolumeId.1=" + others[rootDevice]
			a.awaitState("DeleteOnTermination", "false", func() string {
				return a.field("DescribeVolumes", "deleteOnTermination", other)
			})
			a.ec2("ModifyInstanceAttribute", "InstanceId="+untouched, "BlockDeviceMapping.1.DeviceName="+rootDevice,
				"BlockDeviceMapping.1.Ebs.DeleteOnTermination=true")
			a.terminate(untouched)
			c.await("the other volume is deleted", func() error {
				if left := c.files("head/volumes/" + others[rootDevice]); len(left) > 0 {
					return fmt.Errorf("%v is left", left)
				}
				return nil
			})
		})
	}
}

// Blobs that are newer than a restored object index are listed, and removing them spares all others.
func TestRemoveUnindexedBlobs(t *testing.T) {
	t.Parallel()
	c := newCloud(t).boot()
	a := c.admin
	a.call("s3", "PUT", "/bucket", nil)
	a.call("s3", "PUT", "/bucket/older", pattern(1, 300<<10))
	backup := c.backUpStore()
	a.call("s3", "PUT", "/bucket/newer", pattern(2, 300<<10))
	c.front.stop(syscall.SIGTERM)
	for _, name := range c.files("front/objects/index.db*") {
		c.must(os.Remove(name))
	}
	c.restoreStore(backup, true)
	c.awaitOrphans("unindexed-blobs")
	c.wantFailure("cannot be adopted", "orphan", "adopt", "unindexed-blobs")
	c.eucad("orphan", "remove", "--yes", "unindexed-blobs")
	c.awaitOrphans()
	if blobs := c.files("front/objects/blobs/*/*"); len(blobs) != 1 {
		t.Errorf("the blobs are %v, want that of the older object", blobs)
	}
	c.must(compareBytes(a.call("s3", "GET", "/bucket/older", nil), pattern(1, 300<<10)))
}

// A volume keeps its data whether its orphaned snapshot is adopted or removed later.
func TestAdoptVolumeOfOrphanedSnapshot(t *testing.T) {
	t.Parallel()
	c := newCloud(t).boot()
	a := c.admin
	backup := c.backUpStore()
	adopted, removed := a.putSnapshot(patternDisk(10), false), a.putSnapshot(patternDisk(11), false)
	volumes := map[string]uint64{a.volumeFrom(adopted): 10, a.volumeFrom(removed): 11}
	for id := range volumes {
		a.awaitVolume(id, "available")
	}
	c.restoreStore(backup, false)
	for id := range volumes {
		c.eucad("orphan", "adopt", id)
	}
	c.eucad("deletions", "resume")
	c.awaitOrphans(adopted, removed)
	c.eucad("orphan", "adopt", adopted)
	c.eucad("orphan", "remove", "--yes", removed)
	a.wantSnapshot(adopted, patternDisk(10))
	for id, seed := range volumes {
		a.wantSnapshot(a.snapshotOf(id), patternDisk(seed))
	}
	c.awaitOrphans()
}
