package model

import (
	"errors"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"eucad/scripts/tier"
	"eucad/store/sql/postgres/pgtest"
)

// postgresFixture names the archive of a release's cloud in PostgreSQL. Its backup/database.sql is from pg_dump.
func postgresFixture(r release) release {
	r.commit += "-postgres"
	return r
}

func (c *cloud) psql(url string, args ...string) {
	c.t.Helper()
	c.run("psql", append([]string{"--no-psqlrc", "--quiet", "--set=ON_ERROR_STOP=1", "--dbname", url}, args...)...)
}

// Today's binary opens a release's PostgreSQL database, and every row, secret and byte is there.
func TestReleasedDatabase(t *testing.T) {
	tier.Require(t, tier.Postgres)
	t.Parallel()
	for _, r := range releases {
		if r.postgres {
			t.Run(r.commit, func(t *testing.T) { testDatabase(t, r) })
		}
	}
}

func testDatabase(t *testing.T, r release) {
	t.Parallel()
	if *updateReleased {
		recordDatabase(t, r)
	}
	c, m := unpackRelease(t, postgresFixture(r))
	url := pgtest.URL(t)
	c.psql(url, "--file", c.path("backup/database.sql"))
	c.front.args = append(c.front.args, "--database", url)
	c.startAndRejoin(m)
	c.verifyRelease(r, m)
}

func recordDatabase(t *testing.T, r release) {
	c, url := newCloud(t), pgtest.URL(t)
	c.binary = releasedBinary(t, r)
	c.front.args = append(c.front.args, "--database", url)
	c.keepObjectsCompressible(r)
	c.bootWithTokenArgument(false)
	r.fullBackups = false // they have the same format on both engines
	m := c.fill(r)
	c.head.stop(syscall.SIGTERM)
	c.front.stop(syscall.SIGTERM)
	var dump strings.Builder
	for line := range strings.Lines(c.run("pg_dump", "--no-owner", "--no-privileges", "--dbname", url)) {
		if !strings.HasPrefix(line, `\restrict`) && !strings.HasPrefix(line, `\unrestrict`) { // unknown to older psql
			dump.WriteString(line)
		}
	}
	c.must(os.WriteFile(c.path("backup/database.sql"), []byte(dump.String()), 0o600))
	c.must(os.Remove(c.path("front/database"))) // it has the URL
	c.saveFixture(postgresFixture(r), m)
}

// A database that has lost the schema of the object index is refused until the operator accepts that.
func TestDatabaseWithoutIndex(t *testing.T) {
	tier.Require(t, tier.Postgres)
	t.Parallel()
	c, url := newCloud(t), pgtest.URL(t)
	c.front.args = append(c.front.args, "--database", url)
	c.start(c.front)
	a := c.account("admin")
	a.call("s3", "PUT", "/bucket", nil)
	c.front.stop(syscall.SIGTERM)
	c.psql(url, "--command", "DROP SCHEMA eucad_objects CASCADE; CREATE SCHEMA eucad_objects")
	standby := exec.CommandContext(t.Context(), c.binary,
		tier.LastOptions([]string{"--dir", c.front.dir}, c.front.args)...)
	c.must(standby.Start())
	c.await("doctor says why the front end does not lead", func() error {
		if out, _ := c.try("doctor", "--role", "frontend"); !strings.Contains(out, "eucad storage accept objects") {
			return errors.New(out)
		}
		return nil
	})
	c.must(errors.Join(standby.Process.Signal(syscall.SIGTERM), standby.Wait()))
	c.eucad("storage", "accept", "objects", "--yes")
	c.start(c.front)
	a.call("s3", "PUT", "/bucket", nil)
	a.call("s3", "PUT", "/bucket/new", pattern(1, 50<<10))
	a.wantObjectData("/bucket/new", pattern(1, 50<<10))
}
