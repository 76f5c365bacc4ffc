package model

import (
	"crypto/sha256"
	"errors"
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
	bob, key := c.account("bob"), a.addRootKey()
	records, full := c.backUpStore(), c.eucad("backup", "--all", "--to", c.path("backups"))
	a.call("s3", "DELETE", "/bucket/deleted", nil)
	c.eucad("account", "key", "disable", key.AccessKeyID)
	c.eucad("account", "delete", "--now", "--yes", "bob")
	vpc := a.field("CreateVpc", "vpcId", "CidrBlock=10.0.0.0/16")

	reports := map[string]string{"while eucad runs": c.eucad("restore", "--dry-run", full)}
	a.ec2("DescribeVpcs", "VpcId.1="+vpc)
	a.wantFailure("/bucket/deleted", "NoSuchKey")
	c.front.stop(syscall.SIGTERM)
	c.wantUnchanged(state, func() {
		reports["of the records"] = c.eucad("restore", "--dry-run", records)
		reports["of the full backup"] = c.eucad("restore", "--dry-run", full)
	})

	report := c.eucad("restore", full)
	for _, id := range []string{key.AccessKeyID, bob.Account, vpc} {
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

func TestRestoreWithoutReplacedStore(t *testing.T) {
	t.Parallel()
	for name, wrongFirst := range map[string]bool{"plain": false, "wrong backup first": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testRestoreWithoutReplacedStore(newCloud(t), wrongFirst)
		})
	}
}

func testRestoreWithoutReplacedStore(c *cloud, wrongFirst bool) {
	a := c.startWithBucket()
	wrong := c.backUpStore()
	revoked := map[string]*account{}
	for _, name := range []string{"deleted", "disabled", "iam-deleted", "iam-disabled"} {
		revoked[name] = a.addAdministrator(name)
	}
	inDoubt := map[string]*account{"root": a, "user": a.addAdministrator("user")}
	c.eucad("account", "create", "suspended")
	suspended := c.account("suspended")
	right := c.backUpStore()

	c.eucad("account", "suspend", "suspended")
	c.eucad("account", "suspend", "admin")
	c.eucad("account", "resume", "admin")
	c.eucad("account", "key", "delete", "--yes", revoked["deleted"].AccessKeyID)
	c.eucad("account", "key", "disable", revoked["disabled"].AccessKeyID)
	a.iam("DeleteAccessKey", "UserName=iam-deleted", "AccessKeyId="+revoked["iam-deleted"].AccessKeyID)
	a.iam("UpdateAccessKey", "UserName=iam-disabled", "AccessKeyId="+revoked["iam-disabled"].AccessKeyID,
		"Status=Inactive")
	a.iam("DetachUserPolicy", "UserName=user", administratorPolicy)
	c.await("the audit files have the last call", func() error {
		for _, name := range c.files("front/audit/*") {
			if data, _ := os.ReadFile(name); strings.Contains(string(data), "DetachUserPolicy") {
				return nil
			}
		}
		return errors.New("it is only in the store")
	})
	c.front.stop(syscall.SIGTERM)
	for _, name := range append(c.files("front/eucad.db-*"), c.path("front/eucad.db")) {
		c.must(os.Remove(name))
	}
	if wrongFirst {
		c.eucad("restore", wrong)
	}

	report := c.restoreAndStart(right)
	c.wantParts(report, "cannot know", "DetachUserPolicy", "eucad account key disable --in-doubt")
	for _, key := range revoked {
		c.wantParts(report, key.AccessKeyID)
	}
	c.wantAccess(revoked, false)
	c.wantAccess(inDoubt, true)
	if _, err := suspended.tryEC2("DescribeVpcs"); err == nil {
		c.t.Error("the restore has lifted a suspension that the audit trail shows")
	}

	newer := a.addAdministrator("newer")
	c.eucad("account", "key", "disable", "--in-doubt")
	c.wantAccess(inDoubt, false)
	c.wantAccess(map[string]*account{"newer user": newer, "new root key": a.addRootKey()}, true)
}
