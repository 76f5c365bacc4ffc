package model

import (
	"strings"
	"syscall"
	"testing"
)

// A restored store must not take a stop that it has forgotten for the guest's own shutdown.
func TestRestoreAfterStop(t *testing.T) {
	t.Parallel()
	c := newCloud(t).boot()
	a := c.admin
	image, content := c.importImage("image", randomDisk(1))
	do := func(action, id, state string) {
		t.Helper()
		a.ec2(action, "InstanceId.1="+id)
		a.awaitInstance(id, state)
	}
	running, volumes := a.launch(image, "InstanceInitiatedShutdownBehavior=terminate")
	stopped, _ := a.launch(image, "InstanceInitiatedShutdownBehavior=terminate")
	do("StopInstances", stopped, "stopped")
	out := c.eucad("backup")
	do("StartInstances", stopped, "running")
	do("StopInstances", stopped, "stopped")
	do("StopInstances", running, "stopped")
	c.front.stop(syscall.SIGKILL)
	c.restoreCloud("--rewind", out[strings.LastIndexByte(out, '\n')+1:])
	c.start(c.front)

	do("StartInstances", stopped, "running")
	a.awaitInstance(running, "stopped")
	do("StartInstances", running, "running")
	c.wantVolume(volumes[rootDevice], running, content)
}
