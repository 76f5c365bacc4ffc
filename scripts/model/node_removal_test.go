package model

import (
	"errors"
	"strings"
	"syscall"
	"testing"

	"eucad/scripts/tier"
)

// The instances' volumes are on the head, so each of the three ways to give up their dead node must keep them.
func TestRemovingADeadNodeKeepsItsInstances(t *testing.T) {
	tier.Require(t, tier.Long)
	t.Parallel()
	c := newCloud(t).boot()
	a, home := c.admin, strings.Fields(strings.Split(c.eucad("node", "list"), "\n")[1])[0]
	image, content := c.importImage("any", disk{gib: 1}.write(blockSize, []byte("kept")))
	c.eucad("node", "cordon", home)
	var instances, roots []string
	var nodes []*process
	launch := func() string {
		id, volumes := a.launch(image, "DisableApiTermination=true", "MaintenanceOptions.AutoRecovery=disabled")
		instances, roots = append(instances, id), append(roots, volumes["/dev/sda1"])
		return id
	}
	for n := 1; n <= 3; n++ {
		node := c.addNode(n)
		nodes = append(nodes, node)
		c.eucad("node", "uncordon", node.name)
		id := launch()
		a.ec2("StopInstances", "InstanceId.1="+id)
		a.awaitInstance(id, "stopped")
		if n == 3 {
			launch() // it cannot fail over
		}
		c.eucad("node", "cordon", node.name)
	}
	for _, node := range nodes {
		node.stop(syscall.SIGKILL)
	}
	c.await("the nodes are lost", func() error {
		if out := c.eucad("node", "list"); strings.Count(out, "lost") < len(nodes) {
			return errors.New(out)
		}
		return nil
	})

	c.eucad("node", "remove", "n1")
	c.wantParts(c.eucad("node", "drain", "n2"), "node n2 is empty")
	c.eucad("node", "remove", "n2")
	c.wantError("node remove --lost n3", instances[2]+" of admin stays stopped", instances[3]+" of admin is stopped",
		"add --yes")
	c.wantError("node remove n3", "still has 1 instances", instances[3])
	c.eucad("node", "remove", "--lost", "--yes", "n3")

	c.eucad("node", "uncordon", home)
	for n, id := range instances {
		a.awaitInstance(id, "stopped")
		a.ec2("StartInstances", "InstanceId.1="+id)
		a.awaitInstance(id, "running")
		a.wantSnapshot(a.snapshotOf(roots[n]), content)
	}
}
