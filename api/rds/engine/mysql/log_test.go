package mysql

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"eucad/api/rds/engine"
	"eucad/api/rds/engine/enginetest"
)

// createEvents makes one that inserts 100 into t whenever it may, and a disabled one.
func createEvents(p *enginetest.Server) {
	p.Exec("CREATE EVENT runs ON SCHEDULE EVERY 1 SECOND DO INSERT IGNORE INTO t SELECT 100 FROM go",
		"CREATE EVENT rests ON SCHEDULE EVERY 1 SECOND DISABLE DO INSERT INTO t VALUES (200)")
	p.Await("listing its disabled event", func(engine.State) bool {
		return p.Query("SELECT name FROM mysql.rds_disabled_events") == "rests"
	})
}

func expectEvents(t *testing.T, s *enginetest.Server) {
	t.Helper()
	expect(t, s, "SELECT CONCAT(event_name, definer) FROM information_schema.events WHERE status = 'ENABLED'",
		"runsMaster@%")
	s.Exec("CREATE TABLE go AS SELECT 1 AS n")
	enginetest.Eventually(t, "the event runs", func() bool { return s.Query("SELECT n FROM t WHERE n >= 100") == "100" })
}

func testReplayEvents(t *testing.T, suite enginetest.Suite) {
	p, ctx := suite.Primary(t), t.Context()
	restored, gap := p.Copy("restored", false), p.Copy("gap", false)
	createEvents(p)
	p.Kill()
	p.Open()
	p.Exec("CREATE TABLE many (n INT PRIMARY KEY)",
		"CREATE PROCEDURE fill() BEGIN SET @n = 0; WHILE @n < 3000 DO "+
			"INSERT INTO many VALUES (@n := @n + 1); END WHILE; END",
		"CALL fill")
	long := connect(t, p)
	execAll(t, long, "BEGIN", "INSERT INTO t VALUES (1)")
	p.Insert(2)
	until := time.Now()
	execAll(t, long, "COMMIT")

	log := p.Archive()
	interrupted := make(chan error, 1)
	go func() { interrupted <- restored.Replay(ctx, restored.Settings, log, until) }()
	enginetest.Eventually(t, "the replay is under way", func() bool {
		_, err := os.Stat(filepath.Join(restored.LogDir(), "Shop", "many.ibd"))
		return err == nil || len(interrupted) > 0
	})
	restored.Kill()
	t.Logf("the interrupted replay has returned %v", <-interrupted)
	check(t, restored.Replay(ctx, restored.Settings, log, until))
	restored.Open()
	expect(t, restored, "SELECT COUNT(*) FROM many", "3000")
	restored.Has("2")
	expectEvents(t, restored)

	check(t, os.Remove(filepath.Join(log, "binlog.000001")))
	if err := gap.Replay(ctx, gap.Settings, log, until); err == nil || !strings.Contains(err.Error(), "lacks") {
		t.Errorf("Replay of a log with a gap returned %v", err)
	}
}

func testPromotion(t *testing.T, suite enginetest.Suite) {
	p, ctx := suite.Primary(t), t.Context()
	standby := p.Replica("standby", true)
	p.Settings.Standby = "standby"
	p.Apply()
	createEvents(p)
	p.Await("in sync", func(s engine.State) bool { return s.StandbyHasAll })
	standby.Await("level", func(s engine.State) bool { return s.Lag == 0 })
	expect(t, standby, "SELECT @@event_scheduler", "OFF")

	idle, err := p.LogFiles(ctx)
	check(t, err)
	for range 20 {
		p.Apply()
		p.Await("in sync", func(s engine.State) bool { return s.StandbyHasAll })
		standby.Apply()
	}
	if files, _ := p.LogFiles(ctx); !slices.Equal(files, idle) {
		t.Errorf("an idle database's log has grown from %v to %v", idle, files)
	}
	expect(t, standby, "SELECT @@gtid_executed", p.Query("SELECT @@gtid_executed"))

	// The standby loses power with commits that only its relay log has, and in the middle of another.
	check(t, admin(standby).exec(ctx, "STOP REPLICA SQL_THREAD"))
	p.Exec("INSERT INTO t VALUES (1)", "INSERT INTO t VALUES (2)", "INSERT INTO t VALUES (3)")
	standby.Kill()
	final := standby.Copy("final", false)
	final.Settings.Source, final.Settings.Acknowledge = p.Settings.Source, false
	final.Open()
	check(t, final.Promote(ctx))
	final.Has("1 2 3")
	check(t, final.Stop(ctx))
	check(t, standby.Engine.(*Engine).useRelayLog(func(f *os.File) error {
		end, err := intactEvents(f)
		check(t, err)
		return f.Truncate(end - 10)
	}))

	// The primary accepts connections, but does not answer.
	p.Engine.(*Engine).process.Signal(syscall.SIGSTOP)
	defer p.Kill()
	standby.Open()
	start := time.Now()
	check(t, standby.Promote(ctx))
	t.Logf("promoted after %s", time.Since(start))
	standby.Has("1 2")
	expectEvents(t, standby)
}

func testRetention(t *testing.T, suite enginetest.Suite) {
	p, ctx := suite.Primary(t), t.Context()
	p.Settings.LogLimit = 1 << 20
	r := p.Replica("reader", false)
	p.Exec("CREATE TABLE big (id SERIAL, text LONGTEXT)")
	fill := func(files int) (last engine.LogFile) {
		for range files {
			p.Exec(fmt.Sprintf("INSERT INTO big (text) VALUES (REPEAT('x', %d))", logFileSize(p.Settings)))
		}
		all, err := p.LogFiles(ctx)
		check(t, err)
		return all[len(all)-1]
	}
	beginsWith := func(n int) {
		t.Helper()
		name := fmt.Sprintf("%s.%06d", binaryLog, n)
		enginetest.Eventually(t, "the log begins with "+name, func() bool {
			check(t, p.Engine.(*Engine).server.Load().purge(ctx))
			files, err := p.LogFiles(ctx)
			return err == nil && files[0].Name == name
		})
	}
	last := fill(4)
	beginsWith(1) // for the archive
	check(t, p.Release(ctx, last))
	beginsWith(5 - spareFiles)

	r.Await("level", func(s engine.State) bool { return s.Lag == 0 && r.Query("SELECT COUNT(*) FROM big") == "4" })
	check(t, r.Stop(ctx))
	enginetest.Eventually(t, "the reader is gone", func() bool { return p.Query("SELECT COUNT(*) "+dumpThreads) == "0" })
	check(t, p.Release(ctx, fill(3)))
	beginsWith(5 - spareFiles) // for the reader
	fill(8)
	beginsWith(16 - 8)
	r.Open()
	r.Await("broken", func(s engine.State) bool { return strings.Contains(s.Broken, "purged") })
}

// testLoad takes snapshots, rotates the log, and kills both servers while clients commit.
func testLoad(t *testing.T, suite enginetest.Suite) {
	p, ctx := suite.Primary(t), t.Context()
	p.Settings.LogLimit = 2 << 20
	var mu sync.Mutex
	var committed []string
	progress := func() []string {
		mu.Lock()
		target := len(committed) + 300
		mu.Unlock()
		var seen []string
		enginetest.Eventually(t, "clients commit", func() bool {
			mu.Lock()
			defer mu.Unlock()
			seen = slices.Clone(committed)
			return len(seen) >= target
		})
		return seen
	}
	hasAll := func(s *enginetest.Server, want []string) {
		t.Helper()
		expect(t, s, "SELECT COUNT(*) FROM t WHERE n IN ("+strings.Join(want, ",")+")", fmt.Sprint(len(want)))
	}
	var clients sync.WaitGroup
	for first := range 4 {
		c := connect(t, p)
		clients.Go(func() {
			for n := first; c.Exec(ctx, fmt.Sprintf("INSERT INTO t SELECT %d WHERE SLEEP(0.03) = 0", n)) == nil; n += 4 {
				mu.Lock()
				committed = append(committed, fmt.Sprint(n))
				mu.Unlock()
			}
		})
	}
	progress()
	restored, standby := p.Copy("restored", false), p.Replica("standby", true)
	p.Settings.Standby = "standby"
	p.Apply()
	p.Await("in sync", func(s engine.State) bool { return s.StandbyHasAll })
	progress()
	standby.Kill()
	standby.Open()
	archived := progress()
	log := p.Archive()
	standby.Kill()
	p.Kill()
	clients.Wait()

	standby.Open()
	check(t, standby.Promote(ctx))
	hasAll(standby, committed)
	check(t, restored.Replay(ctx, restored.Settings, log, time.Now()))
	restored.Open()
	hasAll(restored, archived)
}
