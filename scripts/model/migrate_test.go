package model

import (
	"errors"
	"fmt"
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

// localDisk returns the file of a volume in the first release's fixture.
func (c *cloud) localDisk(id string) string {
	return slices.Concat(c.files("head/node/*/"+id+".qcow2"), c.files("head/node/*/*/"+id+".qcow2"))[0]
}

// awaitMigrations waits until the node has deleted all files of volumes.
func (c *cloud) awaitMigrations() {
	c.t.Helper()
	c.await("the volumes are migrated", func() error {
		if left := slices.Concat(c.files("*/node/*/vol-*.qcow2"), c.files("*/node/*/*/vol-*.qcow2")); len(left) > 0 {
			return fmt.Errorf("the node still has %v", left)
		}
		return nil
	})
}

// wantFailure fails the test unless a command fails and says so.
func (c *cloud) wantFailure(says string, args ...string) {
	c.t.Helper()
	if out, err := c.try(args...); err == nil || !strings.Contains(err.Error(), says) {
		c.t.Fatalf("eucad %v: %q, %v; want a failure that says %q", args, out, err, says)
	}
}

// A volume that cannot be copied stays usable on its node, and moves before a later start.
func TestVolumesMigrateBeforeTheNextStart(t *testing.T) {
	t.Parallel()
	c, m := unpackRelease(t, firstRelease)
	file := c.localDisk(m.Root)
	whole, err := os.ReadFile(file)
	c.must(err)
	c.must(os.Truncate(file, int64(len(whole)-128<<10)))
	c.startAndRejoin(m)
	a := c.admin
	a.ec2("StartInstances", "InstanceId.1="+m.Instance)
	a.awaitInstance(m.Instance, "running")
	if left := c.files("head/volumes/" + m.Root); len(left) > 0 {
		t.Errorf("the failed copy is still in %s", left)
	}
	for _, call := range [][]string{
		{"CreateSnapshot", "VolumeId=" + m.Root},
		{"CreateImage", "InstanceId=" + m.Instance, "Name=early"},
		{"ModifyVolume", "VolumeId=" + m.Root, "Size=2"},
	} {
		if _, err := a.tryEC2(call[0], call[1:]...); err == nil || !strings.Contains(err.Error(), "stop its instance") {
			t.Errorf("%s before the migration: %v", call[0], err)
		}
	}
	c.wantFailure("move by themselves", "volume", "migrate")

	c.must(os.WriteFile(file, whole, 0o600))
	a.stop(m.Instance)
	a.ec2("StartInstances", "InstanceId.1="+m.Instance)
	a.awaitInstance(m.Instance, "running")
	want := patternDisk(m.Volumes[m.Root]...)
	c.wantVolume(m.Root, m.Instance, want)
	a.wantSnapshot(a.snapshotOf(m.Root), want)
	c.awaitMigrations()
}

// A start waits for the copy, also when eucad is killed meanwhile.
func TestInterruptedMigration(t *testing.T) {
	t.Parallel()
	c, m := unpackRelease(t, firstRelease)
	file := c.localDisk(m.Root)
	whole, err := os.ReadFile(file)
	c.must(errors.Join(err, os.Remove(file), syscall.Mkfifo(file, 0o600))) // opening a named pipe blocks the copy
	c.startAndRejoin(m)
	a := c.admin
	a.ec2("StartInstances", "InstanceId.1="+m.Instance)
	c.await("the migration has begun", func() error {
		if ec2.ReadReplaced(c.path("front/eucad.db")).Volumes[m.Root].Epoch == 0 {
			return errors.New("the volume has no lease")
		}
		return nil
	})
	if state := a.field("DescribeInstances", "name", "InstanceId.1="+m.Instance); state != "pending" {
		t.Errorf("the instance is %s during the copy", state)
	}
	c.front.stop(syscall.SIGKILL)
	c.head.stop(syscall.SIGKILL)
	c.must(errors.Join(os.Remove(file), os.WriteFile(file, whole, 0o600)))
	c.start(c.front)
	c.start(c.head)
	a.awaitInstance(m.Instance, "running")
	c.wantVolume(m.Root, m.Instance, patternDisk(m.Volumes[m.Root]...))
	c.awaitMigrations()
}

// A backup from before a migration neither brings back an outdated disk nor costs the writes made since.
func TestRestoreForgetsMigration(t *testing.T) {
	t.Parallel()
	c, m := unpackRelease(t, firstRelease)
	file := c.localDisk(m.Root)
	stale, err := os.ReadFile(file)
	c.must(errors.Join(err, os.Remove(file))) // so that the backup is from before the migration
	c.startAndRejoin(m)
	a := c.admin
	c.awaitDoctor("file is missing")
	backup := c.backUpStore()
	c.must(os.WriteFile(file, stale, 0o600))
	a.ec2("StartInstances", "InstanceId.1="+m.Instance)
	a.awaitInstance(m.Instance, "running")
	c.writeSeed(m.Root, m.Instance, 40)
	a.stop(m.Instance)
	c.awaitMigrations()
	// As if the node had been unreachable when it was to delete this file.
	c.must(errors.Join(os.Remove(c.path("head/node/volumes", m.Root+".migrated")), os.WriteFile(file, stale, 0o600)))
	c.head.stop(syscall.SIGTERM)
	c.restoreStore(backup, false)

	c.awaitDoctor("eucad volume migrate --use server " + m.Root)
	a.ec2("StartInstances", "InstanceId.1="+m.Instance)
	a.awaitInstance(m.Instance, "stopped")
	if why := a.field("DescribeInstances", "message", "InstanceId.1="+m.Instance); !strings.Contains(why, "operator") {
		t.Errorf("the instance did not start, and says: %s", why)
	}
	c.await("the operator's choice is carried out", func() error { // an automatic attempt may be running
		_, err := c.try("volume", "migrate", "--yes", "--use", "server", m.Root)
		return err
	})
	a.ec2("StartInstances", "InstanceId.1="+m.Instance)
	a.awaitInstance(m.Instance, "running")
	c.wantVolume(m.Root, m.Instance, patternDisk(append(m.Volumes[m.Root], 40)...))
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

	head := c.head.args[slices.Index(c.head.args, "--peer-listen")+1]
	other := &process{name: "other", dir: c.path("other"), args: []string{"--role", "node", "--hypervisor", "sim",
		"--peer-listen", strings.Replace(head, ".2:", ".3:", 1), "--join", head,
		"--token", c.tokenFile("--zone", zone)}}
	t.Cleanup(func() { other.stop(syscall.SIGKILL) })
	c.start(other)
	c.awaitMigrations()
	c.admin.wantSnapshot(c.admin.snapshotOf(id), patternDisk(m.Volumes[id]...))
}
