package postgres_test

import (
	"database/sql"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"eucad/store/sql/postgres"
	"eucad/store/sql/postgres/pgtest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func writer(t *testing.T, term *postgres.Term) *postgres.Conn {
	t.Helper()
	w, err := term.Writer(postgres.Store)
	must(t, err)
	t.Cleanup(func() { w.Close() })
	must(t, w.Script(`CREATE TABLE IF NOT EXISTS t (n bigint PRIMARY KEY, s text, b bytea)`))
	return w
}

func count(t *testing.T, c *postgres.Conn) (n int) {
	t.Helper()
	must(t, c.Row(`SELECT count(*) FROM t`).Scan(&n))
	return n
}

func TestValuesRoundTrip(t *testing.T) {
	w := writer(t, pgtest.Term(t, pgtest.Database(t)))
	for i, want := range []string{"", "plain ?", "a\x00b", "\xff\xfe", "\U0010ffff00", `\x41`, "é\xc3"} {
		must(t, w.Exec(`INSERT INTO t VALUES (?, ?, ?)`, i, want, []byte(want)))
		var s string
		var b []byte
		var found bool
		must(t, w.Row(`SELECT s, b, n = ?2 FROM t WHERE s = ?1 AND s <> '?' -- ?`, want, i).Scan(&s, &b, &found))
		if s != want || string(b) != want || !found {
			t.Errorf("stored %q, read %q, %q, %t", want, s, b, found)
		}
	}
	var sum int64
	var none sql.NullInt64
	must(t, w.Row(`SELECT sum(n), max(n) FILTER (WHERE n < 0) FROM t`).Scan(&sum, &none))
	if sum != 21 || none.Valid {
		t.Errorf("sum %d, maximum of nothing %v", sum, none)
	}
	if err := w.Row(`SELECT n FROM t WHERE n = ?`, -1).Scan(&sum); !errors.Is(err, sql.ErrNoRows) {
		t.Errorf("no row: %v", err)
	}
}

func TestQueuedFailureCommitsNothing(t *testing.T) {
	w := writer(t, pgtest.Term(t, pgtest.Database(t)))
	must(t, w.Begin())
	must(t, w.Queue(`INSERT INTO t (n) VALUES (?)`, 1))
	must(t, w.Queue(`INSERT INTO t (n) VALUES (?)`, 1))
	if err := w.Commit(); postgres.Code(err) != "23505" {
		t.Errorf("commit: %v", err)
	}
	if w.Commit() == nil {
		t.Error("an aborted transaction reports a commit")
	}
	must(t, w.Rollback())
	if n := count(t, w); n != 0 {
		t.Errorf("%d rows", n)
	}
}

func TestTakeOverFencesFrozenLeader(t *testing.T) {
	db := pgtest.Database(t)
	synctest.Test(t, func(t *testing.T) {
		old := pgtest.Term(t, db)
		frozen := writer(t, old)
		must(t, frozen.Begin())
		must(t, frozen.Exec(`INSERT INTO t (n) VALUES (1)`))

		w := writer(t, pgtest.Term(t, db))
		late, err := old.Writer(postgres.Store) // its session is younger than the takeover
		must(t, err)
		defer late.Close()
		if err := late.Exec(`INSERT INTO t (n) VALUES (2)`); !errors.Is(err, postgres.ErrTermEnded) {
			t.Errorf("a write of the old term: %v", err)
		}
		if err := frozen.Commit(); !postgres.Unavailable(err) {
			t.Errorf("the frozen leader's commit: %v", err)
		}
		if n := count(t, w); n != 0 {
			t.Errorf("the old term wrote %d rows", n)
		}
	})
}

func TestHeartbeatPreventsTakeOver(t *testing.T) {
	db := pgtest.Database(t)
	term, e := pgtest.Term(t, db), db.Election()
	defer e.Close()
	seen, err := e.Leader(t.Context())
	must(t, err)
	_, err = e.Beat(t.Context(), term, false)
	must(t, err)
	if _, err := e.TakeOver(t.Context(), seen, "b", ""); !errors.Is(err, postgres.ErrNotElected) {
		t.Errorf("takeover from a live leader: %v", err)
	}
	pgtest.Term(t, db)
	if _, err := e.Beat(t.Context(), term, false); !errors.Is(err, postgres.ErrTermEnded) || term.Context().Err() == nil {
		t.Errorf("heartbeat of a superseded term: %v", err)
	}
	must(t, e.Resign(t.Context(), term))
	if now, err := e.Leader(t.Context()); err != nil || now.Holder == "" || now.Term != 2 {
		t.Errorf("after a superseded term resigned, the leader is %+v, %v", now, err)
	}
}

// A failover to an asynchronous standby can lose a takeover, so that its number is given out again.
func TestTermEndsWhenItsNumberIsReused(t *testing.T) {
	db := pgtest.Database(t)
	lost, e := pgtest.Term(t, db), db.Election()
	defer e.Close()
	c, err := db.Connect(t.Context(), postgres.Control)
	must(t, err)
	defer c.Close()
	must(t, c.Script(`UPDATE leader SET term = 0, holder = ''; UPDATE fence SET term = 0`))
	next, err := e.TakeOver(t.Context(), postgres.Leader{}, "next", "")
	must(t, err)
	if _, err := e.Beat(t.Context(), lost, false); !errors.Is(err, postgres.ErrTermEnded) {
		t.Errorf("heartbeat of the lost term: %v", err)
	}
	must(t, e.Resign(t.Context(), lost))
	_, err = e.Beat(t.Context(), next, false)
	must(t, err)
}

func TestRefusesOtherEncoding(t *testing.T) {
	url := pgtest.URL(t)
	db, err := postgres.Parse(url, "")
	must(t, err)
	c, err := db.Connect(t.Context(), postgres.Control)
	must(t, err)
	defer c.Close()
	must(t, c.Script(`CREATE DATABASE ascii ENCODING 'SQL_ASCII' LOCALE 'C' TEMPLATE template0`))
	defer func() { must(t, c.Script(`DROP DATABASE ascii WITH (FORCE)`)) }()
	db, err = postgres.Parse(url+"&dbname=ascii", "")
	must(t, err)
	if _, err := db.HasCloud(t.Context()); err == nil || !strings.Contains(err.Error(), "ENCODING 'UTF8'") {
		t.Errorf("a database in SQL_ASCII: %v", err)
	}
}

func TestLostCommitEndsTerm(t *testing.T) {
	db := pgtest.Database(t)
	link := pgtest.NewLink(db)
	term := pgtest.Term(t, link.Database)
	w := writer(t, term)
	link.LoseCommit()
	if err := w.Exec(`INSERT INTO t (n) VALUES (1)`); !errors.Is(err, postgres.ErrUnknownOutcome) {
		t.Errorf("commit without an answer: %v", err)
	}
	if term.Context().Err() == nil {
		t.Error("the term goes on")
	}
	if n := count(t, writer(t, pgtest.Term(t, db))); n != 1 {
		t.Errorf("the next leader finds %d rows", n)
	}
}

func TestReaderKeepsSnapshotAndReconnects(t *testing.T) {
	db := pgtest.Database(t)
	w, link := writer(t, pgtest.Term(t, db)), pgtest.NewLink(db)
	r, err := link.Database.Reader(t.Context(), postgres.Store)
	must(t, err)
	defer r.Close()
	must(t, r.Begin())
	before := count(t, r)
	must(t, w.Exec(`INSERT INTO t (n) VALUES (1)`))
	if after := count(t, r); after != before {
		t.Errorf("a snapshot went from %d to %d rows", before, after)
	}
	link.SetCut(true)
	link.SetCut(false)
	for range 2 { // the rest of a transaction must not continue in another snapshot
		if err := r.Exec(`SELECT 1`); !errors.Is(err, postgres.ErrUnreachable) {
			t.Errorf("read on a broken connection: %v", err)
		}
	}
	must(t, r.Rollback())
	if n := count(t, r); n != 1 {
		t.Errorf("%d rows after reconnecting", n)
	}
}

func TestParseRefuses(t *testing.T) {
	empty := filepath.Join(t.TempDir(), "password")
	must(t, os.WriteFile(empty, []byte("\n"), 0o600))
	for _, tt := range []struct{ url, file, want string }{
		{"postgres://u:secret@db/x", "", "process list"},
		{"postgres://u@db/x?sslmode=require&pass%77ord=secret", "", "process list"},
		{"host=db password=secret", "", "must be a URL"},
		{"postgres://u@db:port/x", "", "database URL"},
		{"postgres://u@db/x", empty, "is empty"},
		{"postgres://u@db/x", empty + "-missing", "no such file"},
	} {
		_, err := postgres.Parse(tt.url, tt.file)
		if err == nil || !strings.Contains(err.Error(), tt.want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v, want %q", tt.url, err, tt.want)
		}
	}
	_, err := postgres.Parse("postgres://u@db1:5432,db2:5432/x", "")
	must(t, err)
}

func TestReplication(t *testing.T) {
	for url, want := range map[string]postgres.Replication{
		pgtest.URL(t):           {Hosts: 1},
		pgtest.ReplicatedURL(t): {Synchronous: true, Standbys: 1, Durable: true, Hosts: 1},
	} {
		db, err := postgres.Parse(url, "")
		must(t, err)
		if got, err := db.Replication(t.Context()); got != want || err != nil {
			t.Errorf("%s: %+v, %v; want %+v", url, got, err, want)
		}
	}
}
