package model

import (
	"syscall"
	"testing"
)

// Newer backups that lack the cloud's data must not displace the one that has it.
func TestPruneKeepsTheOnlyCopy(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	a, data, target := c.startWithBucket(), randomBytes(1, 50<<10), c.path("backups")
	backUp := func(c *cloud) string { return c.eucad("backup", "--all", "--to", target) }
	empty := backUp(c)
	a.call("s3", "PUT", "/bucket/large", data)
	good := backUp(c)

	rehearsal := c.spare()
	rehearsal.restoreCloud("--key", c.path("front/backup.key"), empty)
	backUp(rehearsal)

	c.front.stop(syscall.SIGTERM)
	c.unmount("front/objects")
	c.eucad("storage", "accept", "objects", "--yes")
	c.start(c.front)
	displaced := backUp(c)
	backUp(c)

	pruned := c.eucad("backup", "prune", "--yes", target, "--keep-last", "1")
	c.eucad("restore", "--bucket", "bucket", good)
	a.wantObjectData("/bucket/large", data)
	c.wantParts(pruned, empty, displaced, "backups kept: 3")
	c.wantParts(c.eucad("backup", "list", target), "full,rehearsal")
}
