package model

import (
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"eucad/scripts/tier"
)

func TestOldCopyOfTheStoreDoesNotStart(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	a := c.startWithBucket()
	backup := c.backUpStore()
	c.front.stop(syscall.SIGTERM)
	c.run("cp", c.path("front/eucad.db"), c.dir)
	c.start(c.front)
	c.eucad("account", "suspend", "admin")
	c.awaitLog()
	c.loseStoreOnly()
	c.run("cp", c.path("eucad.db"), c.front.dir)

	c.wantError(strings.Join(c.front.args, " "), "is an old copy", "eucad restore")
	c.wantParts(c.restoreAndStart(backup), "from the continuous log")
	c.wantAccess(map[string]*account{"admin": a}, false)
}

func TestAdoptedAccountStaysSuspended(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	c.startWithBucket()
	backup := c.backUpStore()
	c.eucad("account", "create", "gina")
	id := c.account("gina").Account
	c.eucad("account", "suspend", "gina")
	c.rewind(backup)
	c.awaitDoctor("eucad restore --confirm")
	c.eucad("restore", "--confirm", "--yes")
	c.wantParts(c.eucad("orphan", "adopt", id), "was suspended")
	c.wantAccess(map[string]*account{"gina": c.account("gina")}, false)
}

func TestConfirmationNamesWhoBecomesActive(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	c.startWithBucket()
	c.eucad("account", "create", "early")
	c.eucad("account", "create", "late")
	c.eucad("account", "suspend", "early")
	backup := c.backUpStore()
	c.eucad("account", "resume", "early")
	c.eucad("account", "suspend", "late")
	c.rewind(backup)
	c.wantError("restore --confirm", "suspended later: late.", "stay suspended: early.")
	c.wantParts(c.eucad("restore", "--confirm", "--yes"), "late is no longer held, and is active",
		"early is no longer held, and stays suspended")
}

func (c *cloud) awaitScheduledBackup() (path string) {
	c.t.Helper()
	c.awaitMatch("backup list "+c.path("backups"), "full")
	return c.files("backups/*.backup")[0]
}

// A crash cannot tear a part in the target.
func TestTruncatedPartIsDamage(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	c.scheduleBackups()
	c.startWithBucket()
	backup := c.awaitScheduledBackup()
	c.eucad("account", "suspend", "admin")
	c.awaitLog()
	c.front.stop(syscall.SIGKILL)
	c.eucad("backup", "verify", c.path("backups"))
	parts := c.files("backups/log/*/store-*.log.*")
	c.run("truncate", "-s", "-20", parts[len(parts)-1])
	c.wantError("backup verify "+c.path("backups"), "the continuous log", "middle of a piece")
	c.loseStore()
	c.wantParts(c.eucad("restore", backup), "ends early", "all are held: admin.")
}

func TestNodeShowsThatTheLogLacksItsEnd(t *testing.T) {
	tier.Require(t, tier.Long)
	t.Parallel()
	for name, complete := range map[string]bool{"complete": true, "unmounted target": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCloud(t)
			c.scheduleBackups()
			c.boot()
			backup, g := c.awaitScheduledBackup(), newDiskUser(c)
			c.awaitLog()
			if complete {
				c.front.stop(syscall.SIGKILL)
			} else {
				c.must(os.Rename(c.path("backups"), c.path("away")))
				c.eucad("account", "suspend", "bob")
			}
			time.Sleep(135 * time.Second)
			c.loseStore()
			if !complete {
				c.must(os.Rename(c.path("away"), c.path("backups")))
			}
			if out := c.eucad("restore", backup); strings.Contains(out, "are held") {
				t.Fatalf("the log alone shows its end:\n%s", out)
			}
			c.start(c.front)
			if !complete {
				c.awaitDoctor("eucad restore --confirm")
				c.wantAccess(map[string]*account{"admin": c.admin, "bob": c.bob}, false)
				g.use()
				c.eucad("restore", "--confirm", "--yes")
			}
			c.admin.launch(g.image) // so the node has been asked
			c.wantAccess(map[string]*account{"admin": c.admin, "bob": c.bob}, true)
			g.use()
		})
	}
}
