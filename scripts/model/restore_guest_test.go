package model

import (
	"errors"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"
)

// moveTo restarts the guest on the only node that is not cordoned.
func (g *diskUser) moveTo(to, from *process) {
	g.t.Helper()
	g.eucad("node", "uncordon", to.name)
	g.eucad("node", "cordon", from.name)
	g.admin.ec2("StopInstances", "InstanceId.1="+g.instance)
	g.admin.awaitInstance(g.instance, "stopped")
	g.admin.ec2("StartInstances", "InstanceId.1="+g.instance)
	g.admin.awaitInstance(g.instance, "running")
	g.guestRun = to.run
	g.use()
}

func TestRecordFollowsItsGuest(t *testing.T) {
	t.Parallel()
	for name, back := range map[string]bool{"moved": false, "moved and back": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCloud(t).boot()
			a, g, node := c.admin, newDiskUser(c), c.addNode(1)
			newVolume := func() string {
				id := a.ec2("CreateVolume", "AvailabilityZone="+zone, "Size=1").VolumeID
				a.awaitVolume(id, "available")
				return id
			}
			detached, attached := newVolume(), newVolume()
			a.attach(detached, g.instance, "/dev/sdf")
			backup := c.backUpStore()

			if g.moveTo(node, c.head); back {
				g.moveTo(c.head, node)
				node = c.head
			}
			a.ec2("DetachVolume", "VolumeId="+detached)
			a.awaitVolume(detached, "available")
			disks := []string{attached, newVolume()}
			for n, id := range disks {
				a.attach(id, g.instance, "/dev/sd"+"gh"[n:n+1])
				c.writeSeed(id, g.instance, 10)
			}
			open, err := c.openDisk(g.root, g.instance)
			c.must(err)
			defer open.Close()
			wantWorking := func() {
				t.Helper()
				c.must(g.writeNext(open))
				for _, id := range disks {
					c.writeSeed(id, g.instance, 11)
				}
			}

			c.rewind(backup)
			c.awaitMatch("instances", g.instance+".* "+node.name+" .* running ")
			wantWorking()
			c.eucad("restore", "--confirm", "--yes")
			a.awaitVolume(detached, "available")
			a.awaitVolume(disks[1], "attached")
			a.attach(detached, g.instance, "/dev/sdi") // so the node has its new plan
			c.writeSeed(detached, g.instance, 10)
			wantWorking()
			g.use()
			c.awaitOrphanSearch()
			if list := c.orphans(); len(list.Orphans) > 0 {
				t.Errorf("orphans: %v", list.Orphans)
			}
			c.eucad("check", "--deep")
		})
	}
}

// A guest that is newer than the records can be adopted without a restart, until the rewind is confirmed.
func TestRewindKeepsNewerGuests(t *testing.T) {
	t.Parallel()
	c := newCloud(t).boot()
	a, older := c.admin, newDiskUser(c)
	backup := c.backUpStore()
	newer, volumes := a.launch(older.image)
	c.writeSeed(volumes[rootDevice], newer, 9)
	a.ec2("StopInstances", "InstanceId.1="+older.instance)
	a.awaitInstance(older.instance, "stopped")
	c.front.stop(syscall.SIGKILL)
	c.rewind(backup)
	c.awaitMatch("orphan list", newer)
	c.writeSeed(volumes[rootDevice], newer, 10)
	c.wantError("instance stop "+older.instance, "eucad restore --confirm admin")
	if out := c.eucad("orphan", "adopt", newer); strings.Contains(out, "shutting down") {
		t.Errorf("the adoption restarts the guest:\n%s", out)
	}
	c.eucad("restore", "--confirm", "--yes")
	a.awaitInstance(older.instance, "stopped")
	a.awaitInstance(newer, "running")
	c.writeSeed(volumes[rootDevice], newer, 11)
}

func (c *cloud) awaitMatch(command, pattern string) {
	c.t.Helper()
	c.await("eucad "+command+" prints "+pattern, func() error {
		if out := c.eucad(strings.Fields(command)...); !regexp.MustCompile(pattern).MatchString(out) {
			return errors.New(out)
		}
		return nil
	})
}

// The manual has the operator run these commands right after the start, when hosts still wait for their next attempt to
// connect.
func TestCommandsAfterRestoreWaitForHosts(t *testing.T) {
	t.Parallel()
	c := newCloud(t).boot()
	newDiskUser(c)
	backup := c.backUpStore()
	c.loseStoreOnly()
	head := c.head.cmd.Process
	c.must(head.Signal(syscall.SIGSTOP))
	c.restoreAndStart(backup)
	defer time.AfterFunc(time.Second, func() { head.Signal(syscall.SIGCONT) }).Stop()

	checked := make(chan error, 1)
	go func() {
		_, err := c.try("check", "--deep")
		checked <- err
	}()
	if list := c.orphans(); len(list.Unchecked) > 0 {
		t.Errorf("not searched for orphans: %v", list.Unchecked)
	}
	c.must(<-checked)
}
