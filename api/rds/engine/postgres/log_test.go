package postgres

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"eucad/api/rds/engine"
	"eucad/api/rds/engine/enginetest"
	"eucad/scripts/tier"
)

func logFiles(t *testing.T, s *enginetest.Server) []engine.LogFile {
	t.Helper()
	files, err := s.LogFiles(t.Context())
	check(t, err)
	return files
}

// skip ends some segments early, and lets the server remove those that nothing holds.
func skip(t *testing.T, s *enginetest.Server, segments int) {
	for range segments {
		admin(t, s, "SELECT pg_logical_emit_message(false, '', ''); SELECT pg_switch_wal()")
	}
	admin(t, s, "CHECKPOINT")
}

func TestKeptLog(t *testing.T) {
	tier.Require(t, tier.Databases)
	p := suite(t).Primary(t)
	first := logFiles(t, p)[0].Name
	skip(t, p, 2)
	files := logFiles(t, p)
	if len(files) != 3 || files[0] != (engine.LogFile{Name: first, Size: segmentSize}) {
		t.Fatalf("before Release, the log is %v, want 3 files from %s on", files, first)
	}
	check(t, p.Release(t.Context(), files[1]))
	check(t, p.Release(t.Context(), files[0]))
	skip(t, p, 0)
	if got := logFiles(t, p); len(got) != 2 || got[0] != files[1] {
		t.Fatalf("after Release, the log is %v, want 2 files from %v on", got, files[1])
	}

	// The first round may set hint bits, and the server notes its running transactions once after a write.
	round := func() [][]string {
		files := logFiles(t, p)
		check(t, p.Release(t.Context(), files[len(files)-1]))
		p.Apply()
		p.Await("answering", func(engine.State) bool { return true })
		return admin(t, p, "SELECT pg_current_wal_insert_lsn()")
	}
	enginetest.Eventually(t, "polling writes no log", func() bool { return slices.Equal(round()[0], round()[0]) })

	r := p.Replica("reader", false)
	r.Kill()
	p.Insert(1)
	files = logFiles(t, p)
	check(t, p.Release(t.Context(), files[len(files)-1]))
	p.Settings.Archive = false
	p.Apply()
	skip(t, p, 2)
	r.Open()
	r.Has("1")

	r.Kill()
	p.Settings.LogLimit, p.Settings.Archive = segmentSize, true
	p.Apply()
	enginetest.Eventually(t, "LogLimit is in force", func() bool {
		skip(t, p, 3)
		return len(logFiles(t, p)) <= 2
	})
	if admin(t, p, "SELECT wal_status FROM pg_replication_slots WHERE slot_name = 'archive'")[0][0] == "lost" {
		t.Error("the archive's slot has not been replaced")
	}
	r.Open()
	r.Await("broken", func(s engine.State) bool { return s.Broken != "" && !s.Streaming })

	p.Replica("other", false)
	p.Settings.Replicas, p.Settings.Archive = nil, false
	p.Apply()
	if slots := admin(t, p, "SELECT slot_name FROM pg_replication_slots"); len(slots) > 0 {
		t.Errorf("the slots %v are left", slots)
	}
}

func TestReplicaOfALargerPrimary(t *testing.T) {
	tier.Require(t, tier.Databases)
	p := suite(t).Primary(t)
	running, stopped := p.Replica("running", false), p.Replica("stopped", false)
	stopped.Kill()
	check(t, p.Stop(t.Context()))
	p.Settings.Parameters = map[string]string{
		"max_connections": "99", "max_worker_processes": "11", "max_prepared_transactions": "5",
		"max_locks_per_transaction": "77",
	}
	p.Open()
	p.Insert(1)
	for _, r := range []*enginetest.Server{running, stopped} {
		enginetest.Eventually(t, "the replica has the new limits", func() bool {
			if !r.Running() { // as the supervisor does
				check(t, r.Start(t.Context(), r.Settings))
			}
			r.State(t.Context()) // it fails while the server stops
			return r.Engine.(*Engine).run.pinned["max_connections"] == "99"
		})
		r.Open()
		r.Has("1")
	}
}

func TestReplayOfSeveralFiles(t *testing.T) {
	tier.Require(t, tier.Databases)
	p := suite(t).Primary(t)
	p.Exec("CREATE TABLE big (n integer, text text)", "ALTER TABLE big ALTER text SET STORAGE EXTERNAL")
	exact, before, gap := p.Copy("exact", false), p.Copy("before", false), p.Copy("gap", false)
	const fill = "INSERT INTO big SELECT n, repeat('x', 100000) FROM generate_series(1, 200) n"
	p.Insert(1)
	start := time.Now()
	p.Exec(fill+";"+fill, "CHECKPOINT")
	// The subtransactions make this commit's record longer than a page.
	p.Exec(`DO $$ BEGIN FOR i IN 1..3000 LOOP
			BEGIN INSERT INTO big VALUES (i); EXCEPTION WHEN others THEN RAISE; END;
		END LOOP; INSERT INTO t VALUES (2); END $$`)
	until := time.Now()
	p.Exec("DROP TABLE big", "INSERT INTO t VALUES (3)")
	skip(t, p, 1)
	p.Insert(4)

	check(t, exact.Replay(t.Context(), exact.Settings, p.Archive(), until))
	exact.Open()
	exact.Has("1 2")
	if got := exact.Query("SELECT count(*) || ' ' || sum(length(text)) FROM big"); got != "3400 40000000" {
		t.Errorf("the dropped table has %s rows and bytes", got)
	}

	check(t, before.Replay(t.Context(), before.Settings, p.Archive(), start))
	before.Open()
	before.Has("1")
	if got := before.Query("SELECT count(*) FROM big"); got != "0" {
		t.Errorf("a transaction that ended later has left %s rows", got)
	}

	log := p.Archive()
	check(t, os.Remove(filepath.Join(log, logFiles(t, p)[1].Name)))
	for range 2 {
		err := gap.Replay(t.Context(), gap.Settings, log, until)
		if err == nil || !strings.Contains(err.Error(), "early") {
			t.Errorf("Replay without one of the files returned %v", err)
		}
	}
}
