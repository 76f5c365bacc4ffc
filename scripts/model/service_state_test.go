package model

import (
	"errors"
	"os"
	"strings"
	"syscall"
	"testing"
)

// These tests are not parallel: a concurrent fork would keep the script of useEtc busy.

func (c *cloud) readFile(name string) string {
	c.t.Helper()
	text, err := os.ReadFile(c.path(name))
	c.must(err)
	return string(text)
}

func TestUnmountedStateDirectoryIsRefused(t *testing.T) {
	c := newCloud(t)
	c.useEtc("")
	a := c.startWithBucket()
	a.call("s3", "PUT", "/bucket/object", []byte("kept"))
	backup := c.eucad("backup", "--to", c.path("backups"))
	c.await("the first start has recorded the cloud", func() error {
		_, err := os.Stat(c.path("etc/eucad/cloud-id"))
		return err
	})
	c.front.stop(syscall.SIGKILL)
	mount := c.unmount("front")
	c.wantStartRefused("does not hold this host's cloud", "mount its disk", "/etc/eucad/cloud-id")
	mount()
	c.start(c.front)

	// The operator gives the cloud up, and then finds its backup.
	c.front.stop(syscall.SIGKILL)
	c.must(errors.Join(os.RemoveAll(c.front.dir), os.Remove(c.path("etc/eucad/cloud-id"))))
	c.start(c.front)
	c.eucad("backup")
	c.restoreAndStart(backup)
	a.wantObjectData("/bucket/object", []byte("kept"))
}

func TestSetupAsksForBackups(t *testing.T) {
	c := newCloud(t)
	c.useEtc("EUCAD_ROLE=frontend\n")
	c.must(errors.Join(os.Mkdir(c.path("bin"), 0o700), os.Symlink("/bin/true", c.path("bin/systemctl"))))
	t.Setenv("PATH", c.path("bin")+":"+os.Getenv("PATH"))
	const conf = "etc/eucad/eucad.conf"
	target := c.path("backups")

	c.wantParts(c.onTerminal("", "setup"), "Where should daily backups go?", "nothing was changed")
	c.wantParts(c.onTerminal(target, "setup"), "mount or create")
	c.wantParts(c.onTerminal("none", "setup"), "<nil>")
	c.wantParts(c.readFile(conf), "EUCAD_FULL_BACKUP_TO=\n")
	c.wantParts(c.readFile("etc/systemd/system/eucad.service.d/state-directory.conf"),
		`RequiresMountsFor="`+c.front.dir+`"`)
	c.wantError("setup --role all --volume-pool "+c.path("typo"), "does not exist")

	c.must(os.Mkdir(target, 0o700))
	c.start(c.front)
	c.wantError("setup --full-backup-to "+target, "needs a copy of the backups' key")
	if strings.Contains(c.readFile(conf), target) {
		t.Error("backups were scheduled without a copy of their key")
	}
	key := c.eucad("backup", "key")
	c.wantParts(c.onTerminal("ok", "setup", "--full-backup-to", target), key, "that is not their key")
	c.wantParts(c.onTerminal(key, "setup", "--full-backup-to", c.poolDir("other")), "<nil>")
	c.eucad("setup", "--full-backup-to", target)
	c.wantParts(c.readFile(conf), "EUCAD_FULL_BACKUP_TO="+target)
}
