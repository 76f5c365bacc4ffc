package e2e

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strconv"
	"sync"
	"testing"
	"time"

	"eucad/scripts/tier"
)

// The table filler has a row of noise on each page. It is never vacuumed, and only every 64th page is read: with
// checksums, either would write the pages to the log again.
const (
	createFiller = `CREATE TABLE filler (n integer, b bytea) WITH (autovacuum_enabled = off);
		ALTER TABLE filler ALTER b SET STORAGE PLAIN`
	fillFiller = `INSERT INTO filler SELECT n, substr((SELECT string_agg(sha256(int4send(k)), '')
		FROM generate_series(1, 16384) k), 1 + n %% 8191 * 61, 8000) FROM generate_series(1, %d) n`
	fillerDigest = `SELECT concat_ws(' ', pg_relation_size('filler'), count(*),
		md5(string_agg(n || md5(b), '' ORDER BY n)))
		FROM filler WHERE ctid = ANY (ARRAY(SELECT format('(%s,1)', page)::tid
		FROM generate_series(0, pg_relation_size('filler') / 8192, 64) page))`

	ordersDigest = "SELECT concat_ws(' ', count(*), sum(n), sum(length(note))) FROM orders"
)

// fill writes the data of the base backup, and returns its digest.
func (c benchClient) fill(mib int) (digest string) {
	digest = c.sql(createFiller, fmt.Sprintf(fillFiller, mib<<20/8192), fillerDigest)
	c.sql("CHECKPOINT")
	return digest
}

// takeOrders writes about 1 % of the data's size to the log, and then drops its table. It returns a time before that.
func (c benchClient) takeOrders(mib int) (before time.Time, digest string) {
	statements := []string{"CREATE TABLE orders (n serial PRIMARY KEY, note text)"}
	for range max(mib/32, 1) {
		statements = append(statements, "INSERT INTO orders (note) SELECT repeat('x', 200) FROM generate_series(1, 1000)")
	}
	digest = c.sql(append(statements, ordersDigest)...)
	seconds, err := strconv.ParseInt(c.sql("SELECT ceil(extract(epoch FROM now()))"), 10, 64)
	if err != nil {
		c.t.Fatal(err)
	}
	c.sql("SELECT pg_sleep(3)", "DROP TABLE orders")
	return time.Unix(seconds+1, 0).UTC(), digest
}

// BenchmarkDatabaseRestore compares the time until a restored database has answered a query for the rows of a dropped
// table. eucad makes a new instance. pgBackRest restores from a second volume, in a guest that already runs.
// EUCAD_RESTORE_MIB sets another size.
func BenchmarkDatabaseRestore(b *testing.B) {
	tier.Require(b, tier.Databases)
	mib, err := strconv.Atoi(cmp.Or(os.Getenv("EUCAD_RESTORE_MIB"), "2048"))
	if err != nil {
		b.Fatal(err)
	}
	d := newDatabaseBench(b, "postgres")

	// Both sides begin their backups when they are full, which spares them archiving all the data.
	shop, p := clientOf(d.createPostgres("shop", "--backup-retention-period", "0")), d.bootPeer()
	p.call("start_postgres")
	sameAnswer(shop, p.benchClient, postgresSetup)
	var peerFiller string
	var filling sync.WaitGroup
	defer filling.Wait()
	filling.Go(func() { peerFiller = p.fill(mib) })
	filler := shop.fill(mib)
	d.text("rds modify-db-instance --db-instance-identifier shop --backup-retention-period 1 --apply-immediately")
	if filling.Wait(); peerFiller != filler {
		b.Fatalf("the peer's data is %q, and eucad's %q", peerFiller, filler)
	}
	p.call("start_backups")
	d.eventually("shop has a snapshot", func() error {
		if status := d.text("rds describe-db-snapshots --query DBSnapshots[0].Status"); status != "available" {
			return errors.New(status)
		}
		return nil
	})
	ourTime, orders := shop.takeOrders(mib)
	peerTime, _ := p.takeOrders(mib)
	p.call("backrest check") // archives the last segment
	d.awaitRestorable("shop", ourTime)

	timed := func(restore func() benchClient) time.Duration {
		start := time.Now()
		c := restore()
		got := c.sql(ordersDigest)
		took := time.Since(start)
		if base := c.sql("INSERT INTO orders (note) VALUES ('')", fillerDigest); got != orders || base != filler {
			b.Fatalf("the restored tables are %q and %q, want %q and %q", got, base, orders, filler)
		}
		return took
	}
	var ours, peer []time.Duration
	for b.Loop() {
		p.call("lose_data")
		name := fmt.Sprint("restored", len(ours))
		ours = append(ours, timed(func() benchClient {
			d.text("rds restore-db-instance-to-point-in-time --source-db-instance-identifier shop " +
				"--target-db-instance-identifier " + name + " --restore-time " + ourTime.Format(time.RFC3339) + d.reachable())
			return d.endpoint(name)
		}))
		d.remove(name)
		peer = append(peer, timed(func() benchClient {
			p.call("restore '" + peerTime.Format(time.DateTime) + "+00'")
			return p.benchClient
		}))
	}
	b.Logf("eucad: %s; peer: %s", ours, peer)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(mib), "MiB")
	reportMedians(b, "ms", "pgbackrest", ours, peer)
}
