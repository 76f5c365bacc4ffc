package model

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"eucad/scripts/tier"
	"eucad/store/base/file"
	"eucad/store/sql/postgres/pgtest"
)

// The hourly backup is an hour away when the store is destroyed.
func TestNewKeyMaterialIsBackedUpAtOnce(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	c.start(c.front)
	a, data := c.account("admin"), randomBytes(1, 50<<10)
	awaitBackup := func(n int) string {
		c.await("there is a new backup", func() error {
			if len(c.files("front/backups/*.backup")) < n {
				return errors.New("there is none")
			}
			return nil
		})
		return c.files("front/backups/*.backup")[n-1]
	}
	a.call("s3", "PUT", "/bucket", nil)
	key := a.createKey()
	awaitBackup(1)
	a.kms("RotateKeyOnDemand", key)
	a.putUnder(key, "/bucket/object", data)
	backup := awaitBackup(2)
	doctor, _ := c.try("doctor", "--role", "frontend")
	c.wantParts(doctor, "there is no full backup yet")

	c.front.stop(syscall.SIGKILL)
	for _, name := range append(c.files("front/eucad.db-*"), c.path("front/eucad.db")) {
		c.must(os.Remove(name))
	}
	c.restoreCloud(backup)
	c.start(c.front)
	a.wantObjectData("/bucket/object", data)
}

func TestBackupOfAFullStateDisk(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	c.must(os.Mkdir(c.front.dir, 0o711))
	if err := syscall.Mount("tmpfs", c.front.dir, "tmpfs", 0, "size=64m"); err != nil {
		t.Skip("mounting a small file system needs root: ", err)
	}
	defer syscall.Unmount(c.front.dir, syscall.MNT_DETACH)
	c.start(c.front)
	a, data := c.account("admin"), randomBytes(1, 50<<10)
	a.call("s3", "PUT", "/bucket", nil)
	a.call("s3", "PUT", "/bucket/object", data)
	c.eucad("backup") // creates the key
	if err := os.WriteFile(c.path("front/filler"), make([]byte, 64<<20), 0o600); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("the disk is not full: %v", err)
	}
	// As a killed run of an earlier release has left it.
	owner, err := file.Identity(c.front.dir)
	plaintext := fmt.Sprintf("backups/.full-%.8x-1", sha256.Sum256([]byte(owner)))
	c.must(errors.Join(err, os.MkdirAll(c.path(plaintext), 0o700)))
	for _, scope := range []string{"--records-only", "--all"} {
		c.wantError("backup "+scope+" --to "+c.path("backups"), "not enough free space", "--work-dir")
	}
	c.wantError("backup --to "+c.path("backups")+" --work-dir "+c.path("backups"), "cannot be in the target")
	c.eucad("backup", "--records-only", "--to", c.path("backups"), "--work-dir", t.TempDir())
	full := c.eucad("backup", "--to", c.path("backups"), "--work-dir", t.TempDir())
	if out := c.eucad("backup", "verify", c.path("backups")); strings.Count(out, "ok  ") != 2 {
		t.Errorf("verify:\n%s", out)
	}
	if left := c.files("backups/.*"); len(left) > 0 {
		t.Errorf("unencrypted files remain in the target: %v", left)
	}
	s := c.spare()
	s.restoreCloud("--key", c.path("front/backup.key"), full)
	s.start(s.front)
	s.account("admin").wantObjectData("/bucket/object", data)
}

// The front end copies the database and the external backend to a bucket, and its next term knows of that backup.
func TestScheduledBackupOfPostgres(t *testing.T) {
	tier.Require(t, tier.Postgres)
	t.Parallel()
	c := newCloud(t)
	c.useExternalBackend()
	c.front.args = append(c.front.args, "--database", pgtest.URL(t))
	a, data := c.boot().admin, randomBytes(1, 50<<10)
	volume := a.ec2("CreateVolume", "AvailabilityZone="+zone, "Size=1").VolumeID
	a.awaitVolume(volume, "available")
	a.call("s3", "PUT", "/bucket", nil)
	a.call("s3", "PUT", "/bucket/object", data)
	c.front.args = append(c.front.args, "--full-backup-to", "s3://far/backups")
	var backup string
	for range 2 {
		c.front.stop(syscall.SIGTERM)
		c.start(c.front)
		c.await("doctor names the backup", func() error {
			out, _ := c.try("doctor", "--role", "frontend")
			if backup = regexp.MustCompile(`s3://\S+\.backup`).FindString(out); backup == "" {
				return errors.New(out)
			}
			return nil
		})
	}
	c.eucad("backup", "verify", backup)
	s := newCloud(t)
	s.front.env = c.front.env
	c.wantParts(s.restoreCloud("--key", c.path("front/backup.key"), backup), volume, "snap-")
	s.start(s.front)
	s.account("admin").wantObjectData("/bucket/object", data)
}

func TestVerifyReleasedBackups(t *testing.T) {
	t.Parallel()
	for _, r := range releases {
		if !r.localDisks {
			c, _ := unpackRelease(t, r)
			c.eucad("backup", "verify", c.path("backup"))
		}
	}
}

// After the restore of a wrong backup, the right one may be among the oldest.
func TestBackupsPruneNothingAfterARestore(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	c.startWithBucket()
	first := c.eucad("backup")
	for _, second := range "01234567" {
		c.run("cp", first, c.path("front/backups/eucad-20200101T00000"+string(second)+"Z.backup"))
	}
	c.restoreAndStart("--rewind", first)
	for range 2 { // the front end's second backup follows the prune of its first
		newest := slices.Max(c.files("front/backups/*.backup"))
		c.account("admin").createKey()
		c.await("the key is backed up", func() error {
			if slices.Max(c.files("front/backups/*.backup")) == newest {
				return errors.New("the newest backup is " + newest)
			}
			return nil
		})
	}
	oldest := "front/backups/eucad-20200101T000000Z.backup"
	if c.eucad("backup"); len(c.files(oldest)) == 0 {
		t.Error("a backup was pruned while deletions are paused")
	}
	c.eucad("deletions", "resume")
	if c.eucad("backup"); len(c.files(oldest)) > 0 {
		t.Error("no backup was pruned after the pause")
	}
}
