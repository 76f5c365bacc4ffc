package model

import (
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"eucad/scripts/tier"
	"eucad/store/sql/postgres"
	"eucad/store/sql/postgres/pgtest"
)

// ignoreSettings is PgBouncer's remedy for the startup parameters of version 0.10.0.
const ignoreSettings = "ignore_startup_parameters = search_path, synchronous_commit, statement_timeout, jit, " +
	"default_transaction_isolation, idle_session_timeout, plan_cache_mode, enable_seqscan, enable_bitmapscan, " +
	"enable_hashjoin, enable_mergejoin, max_parallel_workers_per_gather, idle_in_transaction_session_timeout, lock_timeout"

func TestPgBouncer(t *testing.T) {
	tier.Require(t, tier.Postgres)
	if _, err := os.Stat("/usr/sbin/pgbouncer"); err != nil {
		tier.Missing(t, "install pgbouncer")
	}
	t.Parallel()
	direct := pgtest.URL(t)
	c := newCloud(t)
	connect := func(url string) (*postgres.Conn, error) {
		db, err := postgres.Parse(url, "")
		c.must(err)
		return db.Connect(t.Context(), postgres.Control)
	}
	refused := func(url, message string) {
		t.Helper()
		if _, err := connect(url); err == nil || !strings.Contains(err.Error(), message) {
			t.Errorf("connecting returned %v, want %q", err, message)
		}
	}
	refused(pgtest.PgBouncer(t, direct, "pool_mode = transaction"), "pool_mode")
	refused(pgtest.PgBouncer(t, direct, "pool_mode = statement"), "pool_mode")

	c.front.args = append(c.front.args, "--database", "")
	start := func(url string) {
		c.front.args[len(c.front.args)-1] = url
		c.start(c.front)
		c.await("the front end leads", func() error { _, err := c.try("account", "list"); return err })
	}
	start(pgtest.PgBouncer(t, direct, ignoreSettings))
	a := c.account("admin")
	a.call("s3", "PUT", "/bucket", nil)
	data := a.newWitnesses("pooled")
	verify := func() {
		data.check(a)
		data.write(a, data.value+"x")
		c.eucad("backup", "--all", "--to", t.TempDir())
		c.eucad("check", "--deep")
		c.front.stop(syscall.SIGTERM)
	}
	verify()
	start(pgtest.PgBouncer(t, direct))
	verify()

	// The manual's repair of a cloud that has everything in one schema. Such a cloud predates the tables left out here.
	conn, err := connect(direct)
	c.must(err)
	defer conn.Close()
	c.must(conn.Script(`DROP TABLE short_lease; DO $$ DECLARE o record; BEGIN
		FOR o IN SELECT i.* FROM pg_depend, pg_identify_object(classid, objid, 0) i
			WHERE refobjid IN ('eucad_store'::regnamespace, 'eucad_objects'::regnamespace) AND type <> 'sequence'
				AND identity !~ 'outbox_entry|high_water|capture_' ORDER BY 1
		LOOP EXECUTE format('ALTER %s %s SET SCHEMA eucad', o.type, o.identity); END LOOP; END $$`))
	refused(direct, "upgrade.md#move-tables-out-of-the-schema-eucad")
	page, err := os.ReadFile("../../docs/operate/upgrade.md")
	c.must(err)
	c.must(conn.Script(string(regexp.MustCompile("(?s)```sql(.*?)```").FindSubmatch(page)[1])))
	start(direct)
	verify()
}
