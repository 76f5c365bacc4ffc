package model

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"eucad/scripts/tier"
)

// Wherever a restore from the log is killed, repeating it gives the newest records.
func TestRestoreIsKilledAtEveryStep(t *testing.T) {
	tier.Require(t, tier.Long)
	t.Parallel()
	c := newCloud(t)
	var err error
	c.binary, err = crashBinary()
	c.must(err)
	a, data := c.startWithBucket(), randomBytes(1, 100<<10)
	a.call("s3", "PUT", "/bucket/large", data)
	backup := c.eucad("backup", "--to", c.path("backups"))
	a.putSecret("secret", "newer")
	a.call("s3", "PUT", "/bucket/small", []byte("newer"))
	c.loseStoreOnly()
	c.must(os.RemoveAll(c.path("front/objects")))
	c.run("cp", "-a", c.front.dir, c.path("damaged"))
	for n, env := 1, c.front.env; ; n++ {
		c.run("sh", "-c", `rm -r "$1" && cp -a "$0" "$1"`, c.path("damaged"), c.front.dir)
		c.must(os.WriteFile(c.path("crash"), fmt.Append(nil, n), 0o600))
		c.front.env = append(slices.Clip(env), "EUCAD_CRASH="+c.path("crash"))
		_, killed := c.try("restore", backup)
		c.front.env = env
		if killed != nil {
			c.wantParts(killed.Error(), "signal: killed")
			if _, err := c.try("restore", backup); err != nil { // the first was decided, so this only finishes it
				c.wantParts(err.Error(), "the store is intact and current")
			}
		}
		c.start(c.front)
		c.awaitLead()
		a.wantSecret("secret", "newer")
		a.wantObjectData("/bucket/large", data)
		a.wantObjectData("/bucket/small", []byte("newer"))
		c.front.stop(syscall.SIGKILL)
		if killed == nil {
			t.Logf("the restore has %d steps", n-1)
			return
		}
	}
}

func TestAlteredLogIsARewind(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	a := c.startWithBucket()
	a.putSecret("secret", "before")
	c.awaitLog()
	backup := c.eucad("backup", "--to", c.path("backups"))
	a.putSecret("secret", "intact")
	c.awaitLog()
	log := slices.Max(c.files("front/backups/log/*/store*.log"))
	intact, err := os.Stat(log)
	c.must(err)
	for _, value := range []string{"altered", "after"} {
		a.putSecret("secret", value)
		c.awaitLog()
	}
	c.loseStoreOnly()
	content, err := os.ReadFile(log)
	c.must(err)
	content[intact.Size()+100] ^= 1
	c.must(os.WriteFile(log, content, 0o600))
	c.wantParts(c.restoreAndStart(backup), "ends early", "of changes are lost", "all are held")
	a.wantSecret("secret", "intact")
}

func TestRehearsalLeavesTheTargetsLogAlone(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	target := c.scheduleBackups()
	a := c.startWithBucket()
	a.putSecret("secret", "live")
	c.awaitLog()
	c.front.stop(syscall.SIGTERM)
	backup, s := slices.Max(c.files("backups/*.backup")), c.spare()
	c.wantUnchanged(func() []string { return strings.Split(c.run("ls", "-lR", "--full-time", target), "\n") }, func() {
		s.front.args = append(s.front.args, "--full-backup-to", target)
		s.restoreCloud("--key", c.path("front/backup.key"), backup)
		s.start(s.front)
		s.account("admin").putSecret("secret", "rehearsed")
		s.front.stop(syscall.SIGTERM)
	})
	c.must(os.RemoveAll(c.front.dir))
	c.restoreAndStart("--take-over", backup)
	a.wantSecret("secret", "live")
}

// The CAs are files, which the log lacks.
func TestNewCAReachesTheTarget(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	c.scheduleBackups()
	c.startWithBucket()
	c.awaitLog()
	backup := slices.Min(c.files("backups/*.backup"))
	c.eucad("ca", "replace", "hosts")
	want, err := os.ReadFile(c.path("front/ca/ca.pem"))
	c.must(err)
	c.await("a restore elsewhere has the new CA", func() error {
		s := c.spare()
		s.eucad("restore", "--key", c.path("front/backup.key"), backup)
		got, err := os.ReadFile(s.path("front/ca/ca.pem"))
		s.must(err)
		return compareBytes(got, want)
	})
}
