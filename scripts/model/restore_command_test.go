package model

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"eucad/scripts/tier"
	"eucad/store/sql/postgres/pgtest"
)

func TestRestoreDryRun(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	testRestoreDryRun(c, c.stateFiles)
}

func TestRestoreDryRunInPostgres(t *testing.T) {
	tier.Require(t, tier.Postgres)
	t.Parallel()
	url := pgtest.URL(t)
	c := newCloudIn(t, url)
	testRestoreDryRun(c, func() []string {
		dump := strings.Split(c.run("pg_dump", "--dbname", url), "\n")
		hasRandomKey := func(line string) bool { return strings.Contains(line, "restrict ") }
		return append(c.stateFiles(), slices.DeleteFunc(dump, hasRandomKey)...)
	})
}

func testRestoreDryRun(c *cloud, state func() []string) {
	a := c.startWithBucket()
	a.call("s3", "PUT", "/bucket/deleted", randomBytes(1, 50<<10))
	c.eucad("account", "create", "bob")
	key := a.addRootKey()
	records, full := c.backUpStore(), c.eucad("backup", "--all", "--to", c.path("backups"))
	a.call("s3", "DELETE", "/bucket/deleted", nil)
	c.eucad("account", "key", "disable", key.AccessKeyID)
	c.eucad("account", "delete", "--now", "--yes", "bob")
	vpc := a.field("CreateVpc", "vpcId", "CidrBlock=10.0.0.0/16")

	reports := map[string]string{"while eucad runs": c.eucad("restore", "--dry-run", "--rewind", full)}
	a.ec2("DescribeVpcs", "VpcId.1="+vpc)
	a.wantFailure("/bucket/deleted", "NoSuchKey")
	c.front.stop(syscall.SIGTERM)
	c.wantUnchanged(state, func() {
		reports["of the records"] = c.eucad("restore", "--dry-run", "--rewind", records)
		reports["of the full backup"] = c.eucad("restore", "--dry-run", "--rewind", full)
	})

	report := c.restoreCloud("--rewind", full)
	for _, id := range []string{"are held: admin, bob."} {
		c.wantParts(report, id)
		for name, dry := range reports {
			if got, want := linesWith(dry, id), linesWith(report, id); !slices.Equal(got, want) {
				c.t.Errorf("the dry run %s prints %q, but the restore %q", name, got, want)
			}
		}
	}
}

func linesWith(text, part string) []string {
	return slices.DeleteFunc(strings.Split(text, "\n"), func(line string) bool { return !strings.Contains(line, part) })
}

// stateFiles has a line with the name and checksum of each entry below the front end's directory.
func (c *cloud) stateFiles() (lines []string) {
	c.must(filepath.WalkDir(c.front.dir, func(path string, entry fs.DirEntry, err error) error {
		var data []byte
		if err == nil && entry.Type().IsRegular() {
			data, err = os.ReadFile(path)
		}
		lines = append(lines, fmt.Sprintf("%s %x", path, sha256.Sum256(data)))
		return err
	}))
	return lines
}

func (c *cloud) wantUnchanged(state func() []string, during func()) {
	c.t.Helper()
	counts := map[string]int{}
	for _, line := range state() {
		counts[line]--
	}
	during()
	for _, line := range state() {
		counts[line]++
	}
	for line, n := range counts {
		if n != 0 {
			c.t.Errorf("the state has changed: %+d %.200s", n, line)
		}
	}
}

func (c *cloud) wantAccess(clients map[string]*account, want bool) {
	c.t.Helper()
	for name, a := range clients {
		if got := a.hasAccess(); got != want {
			c.t.Errorf("%s: has access = %t, want %t", name, got, want)
		}
	}
}

func TestRestoreRefillsOnlyWhatIsLost(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	a, data := c.startWithBucket(), randomBytes(1, 50<<10)
	a.call("s3", "PUT", "/bucket/kept", data)
	a.call("s3", "PUT", "/bucket/deleted", randomBytes(2, 50<<10))
	image, _ := c.importImage("deleted", randomDisk(1))
	records, full := c.backUpStore(), c.backUpAll()
	a.call("s3", "DELETE", "/bucket/deleted", nil)
	a.ec2("DeregisterImage", "ImageId="+image)
	a.putSecret("secret", "newer than the backup")
	c.front.stop(syscall.SIGTERM)
	c.wantUnchanged(c.stateFiles, func() {
		for _, backup := range []string{records, full} {
			c.wantError("restore "+backup, "nothing was changed", "--rewind", "--volume")
		}
	})

	c.damageBlobs()
	out := c.restoreAndStart(full)
	if !strings.Contains(out, "records stay as they are") || strings.Contains(out, "held") {
		t.Errorf("restore:\n%s", out)
	}
	a.wantObjectData("/bucket/kept", data)
	a.wantFailure("/bucket/deleted", "NoSuchKey")
	a.wantSecret("secret", "newer than the backup")
	c.eucad("check", "--deep")
}
