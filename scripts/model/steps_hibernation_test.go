package model

import (
	"errors"
	"os"
	"strings"
	"syscall"
	"testing"
)

const allowHibernation = "HibernationOptions.Configured=true"

// hibernate returns when an instance has hibernated. during runs after the call.
func (a *account) hibernate(id string, during func()) {
	a.c.t.Helper()
	a.ec2("StopInstances", "InstanceId.1="+id, "Hibernate=true")
	during()
	a.awaitInstance(id, "stopped")
	a.wantReason(id, "Client.UserInitiatedHibernate")
}

// resume starts an instance, which loses its memory exactly if lost names a cause.
func (a *account) resume(id, lost string) {
	a.c.t.Helper()
	a.ec2("StartInstances", "InstanceId.1="+id)
	a.awaitInstance(id, "running")
	a.wantReason(id, lost)
}

func (a *account) wantReason(id, want string) {
	a.c.t.Helper()
	got := a.ec2("DescribeInstances", "InstanceId.1="+id).StateReason
	if !strings.Contains(got, want) || want == "" && got != "" {
		a.c.t.Fatalf("the state reason of %s is %q, want %q", id, got, want)
	}
}

// hibernate hibernates and resumes an instance. It sometimes grows a volume in between.
func (m *model) hibernate() string {
	i := pick(m, m.instances)
	if i == nil {
		return ""
	}
	v := pick(m, m.volumesOf(i))
	m.write(v, nbdWrite)
	i.owner.hibernate(i.id, func() {
		if m.crashNext != m.head { // simulated guests die with it
			m.started()
		}
	})
	m.started()
	did, lost := "hibernation of "+i.id, ""
	if m.coin() && v.content.gib < 3 {
		did, lost = did+", and "+m.growVolume(v), "changed"
	}
	i.owner.resume(i.id, lost)
	return did
}

// A memory image is known to eucad check. Its loss, or a restore that brings its record back, costs no disk data.
func TestLostMemoryImage(t *testing.T) {
	t.Parallel()
	c := newCloud(t).boot()
	a := c.admin
	image, content := c.importImage("image", randomDisk(1))
	id, volumes := a.launch(image, allowHibernation, "BlockDeviceMapping.1.DeviceName="+rootDevice,
		"BlockDeviceMapping.1.Ebs.Encrypted=true")
	root := volumes[rootDevice]

	a.hibernate(id, func() { c.crash(c.front) })
	c.crash(c.head)
	c.wantCheckPasses()
	c.wantOutput("usage --by type --csv", ".*hibernation")
	out := c.eucad("backup", "--all", "--snapshot-volumes", "--to", c.path("backups"))
	a.resume(id, "")
	data := randomBytes(2, 4096)
	c.writeVolume(root, id, nbdWrite, 0, data)
	content = content.write(0, data)
	a.ec2("StopInstances", "InstanceId.1="+id, "Force=true")
	a.awaitInstance(id, "stopped")
	c.front.stop(syscall.SIGKILL)
	c.restoreCloud("--rewind", out[strings.LastIndexByte(out, '\n')+1:])
	c.start(c.front)
	a.wantReason(id, "restored from a backup")
	a.resume(id, "restored from a backup")
	c.wantVolume(root, id, content)
	c.wantCheckPasses()

	a.hibernate(id, func() {})
	c.head.stop(syscall.SIGTERM)
	for _, dir := range c.files("head/volumes/vol-*") {
		if !strings.Contains(dir, root) {
			c.must(os.RemoveAll(dir))
		}
	}
	c.start(c.head)
	c.await("eucad check reports the image", func() error {
		if out, _ := c.try("check"); !strings.Contains(out, "memory image of "+id) {
			return errors.New(out)
		}
		return nil
	})
	a.resume(id, "missing or damaged")
	c.wantVolume(root, id, content)
	c.wantCheckPasses()
}
