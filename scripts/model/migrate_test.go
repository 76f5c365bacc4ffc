package model

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"eucad/store"
	"eucad/store/module/ec2"
	"eucad/store/schema"
)

// bootLocalDisks starts the first release's fixture. It also returns the detached volume.
func bootLocalDisks(t *testing.T) (c *cloud, m manifest, detached string) {
	c, m = unpackRelease(t, firstRelease)
	c.startAndRejoin(m)
	return c, m, c.admin.field("DescribeVolumes", "volumeId", "Filter.1.Name=status", "Filter.1.Value.1=available")
}

// wantFailure fails the test unless a command fails and says so.
func (c *cloud) wantFailure(says string, args ...string) {
	c.t.Helper()
	if out, err := c.try(args...); err == nil || !strings.Contains(err.Error(), says) {
		c.t.Fatalf("eucad %v: %q, %v; want a failure that says %q", args, out, err, says)
	}
}

// Actions on node-local volumes say what to do, and work after the migration.
func TestMigratedVolumesSupportAllActions(t *testing.T) {
	t.Parallel()
	c, m, detached := bootLocalDisks(t)
	a := c.admin
	a.ec2("StartInstances", "InstanceId.1="+m.Instance)
	a.awaitInstance(m.Instance, "running")
	for _, call := range [][]string{
		{"CreateSnapshot", "VolumeId=" + m.Root},
		{"CreateImage", "InstanceId=" + m.Instance, "Name=early"},
		{"ModifyVolume", "VolumeId=" + m.Root, "Size=2"},
		{"AttachVolume", "VolumeId=" + detached, "InstanceId=" + m.Instance, "Device=/dev/sdp"},
	} {
		if _, err := a.tryEC2(call[0], call[1:]...); err == nil || !strings.Contains(err.Error(), "eucad volume migrate") {
			t.Errorf("%s before the migration: %v", call[0], err)
		}
	}
	c.wantFailure("2 of 3 migrations did not complete", "volume", "migrate")
	if list := c.eucad("volume", "migrate", "--list"); strings.Count(list, "eucad instance stop "+m.Instance) != 2 ||
		strings.Contains(list, detached) {
		t.Errorf("the volumes of the running instance should remain:\n%s", list)
	}
	a.attach(detached, m.Instance, "/dev/sdp")
	c.wantVolume(detached, m.Instance, patternDisk(m.Volumes[detached]...))

	a.stop(m.Instance)
	c.eucad("volume", "migrate")
	c.eucad("volume", "migrate", m.Root) // nothing is left to do
	if left := slices.Concat(c.files("head/node/*/*.qcow2"), c.files("head/node/*/*/*.qcow2")); len(left) > 0 {
		t.Errorf("the node still has %v", left)
	}
	image := a.ec2("CreateImage", "InstanceId="+m.Instance, "Name=migrated").ImageID
	want := patternDisk(m.Volumes[m.Root]...)
	a.wantSnapshot(a.awaitImage(image, "available")[rootDevice], want)
	a.ec2("ModifyVolume", "VolumeId="+m.Root, "Size=2")
	a.ec2("StartInstances", "InstanceId.1="+m.Instance)
	a.awaitInstance(m.Instance, "running")
	want.gib = 2
	c.wantVolume(m.Root, m.Instance, want)
}

// A migration that fails, is killed or is overtaken by a start leaves the node's file as the volume.
func TestInterruptedMigration(t *testing.T) {
	t.Parallel()
	c, m, _ := bootLocalDisks(t)
	a := c.admin
	file := c.files("head/node/machines/*/" + m.Root + ".qcow2")[0]
	whole, err := os.ReadFile(file)
	c.must(err)

	c.must(os.Truncate(file, int64(len(whole)-128<<10)))
	c.wantFailure("qemu-img check", "volume", "migrate", m.Root)
	if left := c.files("head/volumes/" + m.Root); len(left) > 0 {
		t.Errorf("the failed copy is still in %s", left)
	}
	c.must(os.Remove(file))
	c.wantFailure("file is missing", "volume", "migrate", m.Root)

	// Opening a named pipe blocks, which holds the migration at the start of its copy.
	c.must(syscall.Mkfifo(file, 0o600))
	lease := func() uint64 { return ec2.ReadReplaced(c.path("front/eucad.db")).Volumes[m.Root].Epoch }
	hold := func() <-chan error {
		before, ended := lease(), make(chan error, 1)
		go func() {
			_, err := c.try("volume", "migrate", m.Root)
			ended <- err
		}()
		c.await("the migration has begun", func() error {
			if lease() <= before {
				return errors.New("the volume has no new lease")
			}
			return nil
		})
		return ended
	}
	ended := hold()
	c.wantFailure("another migration", "volume", "migrate", m.Root)
	a.ec2("StartInstances", "InstanceId.1="+m.Instance)
	if err := <-ended; err == nil || !strings.Contains(err.Error(), "used or deleted during the copy") {
		t.Fatalf("the migration of a volume whose instance starts: %v", err)
	}
	a.awaitInstance(m.Instance, "running")
	a.stop(m.Instance)
	c.crash(c.head)
	c.awaitOrphanSearch()

	ended = hold()
	c.crash(c.front)
	c.crash(c.head)
	if <-ended == nil {
		t.Fatal("the killed migration reports success")
	}
	c.must(os.Remove(file))
	c.must(os.WriteFile(file, whole, 0o600))
	c.awaitOrphanSearch()
	c.eucad("volume", "migrate", m.Root)
	a.wantSnapshot(a.snapshotOf(m.Root), patternDisk(m.Volumes[m.Root]...))
}

// A backup from before a migration neither brings back a blank disk nor costs the writes made since.
func TestRestoreForgetsMigration(t *testing.T) {
	t.Parallel()
	c, m, detached := bootLocalDisks(t)
	a := c.admin
	file := c.files("head/node/volumes/" + detached + ".qcow2")[0]
	stale, err := os.ReadFile(file)
	c.must(err)
	backup := c.backUpStore()
	c.eucad("volume", "migrate")
	a.ec2("StartInstances", "InstanceId.1="+m.Instance)
	a.awaitInstance(m.Instance, "running")
	a.attach(detached, m.Instance, "/dev/sdp")
	c.writeSeed(m.Root, m.Instance, 40)
	c.writeSeed(detached, m.Instance, 41)
	a.stop(m.Instance)
	// As if the node had been unreachable when it was to delete this file.
	c.must(os.Rename(strings.TrimSuffix(file, "qcow2")+"migrated", file))
	c.must(os.WriteFile(file, stale, 0o600))
	c.head.stop(syscall.SIGTERM)
	c.restoreStore(backup, false)

	a.ec2("StartInstances", "InstanceId.1="+m.Instance)
	a.awaitInstance(m.Instance, "stopped")
	why := a.field("DescribeInstances", "message", "InstanceId.1="+m.Instance)
	if !strings.Contains(why, "volume migrate") {
		t.Errorf("the instance did not start, and says: %s", why)
	}
	c.wantFailure("pass --use server", "volume", "migrate")
	c.must(os.Remove(file)) // now the server has the only copy
	c.wantFailure("file is missing", "volume", "migrate", "--use", "node", detached)
	c.eucad("volume", "migrate", "--use", "server", detached)
	a.ec2("StartInstances", "InstanceId.1="+m.Instance)
	a.awaitInstance(m.Instance, "running")
	a.attach(detached, m.Instance, "/dev/sdp")
	c.wantVolume(m.Root, m.Instance, patternDisk(append(m.Volumes[m.Root], 40)...))
	c.wantVolume(detached, m.Instance, patternDisk(append(m.Volumes[detached], 41)...))
}

// A node that is not its zone's head is reached through the head, and sends its disk over the network.
func TestMigrationFromAnotherNode(t *testing.T) {
	t.Parallel()
	c, m := unpackRelease(t, firstRelease)
	file := c.files("head/node/volumes/*.qcow2")[0]
	id := strings.TrimSuffix(filepath.Base(file), ".qcow2")
	c.must(os.MkdirAll(c.path("other/node/volumes"), 0o711))
	c.must(os.WriteFile(c.path("other/name"), []byte("other\n"), 0o600))
	c.must(os.Rename(file, c.path("other/node/volumes", id+".qcow2")))
	db, err := schema.Open(c.path("front/eucad.db"))
	c.must(err)
	c.must(errors.Join(db.Write(t.Context(), func(tx store.Tx) error {
		v, _, err := ec2.Volumes.Find(t.Context(), tx, id)
		v.Node = "other"
		return errors.Join(err, ec2.Volumes.Put(t.Context(), tx, v))
	}), db.Close()))
	c.startAndRejoin(m)
	c.wantFailure("there is no node other", "volume", "migrate", id)

	head := c.head.args[slices.Index(c.head.args, "--peer-listen")+1]
	other := &process{name: "other", dir: c.path("other"), args: []string{"--role", "node", "--hypervisor", "sim",
		"--peer-listen", strings.Replace(head, ".2:", ".3:", 1), "--join", head,
		"--token", c.tokenFile("--zone", zone)}}
	t.Cleanup(func() { other.stop(syscall.SIGKILL) })
	c.start(other)
	c.await("the volume is migrated", func() error { // once the node and the head have their plans
		_, err := c.try("volume", "migrate", id)
		return err
	})
	c.admin.wantSnapshot(c.admin.snapshotOf(id), patternDisk(m.Volumes[id]...))
	if left := c.files("other/node/volumes/*.qcow2"); len(left) > 0 {
		t.Errorf("the node still has %v", left)
	}
}
