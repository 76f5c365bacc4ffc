package model

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"eucad/scripts/tier"
	"eucad/store/sql/postgres/pgtest"
)

// scheduleBackups returns the target of the front end's full backups.
func (c *cloud) scheduleBackups() string {
	target := c.path("backups")
	c.must(os.Mkdir(target, 0o700))
	c.front.args = append(c.front.args, "--full-backup-to", target)
	return target
}

// awaitLog waits until the log has all changes so far, in each of its places.
func (c *cloud) awaitLog() {
	c.t.Helper()
	c.await("the log has no lag", func() error {
		lags := slices.DeleteFunc(strings.Split(c.eucad("metrics"), "\n"), func(line string) bool {
			return !strings.HasPrefix(line, "eucad_log_lag_seconds")
		})
		if len(lags) == 0 || slices.ContainsFunc(lags, func(line string) bool { return !strings.HasSuffix(line, " 0") }) {
			return fmt.Errorf("%q", lags)
		}
		return nil
	})
}

func (a *account) wantRefused() {
	a.c.t.Helper()
	_, err := a.tryEC2("DescribeInstances")
	a.c.wantParts(fmt.Sprint(err), "AuthFailure")
}

// The front end and its volumes are lost after a full backup, and the target alone gives the newest records.
func TestRestoreFromTheTargetsLog(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	target := c.scheduleBackups()
	a := c.bootWithOwnPool().admin
	image, _ := c.importImage("plain", patternDisk(seedImage))
	instance, volumes := a.launch(image)
	c.writeSeed(volumes[rootDevice], instance, 10)
	old, small := randomBytes(1, 100<<10), randomBytes(2, 100)
	a.call("s3", "PUT", "/bucket", nil)
	for _, name := range []string{"kept", "overwritten", "deleted"} {
		a.call("s3", "PUT", "/bucket/"+name, old)
	}
	backup := c.eucad("backup", "--to", target)

	c.eucad("backup", "--to", c.path("elsewhere")) // it replaces the volume's snapshot
	c.crash(c.front)
	a.call("s3", "PUT", "/bucket/overwritten", randomBytes(3, 100<<10))
	a.call("s3", "PUT", "/bucket/new", randomBytes(4, 100<<10))
	a.call("s3", "DELETE", "/bucket/deleted", nil)
	a.putUnder(a.createKey(), "/bucket/small", small)
	a.putSecret("secret", "newer than the backup")
	snapshot := a.putSnapshot(randomDisk(5), false)
	c.eucad("account", "key", "disable", c.bob.AccessKeyID)
	c.awaitLog()
	c.front.stop(syscall.SIGKILL)
	c.head.stop(syscall.SIGKILL)
	for _, name := range []string{"front", "head/volumes.key", "head/node"} {
		c.must(os.RemoveAll(c.path(name)))
	}

	c.wantParts(c.restoreCloud("--take-over", backup), "from the continuous log", snapshot,
		"s3://bucket/new is newer than the backup, and is gone.",
		"s3://bucket/overwritten is newer than the backup; it has its version")
	c.start(c.front)
	c.start(c.head)
	c.await("the check passes", func() error { _, err := c.try("check", "--deep"); return err })
	a.awaitInstance(instance, "running")
	c.wantVolume(volumes[rootDevice], instance, patternDisk(seedImage, 10))
	c.bob.wantRefused()
	a.wantSecret("secret", "newer than the backup")
	a.wantObjectData("/bucket/kept", old)
	a.wantObjectData("/bucket/overwritten", old)
	a.wantObjectData("/bucket/small", small)
	a.wantFailure("/bucket/deleted", "NoSuchKey")
	a.wantFailure("/bucket/new", "NoSuchKey")

	// The restored cloud begins a new log, which a restore of the same backup follows.
	a.putSecret("secret", "newer than the restore")
	c.awaitLog()
	c.front.stop(syscall.SIGKILL)
	c.must(os.RemoveAll(c.front.dir))
	c.restoreAndStart("--take-over", backup)
	a.wantSecret("secret", "newer than the restore")
}

// Only the store is lost, so objects and volumes stay as they are.
func TestRestoreFromTheLocalLog(t *testing.T) {
	t.Parallel()
	c := newCloud(t).boot()
	a, data := c.admin, randomBytes(1, 100<<10)
	a.call("s3", "PUT", "/bucket", nil)
	a.call("s3", "PUT", "/bucket/deleted", data)
	backup := c.eucad("backup", "--to", c.path("manual"))
	g := newDiskUser(c)
	a.call("s3", "DELETE", "/bucket/deleted", nil)
	a.call("s3", "PUT", "/bucket/new", data)
	c.eucad("account", "key", "disable", c.bob.AccessKeyID)
	c.loseStoreOnly()
	if out := c.restoreAndStart(backup); strings.Contains(out, "MISSING") {
		t.Errorf("restore:\n%s", out)
	}
	g.use()
	c.bob.wantRefused()
	a.wantObjectData("/bucket/new", data)
	a.wantFailure("/bucket/deleted", "NoSuchKey")
	c.eucad("check", "--deep")
	if orphans := c.eucad("orphan", "list", "--json"); strings.Contains(orphans, g.root) {
		t.Errorf("there are orphans: %s", orphans)
	}
}

func TestRestoreFromTheLogOfPostgres(t *testing.T) {
	tier.Require(t, tier.Postgres)
	t.Parallel()
	c := newCloud(t)
	target := c.scheduleBackups()
	c.useExternalBackend()
	c.start(c.front)
	c.eucad("database", "migrate", "--to", pgtest.URL(t))
	c.front.stop(syscall.SIGTERM)
	a, data := c.startWithBucket(), randomBytes(1, 100<<10)
	backup := c.eucad("backup", "--to", target)
	a.putSecret("first", "before the kill")
	c.front.stop(syscall.SIGKILL)
	c.start(c.front)
	c.await("the front end leads", func() error { _, err := c.try("account", "list"); return err })
	a.putSecret("second", "after it")
	a.call("s3", "PUT", "/bucket/new", data)
	c.awaitLog()
	c.front.stop(syscall.SIGKILL)
	c.must(os.RemoveAll(c.front.dir))
	c.wantParts(c.restoreAndStart("--take-over", "--skip-objects", "--objects", "s3://far/cloud", "--database",
		pgtest.URL(t), backup), "from the continuous log")
	a.wantSecret("first", "before the kill")
	a.wantSecret("second", "after it")
	a.wantObjectData("/bucket/new", data)
}

func TestAbsentTargetBlocksNoCall(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	target := c.scheduleBackups()
	a := c.startWithBucket()
	c.awaitLog()
	c.must(os.Rename(target, target+"-unmounted"))
	a.putSecret("secret", "while the target was away")
	c.await("the metric shows the lag", func() error {
		if out := c.eucad("metrics"); strings.Contains(out, `eucad_log_lag_seconds{place="target"} 0`) {
			return errors.New("it is below a second")
		}
		return nil
	})
	c.must(os.Rename(target+"-unmounted", target))
	c.awaitLog()
	c.front.stop(syscall.SIGKILL)
	c.must(os.RemoveAll(c.front.dir))
	c.restoreAndStart("--take-over", c.files("backups/*.backup")[0])
	a.wantSecret("secret", "while the target was away")
}
