package model

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// runWith restarts both hosts with a binary. between runs while they are stopped.
func (c *cloud) runWith(binary string, between func()) {
	c.t.Helper()
	c.head.stop(syscall.SIGTERM)
	c.front.stop(syscall.SIGTERM)
	c.binary = binary
	between()
	c.start(c.front)
	c.start(c.head)
	c.awaitOrphanSearch()
}

// This follows docs/operate/upgrade.md. The index is not migrated, so the old release writes to it without a log.
func TestRollBackAnUpgrade(t *testing.T) {
	t.Parallel()
	old, c := releasedBinary(t, lastRelease), newCloud(t)
	current := c.binary
	c.binary = old
	c.bootWithTokenArgument(false)
	a, g := c.admin, newDiskUser(c)
	a.call("s3", "PUT", "/bucket", nil)
	put := func(key string) { a.call("s3", "PUT", "/bucket/"+key, []byte(key)); a.putSecret("last", key) }
	put("first")
	c.eucad("backup", "--all", "--snapshot-volumes", "--to", c.path("backups"))
	backup := c.files("backups/*.backup")[0]

	c.runWith(current, func() {})
	put("upgraded")
	c.awaitLog()

	c.runWith(old, func() {
		replaced := c.path("front/replaced-20270101T000000Z")
		c.must(os.Mkdir(replaced, 0o700))
		c.run("cp", c.path("front/eucad.db.key"), replaced)
		for _, name := range append(c.files("front/eucad.db-*"), c.path("front/eucad.db")) {
			c.must(os.Rename(name, filepath.Join(replaced, filepath.Base(name))))
		}
		c.run("cp", c.files("front/eucad.db.before-*")[0], c.path("front/eucad.db"))
		c.eucad("restore", backup)
	})
	g.use()
	put("rolled-back")
	c.eucad("check", "--deep")

	c.runWith(current, func() {})
	put("upgraded-again")
	c.awaitLog()
	c.runWith(current, func() {
		c.loseStoreOnly()
		for _, name := range c.files("front/objects/index.db*") {
			c.must(os.Remove(name))
		}
		c.wantParts(c.eucad("restore", backup), "from the continuous log")
	})
	a.wantSecret("last", "upgraded-again")
	for _, key := range []string{"first", "upgraded", "rolled-back", "upgraded-again"} {
		a.wantObjectData("/bucket/"+key, []byte(key))
	}
	g.use()
	c.eucad("check", "--deep")
}

// A node of the last release cannot hold an account, so it gets no plan until the rewind is confirmed.
func TestRewindWithAnOlderNode(t *testing.T) {
	t.Parallel()
	old, c := releasedBinary(t, lastRelease), newCloud(t)
	current := c.binary
	c.binary = old
	c.bootWithTokenArgument(false)
	a, older := c.admin, newDiskUser(c)
	c.front.stop(syscall.SIGTERM)
	c.binary = current
	c.start(c.front)
	c.awaitOrphanSearch()
	backup := c.backUpStore()
	newer, volumes := a.launch(older.image)
	c.writeSeed(volumes[rootDevice], newer, 8)
	older.use()

	c.rewind(backup)
	c.awaitDoctor("cannot hold accounts")
	c.writeSeed(volumes[rootDevice], newer, 9)
	older.use()
	c.eucad("restore", "--confirm", "--yes")
	a.launch(older.image)
	older.use()
}
