package model

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"regexp"
	"syscall"
	"testing"
)

func (a *account) detach(volume string) {
	a.c.t.Helper()
	a.ec2("DetachVolume", "VolumeId="+volume)
	a.awaitVolume(volume, "available")
}

// rewindAround rewinds, and fails unless the guest keeps exactly its disks, with their names and connections.
func (g *diskUser) rewindAround(backup string) {
	g.t.Helper()
	a, open := g.admin, map[string]*guestDisk{}
	want := a.devices(g.instance)
	for _, id := range want {
		g.withDisk(id, g.instance, func(d *guestDisk) error { return d.do(nbdRead, 0, make([]byte, 512)) })
		d, err := g.openDisk(id, g.instance)
		g.must(err)
		defer d.Close()
		open[id] = d
	}
	g.rewind(backup)
	if _, err := g.try("check"); err != nil {
		g.t.Error(err)
	}
	g.eucad("restore", "--confirm", "--yes")
	want["/dev/sdz"] = a.addVolume(g.instance, "/dev/sdz", 1) // so the node has its new plan
	if got := a.devices(g.instance); !maps.Equal(got, want) {
		g.t.Errorf("the instance has %v, want %v", got, want)
	}
	for id, d := range open {
		if err := d.do(nbdRead, 0, make([]byte, 512)); err != nil {
			g.t.Errorf("the guest has lost %s: %v", id, err)
		}
	}
}

func TestRewindKeepsDisksOfAnyOrigin(t *testing.T) {
	t.Parallel()
	c := newCloud(t).boot()
	a, g := c.admin, newDiskUser(c)
	replugged, deleted := a.addVolume(g.instance, "/dev/sdf", 1), a.addVolume(g.instance, "/dev/sdg", 1)
	recycled := a.addVolume(g.instance, "/dev/sdh", 1)
	a.recycle(recycled)
	backup, saved := c.eucad("backup", "--to", c.path("backups")), g.content

	a.detach(replugged)
	restored, snapshot := c.restoreVolume(g.root, backup), a.putSnapshot(patternDisk(10), false)
	cloned := a.volumeFrom(snapshot)
	a.attach(restored, g.instance, "/dev/sdf")
	a.attach(cloned, g.instance, "/dev/xvdh")
	a.attach(replugged, g.instance, "/dev/sdi")
	a.ec2("RestoreVolumeFromRecycleBin", "VolumeId="+recycled)
	a.attach(recycled, g.instance, "/dev/sdj")
	a.detach(deleted)
	a.ec2("DeleteVolume", "VolumeId="+deleted)

	g.rewindAround(backup)
	c.wantVolume(restored, g.instance, saved)
	c.wantVolume(cloned, g.instance, patternDisk(10))
	c.eucad("orphan", "adopt", snapshot)
	a.wantSnapshot(snapshot, patternDisk(10))
}

// The guest must not boot from the volume of the older record.
func TestRewindKeepsANewerRootVolume(t *testing.T) {
	t.Parallel()
	c := newCloud(t).boot()
	a, g := c.admin, newDiskUser(c)
	backup := c.eucad("backup", "--to", c.path("backups"))
	older, saved := g.root, g.content
	a.ec2("TerminateInstances", "InstanceId.1="+g.instance)
	a.awaitInstance(g.instance, "terminated")
	g.root = regexp.MustCompile(`returns as (vol-\w+)`).FindStringSubmatch(
		c.eucad("restore", "--instance", g.instance, backup))[1]
	a.ec2("StartInstances", "InstanceId.1="+g.instance)
	a.awaitInstance(g.instance, "running")
	g.use()

	g.rewindAround(backup)
	g.moveTo(c.addNode(1), c.head)
	c.await("the older root volume is recreated", func() error {
		log, err := os.ReadFile(c.path("front.log"))
		if !bytes.Contains(log, []byte("recreating it from a snapshot")) {
			return fmt.Errorf("the log does not say so (%v)", err)
		}
		return nil
	})
	a.attach(older, g.instance, "/dev/sdf")
	c.wantVolume(older, g.instance, saved)
}

// A guest needs its disk even while it has no connection to it, as during a restart of its volume server.
func TestOrphanedGuestProtectsItsVolume(t *testing.T) {
	t.Parallel()
	c := newCloud(t).boot()
	backup := c.backUpStore()
	g := newDiskUser(c)
	c.rewind(backup)
	c.wantParts(c.eucad("orphan", "list"), g.instance)
	c.wantError("orphan remove --yes "+g.root, g.instance)
	c.eucad("restore", "--confirm", "--yes")
	c.wantError("orphan remove --yes "+g.root, g.instance)
	c.eucad("orphan", "remove", "--yes", g.instance)
	c.eucad("orphan", "remove", "--yes", g.root)
}

// A node that is down keeps the others from getting plans for some seconds.
func TestRemoveOrphanBeforeItsNodeHasAPlan(t *testing.T) {
	t.Parallel()
	c := newCloud(t).boot()
	backup := c.backUpStore()
	g := newDiskUser(c)
	c.addNode(1).stop(syscall.SIGKILL)
	c.rewind(backup)
	c.eucad("orphan", "remove", "--yes", g.instance)
	c.eucad("orphan", "remove", "--yes", g.root)
}
