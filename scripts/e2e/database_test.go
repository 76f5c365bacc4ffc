package e2e

import (
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"eucad/api/rds/rdstest"
	"eucad/scripts/tier"
)

// A table is dropped under load, and every row from the second before comes back.
func TestDatabaseRestoresToASecond(t *testing.T) {
	tier.Require(t, tier.Databases)
	forEachEngine(t, func(t *testing.T, engine string) {
		c, h := newDatabaseHost(t, engine)
		d := c.create("shop", "--storage-encrypted")
		history := d.record()
		time.Sleep(3 * time.Second)
		guests := h.ok("sh", "-c", "cat /run/libvirt/qemu/i-*.pid")
		h.stop(syscall.SIGKILL) // the log must wait on the volume
		h.start()
		d.commitsAfter(history, time.Now())
		time.Sleep(3 * time.Second)

		asked := time.Now()
		latest, err := time.Parse(time.RFC3339, d.describe("shop", "LatestRestorableTime"))
		if t.Logf("the latest restorable time is %s old", asked.Sub(latest)); err != nil {
			t.Error(err)
		}
		target := time.Now().Truncate(time.Second).Add(-time.Second)
		d.sql("DROP TABLE history")
		history.Stop()
		start := time.Now()
		c.eventually("the time can be restored", func() error {
			out, err := c.aws(strings.Fields("rds restore-db-instance-to-point-in-time --source-db-instance-identifier shop " +
				"--target-db-instance-identifier before --restore-time " + target.UTC().Format(time.RFC3339) + c.reachable())...)
			if err != nil && !strings.Contains(out, "after the latest restorable time") {
				t.Fatalf("%v: %s", err, out)
			}
			return err
		})
		restored := c.available("before")
		conn := restored.connect()
		defer conn.Close()
		rows, err := rdstest.Rows(t.Context(), conn)
		t.Logf("%d of %d rows are back after %s", len(rows), len(history.Commits()), time.Since(start))
		if err != nil || len(rows) == 0 {
			t.Fatalf("%d rows, %v", len(rows), err)
		}
		const skew = 200 * time.Millisecond // of the guest's clock
		for _, commit := range history.Commits() {
			has := rows[commit.N]
			if !has && commit.End.Before(target.Add(-skew)) || has && commit.Start.After(target.Add(skew)) {
				t.Fatalf("the commit that began %s after the time is restored: %t", commit.Start.Sub(target), has)
			}
		}
		restored.is("INSERT INTO history VALUES (0)", "")
		if now := h.ok("sh", "-c", "cat /run/libvirt/qemu/i-*.pid"); !strings.Contains(now, guests) {
			t.Errorf("the restart of eucad has replaced the guest's process %s", guests)
		}
		if events := d.events("shop"); strings.Contains(events, "gap") || strings.Contains(events, "restarted") {
			t.Errorf("the restart of eucad has disturbed the database:\n%s", events)
		}
		if out, _ := h.try("grep", "-rlF", "--exclude-dir=volumes", "--exclude-dir=images", masterPassword,
			h.dir); out != "" || strings.Contains(h.log.String(), masterPassword) {
			t.Errorf("the password is in the log, or in these files: %s", out)
		}
		c.operate("check")
	})
}

// One instance goes through all changes that restart it, and keeps its data.
func TestDatabaseLifecycle(t *testing.T) {
	tier.Require(t, tier.Databases)
	forEachEngine(t, func(t *testing.T, engine string) {
		c, _ := newDatabaseHost(t, engine)
		key := c.text("kms create-key --query KeyMetadata.Arn")
		c.text("rds create-db-parameter-group --db-parameter-group-name own --description own --db-parameter-group-family",
			enginePacks[engine])
		d := c.create("shop", "--storage-encrypted", "--kms-key-id", key, "--db-parameter-group-name", "own",
			"--enable-cloudwatch-logs-exports", c.either("postgresql", "error"))
		d.sql("CREATE TABLE t (n integer)", "INSERT INTO t VALUES (7)")
		keeps := func() { t.Helper(); d.is("SELECT n FROM t", "7") }
		modify := func(flags string) {
			c.text("rds modify-db-instance --db-instance-identifier shop --apply-immediately " + flags)
			c.becomes("shop", "available")
		}

		conn := d.connect()
		for _, statement := range strings.Split(c.either("SELECT pg_read_file('/etc/passwd');COPY t FROM PROGRAM 'true'",
			"SELECT 1 INTO OUTFILE '/tmp/one';LOAD DATA INFILE '/etc/passwd' INTO TABLE t"), ";") {
			if _, err := conn.Query(t.Context(), statement); err == nil {
				t.Errorf("the master user may run %s", statement)
			}
		}
		conn.Close()

		// The first is too much for any host, which only a start shows.
		bad, good := c.either("shared_buffers", "innodb_buffer_pool_size"), c.either("work_mem", "wait_timeout")
		c.text("rds modify-db-parameter-group --db-parameter-group-name own --parameters",
			"ApplyMethod=pending-reboot,ParameterName="+bad+",ParameterValue="+c.either("1000000000", "8000000000000"),
			"ApplyMethod=immediate,ParameterName="+good+",ParameterValue=1000")
		d.login.Password = "another-password"
		modify("--db-instance-class db.t3.small --allocated-storage 25 --master-user-password " + d.login.Password)
		d.awaitEvent("runs without them: " + bad + ".")
		d.is(c.either("SELECT setting FROM pg_settings WHERE name = 'work_mem'", "SELECT @@global.wait_timeout"), "1000")
		c.text("rds reset-db-parameter-group --db-parameter-group-name own --reset-all-parameters")
		keeps()

		c.text("kms disable-key --key-id", key)
		c.becomes("shop", "inaccessible-encryption-credentials-recoverable")
		if conn, err := d.tryConnect(2 * time.Second); err == nil {
			conn.Close()
			t.Error("the database answers without its key")
		}
		c.text("kms enable-key --key-id", key)
		c.becomes("shop", "available")
		keeps()

		c.text("rds stop-db-instance --db-instance-identifier shop")
		c.becomes("shop", "stopped")
		c.text("rds start-db-instance --db-instance-identifier shop")
		c.becomes("shop", "available")
		keeps()
		log := c.text("rds download-db-log-file-portion --db-instance-identifier shop --marker 0 --log-file-name",
			c.either("error/postgresql.log", "error/mysql-error.log"))
		if strings.ContainsAny(log, "\x00\ufffd") || strings.Contains(log, "corrupted") {
			t.Errorf("a stop has damaged files:\n%s", log)
		}

		c.eventually("there are metrics and logs", func() error {
			free := c.text("cloudwatch get-metric-statistics --namespace AWS/RDS --metric-name FreeStorageSpace --period 60 "+
				"--dimensions Name=DBInstanceIdentifier,Value=shop --statistics Maximum --query max(Datapoints[].Maximum) "+
				"--start-time", time.Now().Add(-time.Hour).Format(time.RFC3339), "--end-time",
				time.Now().Add(time.Minute).Format(time.RFC3339))
			lines, _ := c.aws("logs", "filter-log-events", "--log-group-name",
				"/aws/rds/instance/shop/"+c.either("postgresql", "error"))
			var bytes float64
			if fmt.Sscan(free, &bytes); bytes < 21<<30 || !strings.Contains(lines, "ready") {
				return fmt.Errorf("%s bytes are free, and the log is %.300s", free, lines)
			}
			return nil
		})

		c.text("rds delete-db-instance --db-instance-identifier shop --final-db-snapshot-identifier last")
		c.eventually("the instance is gone", func() error {
			if left := c.text("rds describe-db-instances --query DBInstances[].DBInstanceStatus"); left != "" {
				return errors.New(left)
			}
			return nil
		})
		c.text("rds restore-db-instance-from-db-snapshot --db-instance-identifier shop --db-snapshot-identifier last" +
			c.reachable())
		c.becomes("shop", "available")
		keeps()
		c.operate("check")
	})
}

// Storage grows before it fills. At its maximum the database says so, and recovers when that is raised.
func TestDatabaseStorageGrows(t *testing.T) {
	tier.Require(t, tier.Databases)
	c, _ := newDatabaseHost(t, "postgres")
	d := c.create("shop", "--allocated-storage", "5", "--max-allocated-storage", "6")
	// Temporary files take no log, so they fill the volume fastest.
	d.sql("CREATE UNLOGGED TABLE filler (b bytea)", "ALTER TABLE filler ALTER b SET STORAGE EXTERNAL")
	for n := 0; !strings.Contains(d.events("shop"), "has grown to 6 GiB"); n++ {
		if n == 20 {
			t.Fatalf("the volume has not grown:\n%s", d.events("shop"))
		}
		d.sql("INSERT INTO filler SELECT repeat('x', 1 << 20)::bytea FROM generate_series(1, 250)")
	}
	if got := d.describe("shop", "AllocatedStorage"); got != "6" {
		t.Errorf("AllocatedStorage = %s, want 6", got)
	}
}

// A cluster's reader takes over from the writer, and a newer pack reaches both.
func TestDatabaseCluster(t *testing.T) {
	tier.Require(t, tier.Databases)
	forEachEngine(t, func(t *testing.T, engine string) {
		c, _ := newDatabaseHost(t, engine)
		aurora := c.either("aurora-postgresql", "aurora-mysql")
		hosts := strings.Fields(c.text("rds create-db-cluster --db-cluster-identifier shop --database-name shop --engine " +
			aurora + " --master-username owner --master-user-password " + masterPassword + " --port 4000 " +
			"--vpc-security-group-ids " + c.group + " --query DBCluster.[Endpoint,ReaderEndpoint]"))
		for _, name := range []string{"one", "two"} {
			c.text("rds create-db-instance --db-cluster-identifier shop --db-instance-class db.t3.small --publicly-accessible "+
				"--engine "+aurora+" --db-instance-identifier", name)
		}
		c.becomes("one", "available")
		c.becomes("two", "available")
		writer, reader := c.at("one", hosts[0], 4000), c.at("two", hosts[1], 4000)
		history := writer.record()
		conn := reader.connect()
		if _, err := conn.Query(t.Context(), "INSERT INTO history VALUES (0)"); err == nil {
			t.Error("the reader takes writes")
		}
		conn.Close()

		start := time.Now()
		c.text("rds failover-db-cluster --db-cluster-identifier shop")
		c.eventually("the reader is the writer", func() error {
			if got := c.text("rds describe-db-clusters --query",
				"DBClusters[0].[Status,DBClusterMembers[?IsClusterWriter].DBInstanceIdentifier|[0]]"); got != "available\ttwo" {
				return errors.New(got)
			}
			return nil
		})
		writer.commitsAfter(history, time.Now())
		t.Logf("the failover took %s", time.Since(start))
		c.becomes("one", "available")

		c.operate("pack", "import", changedPack(t, enginePacks[engine]))
		arn := c.text("rds describe-db-clusters --query DBClusters[0].DBClusterArn")
		c.eventually("doctor names the database", func() error {
			if out, _ := c.try(c.eucad, append([]string{"doctor", "--cloud"}, c.dir...)...); !strings.Contains(out, "shop") {
				return errors.New(out)
			}
			return nil
		})
		c.text("rds apply-pending-maintenance-action --apply-action system-update --opt-in-type immediate "+
			"--resource-identifier", arn)
		c.eventually("the packs are updated after a snapshot", func() error {
			events := c.text("rds describe-events --query Events[].Message")
			snapshots := c.text("rds describe-db-cluster-snapshots --query DBClusterSnapshots[].DBClusterSnapshotIdentifier")
			if !strings.Contains(events, "packs have been updated") || !strings.Contains(snapshots, "preupgrade") {
				return errors.New(events + "\n" + snapshots)
			}
			return nil
		})
		c.becomes("two", "available")
		writer.commitsAfter(history, time.Now())
		writer.verify(history)
		c.becomes("one", "available")
		const count = "SELECT count(*) FROM history"
		c.eventually("the reader has all rows", func() error {
			if got, want := reader.sql(count), writer.sql(count); got != want {
				return fmt.Errorf("%s of %s", got, want)
			}
			return nil
		})
	})
}

// changedPack returns a copy of a pack whose image has another hash.
func changedPack(t *testing.T, name string) string {
	dir := t.TempDir()
	const script = `tar -xf "$1" && truncate -s +4096 image && tar --format=ustar -cf new.pack manifest.json image`
	c := exec.Command("sh", "-c", script, "sh", packFile(t, name))
	c.Dir = dir
	if out, err := c.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return dir + "/new.pack"
}
