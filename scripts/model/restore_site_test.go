package model

import (
	"strings"
	"syscall"
	"testing"
)

func TestRestoreKeepsSiteGrantsRevoked(t *testing.T) {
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

	c.wantParts(c.eucad("restore", backup), "stay revoked: "+vpc, "(stays): Ranges")
	c.start(c.front)
	shown := c.eucad("site-network", "list")
	if c.wantParts(shown, "via 192.168.40.2", "192.168.40.9/32"); strings.Contains(shown, "via 192.168.41.2") {
		t.Errorf("the restore has revived a grant:\n%s", shown)
	}
}
