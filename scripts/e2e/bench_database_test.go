package e2e

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"eucad/api/rds/rdstest"
	"eucad/scripts/tier"
)

// BenchmarkDatabaseStart compares the time from a call until MySQL answers. The peer's call is RunInstances, and its
// image already has the software.
func BenchmarkDatabaseStart(b *testing.B) {
	tier.Require(b, tier.Databases)
	d := newDatabaseBench(b, "mysql")
	d.terminate(d.bootPeer().id) // the node has the image, as it has the packs
	const query = "SELECT concat_ws(' ', version(), database(), @@innodb_buffer_pool_size, @@log_bin)"
	var ours, peer []time.Duration
	for b.Loop() {
		start := time.Now()
		p := d.launchPeer("start_mysql")
		want := p.sql(query)
		peer = append(peer, time.Since(start))
		d.terminate(p.id)

		name := fmt.Sprint("shop", len(ours))
		start = time.Now()
		d.begin(name)
		got := d.endpoint(name).sql(query)
		ours = append(ours, time.Since(start))
		if got != want {
			b.Fatalf("eucad's server is %q, and its peer %q", got, want)
		}
		d.remove(name)
	}
	b.Logf("eucad: %s; peer: %s", ours, peer)
	b.ReportMetric(0, "ns/op")
	reportMedians(b, "ms", "peer", ours, peer)
}

// failOver calls kill while clients commit, and returns how long it takes until they do again. None may lose a commit.
func (c benchClient) failOver(kill func()) time.Duration {
	c.sql(append([]string{"DROP TABLE IF EXISTS history, probe"}, rdstest.Tables...)...)
	history := rdstest.Record(c.t.Context(), c.login, c.resolve)
	defer history.Stop()
	wait := func() time.Duration {
		var first rdstest.Commit
		start := time.Now()
		poll(c.t, "a client commits", func() error {
			var ok bool
			if first, ok = history.FirstAfter(start); !ok {
				return errors.New("none has")
			}
			return nil
		})
		return first.End.Sub(start)
	}
	wait()
	time.Sleep(2 * time.Second)
	kill()
	outage := wait()
	if err := history.Check(c.t.Context()); err != nil {
		c.t.Fatal(err)
	}
	return outage
}

// A patroniCluster has etcd in a guest of its own. Its clients learn of the new primary at once.
type patroniCluster struct {
	*databaseBench
	etcd    string
	primary atomic.Pointer[databasePeer]
}

func (d *databaseBench) newPatroniCluster() *patroniCluster {
	etcd := d.bootPeer()
	etcd.call("start_etcd " + etcd.private)
	c := &patroniCluster{databaseBench: d, etcd: etcd.private}
	first := c.addMember("leader")
	first.call("add_owner")
	c.primary.Store(first)
	return c
}

// addMember returns a new one when Patroni has given it a role.
func (c *patroniCluster) addMember(role string) *databasePeer {
	p := c.bootPeer()
	p.call("start_patroni " + p.private + " " + c.etcd)
	want := regexp.MustCompile(`"role": "` + role + `", "state": "(running|streaming)"`)
	c.eventually("Patroni has a new "+role, func() error {
		if members := p.call("members || true"); !want.MatchString(members) {
			return errors.New(members)
		}
		return nil
	})
	return p
}

func (c *patroniCluster) failOver() time.Duration {
	old, standby := c.primary.Load(), c.addMember("sync_standby")
	time.Sleep(rand.N(10 * time.Second)) // or the kill would always come at the same point of Patroni's loop
	client := old.benchClient
	client.resolve = func(ctx context.Context) (netip.AddrPort, error) { return c.primary.Load().resolve(ctx) }
	return client.failOver(func() {
		c.h.ok("kill", "-KILL", c.h.ok("cat", "/run/libvirt/qemu/"+old.id+".pid"))
		c.primary.Store(standby)
		c.text("ec2 terminate-instances --instance-ids", old.id) // or eucad might restart it
	})
}

// BenchmarkDatabaseFailover kills the primary's QEMU, in turns on a Multi-AZ instance and under Patroni.
func BenchmarkDatabaseFailover(b *testing.B) {
	tier.Require(b, tier.Databases)
	d := newDatabaseBench(b, "postgres")
	shop, patroni := d.createPostgres("shop", "--multi-az"), d.newPatroniCluster()
	sameAnswer(clientOf(shop), patroni.primary.Load().benchClient, postgresSetup)
	shop.inSync()
	var ours, peer []time.Duration
	for b.Loop() {
		p := &pair{database: shop, h: d.h}
		p.findGuests()
		ours = append(ours, clientOf(shop).failOver(func() { p.kill(p.primary) }))
		shop.inSync()
		killed := p.primary
		if p.findGuests(); p.primary == killed {
			b.Fatalf("the primary was restarted, and has not failed over:\n%s", shop.events("shop"))
		}
		peer = append(peer, patroni.failOver())
	}
	b.Logf("eucad: %s; peer: %s", ours, peer)
	b.ReportMetric(0, "ns/op")
	reportMedians(b, "ms", "patroni", ours, peer)
}

// pgbench returns the report of a run on the host, with TLS.
func (d *databaseBench) pgbench(c benchClient, flags string) string {
	to, err := c.resolve(d.t.Context())
	if err != nil {
		d.t.Fatal(err)
	}
	return d.ok("env", append([]string{"PGPASSWORD=" + c.login.Password}, strings.Fields(fmt.Sprintf(
		"PGSSLMODE=require pgbench -h %s -p %d -U owner %s shop", to.Addr(), to.Port(), flags))...)...)
}

// awaitRestorable waits until an instance can be restored to a time.
func (c *databaseCloud) awaitRestorable(name string, t time.Time) {
	c.eventually(name+" can be restored to "+t.String(), func() error {
		latest, err := time.Parse(time.RFC3339, c.describe(name, "LatestRestorableTime"))
		if err == nil && latest.Before(t) {
			return fmt.Errorf("the latest time is %s", latest)
		}
		return err
	})
}

var pgbenchReport = regexp.MustCompile(`(?s)actually processed: (\d+).*tps = ([\d.]+)`)

// BenchmarkDatabaseRate runs pgbench's default transaction in turns. The peer archives its log with pgBackRest.
func BenchmarkDatabaseRate(b *testing.B) {
	tier.Require(b, tier.Databases)
	d := newDatabaseBench(b, "postgres")
	shop, p := d.createPostgres("shop"), d.bootPeer()
	p.call("start_postgres; start_backups")
	sides := []benchClient{clientOf(shop), p.benchClient}
	sameAnswer(sides[0], sides[1], postgresSetup)
	var commits [2]int
	turn := func(side int) (perCommit time.Duration) {
		out := d.pgbench(sides[side], "--no-vacuum --client 4 --time 8")
		report := pgbenchReport.FindStringSubmatch(out)
		if report == nil {
			b.Fatalf("pgbench reports no rate:\n%s", out)
		}
		n, _ := strconv.Atoi(report[1]) // the pattern admits only numbers
		rate, _ := strconv.ParseFloat(report[2], 64)
		commits[side] += n
		time.Sleep(time.Second) // for the archive's work, which must not slow the other side
		return time.Duration(float64(time.Second) / rate)
	}
	for side, c := range sides {
		d.pgbench(c, "--initialize --init-steps dtGvp --scale 4")
		c.sql("CHECKPOINT")
		turn(side) // warms the caches
	}
	p.call("backrest check")
	d.awaitRestorable("shop", time.Now())

	var times [2][]time.Duration
	for b.Loop() {
		first := len(times[0]) % 2
		for _, side := range []int{first, 1 - first} {
			times[side] = append(times[side], turn(side))
		}
	}
	for side, c := range sides {
		got := c.sql(`SELECT concat_ws(' ', count(*), sum(delta) = (SELECT sum(bbalance) FROM pgbench_branches))
			FROM pgbench_history`)
		if want := fmt.Sprint(commits[side], " t"); got != want {
			b.Errorf("side %d: the count of commits, and whether they add up, is %q, want %q", side, got, want)
		}
	}
	p.call("backrest check")
	d.awaitRestorable("shop", time.Now())
	b.Logf("time per commit on eucad: %s; on its peer: %s", times[0], times[1])
	ours, peer := 1/median(times[0]).Seconds(), 1/median(times[1]).Seconds()
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(ours, "tps")
	b.ReportMetric(peer, "peer-tps")
	b.ReportMetric(ours/peer, "x-peer")
}
