package model

import (
	"errors"
	"os"
	"strings"
	"syscall"
	"testing"
)

func (c *cloud) awaitDoctor(part string) {
	c.t.Helper()
	c.await("doctor says "+part, func() error {
		if out, _ := c.try("doctor", "--role", "frontend"); !strings.Contains(out, part) {
			return errors.New(out)
		}
		return nil
	})
}

func (c *cloud) wantLastBackup(counts bool, finding string) {
	c.t.Helper()
	c.awaitDoctor(finding)
	if got := !strings.Contains(c.eucad("metrics"), "eucad_last_full_backup_timestamp_seconds 0"); got != counts {
		c.t.Errorf("doctor says %q, and the metric counts the backup: %v", finding, got)
	}
}

func TestDamagedBackupDoesNotCount(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	c.startWithBucket().call("s3", "PUT", "/bucket/object", randomBytes(1, 50<<10))
	target := c.path("backups")
	c.eucad("backup", "--all", "--to", target)
	last := c.eucad("backup", "--all", "--to", target)
	flip := func(pattern string) {
		for _, name := range c.files(pattern) {
			data, err := os.ReadFile(name)
			c.must(err)
			data[len(data)/2] ^= 1
			c.must(os.WriteFile(name, data, 0o600))
		}
	}
	c.run("cp", "-r", target, c.path("copy"))
	flip("copy/packs/*/*")
	c.wantCommandRefused("backup verify "+c.path("copy"), "BAD")
	c.wantLastBackup(true, "the last full backup is from")

	c.must(os.Symlink(target, c.path("link")))
	for _, command := range []string{"backup verify ", "backup prune --yes --keep-last 1 "} {
		flip("backups/packs/*/*")
		c.wantCommandRefused(command+c.path("link"), "damaged")
		c.wantLastBackup(false, "is damaged")
		flip("backups/packs/*/*")
		c.eucad("backup", "verify", last)
		c.wantLastBackup(true, "the last full backup is from")
	}

	largest, _, _ := strings.Cut(c.run("ls", append([]string{"-S"}, c.files("backups/packs/*/*")...)...), "\n")
	for _, name := range []string{last, largest} {
		data, err := os.ReadFile(name)
		c.must(errors.Join(err, os.Truncate(name, 0)))
		_, _ = c.try("backup", "prune", "--yes", "--keep-last", "9", target) // it has nothing to delete
		c.wantLastBackup(false, "is damaged")
		c.must(os.WriteFile(name, data, 0o600))
		c.eucad("backup", "verify", last)
	}

	c.must(os.Remove(last)) // or moved off site
	c.wantLastBackup(true, "this host cannot find")
}

func TestDeletedScheduledBackupDoesNotCount(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	c.must(os.Mkdir(c.path("backups"), 0o700))
	c.front.args = append(c.front.args, "--full-backup-to", c.path("backups"), "--full-backup-every", "1000000h")
	c.start(c.front)
	c.wantLastBackup(true, "the last full backup is from")
	mount := c.unmount("backups")
	c.crash(c.front) // instead of waiting for a minute
	c.wantLastBackup(false, "is missing")
	c.front.args = append(c.front.args, "--full-backup-to", c.path("elsewhere"))
	c.crash(c.front)
	c.awaitDoctor("mount or create the directory")
	c.wantLastBackup(false, "is missing")
	c.front.args = c.front.args[:len(c.front.args)-2]
	mount()
	c.crash(c.front)
	c.wantLastBackup(true, "the last full backup is from")
}

func TestScheduledBackupPrunesAFullTarget(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	target := c.path("backups")
	c.must(os.Mkdir(target, 0o700))
	if err := syscall.Mount("tmpfs", target, "tmpfs", 0, "size=8m"); err != nil {
		t.Skip("mounting a small file system needs root: ", err)
	}
	defer syscall.Unmount(target, syscall.MNT_DETACH)
	a, data := c.startWithBucket(), randomBytes(1, 2<<20)
	var previous string
	for _, size := range []int{len(data), 100 << 10} {
		a.call("s3", "PUT", "/bucket/object", data[:size])
		c.eucad("backup", "--all", "--to", target)
		previous = c.eucad("backup", "--all", "--to", target) // abandons packs that are mostly unused
	}
	a.call("s3", "PUT", "/bucket/object", data[:1<<20])
	if err := os.WriteFile(target+"/filler", make([]byte, 8<<20), 0o600); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("the disk is not full: %v", err)
	}
	c.front.args = append(c.front.args, "--full-backup-to", target, "--full-backup-keep", "last=1",
		"--full-backup-every", "1000000h")
	c.crash(c.front)
	c.await("there is a new backup", func() error {
		if all := c.files("backups/*.backup"); len(all) != 2 || all[0] != previous {
			return errors.New(strings.Join(all, " "))
		}
		return nil
	})
	s := c.spare()
	s.restoreCloud("--key", c.path("front/backup.key"), c.files("backups/*.backup")[1])
	s.start(s.front)
	s.account("admin").wantObjectData("/bucket/object", data[:1<<20])
}
