package model

import (
	"syscall"
	"testing"
)

func TestRewindKeepsTheRangesOfSiteNetworks(t *testing.T) {
	t.Parallel()
	c := newCloud(t).boot()
	vpc := c.account("admin").VpcID
	for name, address := range map[string]string{"stays": "192.168.40.2/24", "leaves": "192.168.41.2/24"} {
		c.eucad("site-network", "add", name, "--interface", "eth1", "--address", address)
		c.eucad("site-network", "grant", name, vpc)
	}
	backup := c.eucad("backup")
	c.eucad("site-network", "revoke", "leaves", vpc)
	c.eucad("site-network", "set", "stays", "--ranges", "192.168.40.9/32")
	c.front.stop(syscall.SIGTERM)

	c.wantParts(c.restoreCloud("--rewind", backup), "are held: admin.")
	c.start(c.front)
	c.wantParts(c.eucad("site-network", "list"), "via 192.168.40.2", "192.168.40.9/32")
}
