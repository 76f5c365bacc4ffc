package sqlite

import (
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	_ "modernc.org/sqlite" // SQLite without our file system
	sqlite3 "modernc.org/sqlite/lib"
)

// open opens a database as the store does, with a page cache that large
// transactions leave.
func open(t testing.TB, name string) *Conn {
	t.Helper()
	c, err := Open(name, time.Second)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
	do(t, c, `PRAGMA journal_mode = WAL`)
	do(t, c, `PRAGMA synchronous = FULL`)
	do(t, c, `PRAGMA cache_size = -256`)
	do(t, c, `PRAGMA temp_store = MEMORY`)
	return c
}

func do(t testing.TB, c *Conn, query string, args ...any) {
	t.Helper()
	if err := c.Exec(query, args...); err != nil {
		t.Fatalf("%s: %v", query, err)
	}
}

// inFiles copies the files of a database, as a crash would leave them now, and
// returns how many rows SQLite finds there without our file system.
func inFiles(t *testing.T, name string) (n int) {
	t.Helper()
	to := filepath.Join(t.TempDir(), "db")
	for _, suffix := range []string{"", "-wal"} {
		data, err := os.ReadFile(name + suffix)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(to+suffix, data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	db, err := sql.Open("sqlite", "file:"+to)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if err := db.QueryRow(`SELECT COUNT(*) FROM t`).Scan(&n); err != nil {
		t.Fatal(err)
	}
	var ok string
	if err := db.QueryRow(`PRAGMA integrity_check`).Scan(&ok); err != nil || ok != "ok" {
		t.Errorf("integrity: %s, %v", ok, err)
	}
	return n
}

// Whatever a commit returns for is in the files.
func TestCommitIsInTheFile(t *testing.T) {
	t.Parallel()
	name := filepath.Join(t.TempDir(), "db")
	c := open(t, name)
	do(t, c, `CREATE TABLE t (id INTEGER PRIMARY KEY, body TEXT)`)
	for n := 1; n <= 30; n++ {
		do(t, c, `INSERT INTO t (body) VALUES (?)`, strings.Repeat("x", n*700))
		if n%10 == 0 {
			do(t, c, `PRAGMA wal_checkpoint(TRUNCATE)`)
		}
		if got := inFiles(t, name); got != n {
			t.Fatalf("%d rows are in the files, want %d", got, n)
		}
	}
}

// A transaction that is larger than the page cache and what is gathered reads
// its own pages again, and what it takes back is gone.
func TestLargeTransaction(t *testing.T) {
	t.Parallel()
	name := filepath.Join(t.TempDir(), "db")
	c := open(t, name)
	do(t, c, `CREATE TABLE t (id INTEGER PRIMARY KEY, body TEXT)`)
	do(t, c, `CREATE INDEX t_body ON t (body)`)
	insert := func(from, to int) {
		for n := from; n < to; n++ {
			do(t, c, `INSERT INTO t (id, body) VALUES (?, ?)`, n, fmt.Sprint(n*7919%10007, strings.Repeat("y", 900)))
		}
	}
	do(t, c, `BEGIN IMMEDIATE`)
	insert(0, 600)
	do(t, c, `SAVEPOINT s`)
	insert(600, 1200)
	var n int
	if err := c.Row(`SELECT COUNT(*) FROM t`).Scan(&n); err != nil || n != 1200 {
		t.Errorf("the transaction sees %d of its rows, %v; want 1200", n, err)
	}
	do(t, c, `ROLLBACK TO s`)
	insert(2000, 2200)
	if got := inFiles(t, name); got != 0 {
		t.Errorf("%d rows are in the files before the commit", got)
	}
	do(t, c, `COMMIT`)
	if got := inFiles(t, name); got != 800 {
		t.Errorf("%d rows are in the files, want 800", got)
	}
}

// A commit that finds the disk full fails whole, and the next one with room goes through.
func TestFullDisk(t *testing.T) {
	dir := t.TempDir()
	if err := syscall.Mount("none", dir, "tmpfs", 0, "size=4m"); err != nil {
		t.Skipf("a disk that fills up: %v", err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, 0); err != nil {
			t.Error(err)
		}
	})
	ballast := filepath.Join(dir, "ballast")
	if err := os.WriteFile(ballast, make([]byte, 1<<20), 0o600); err != nil {
		t.Fatal(err)
	}
	name := filepath.Join(dir, "db")
	c := open(t, name)
	do(t, c, `CREATE TABLE t (id INTEGER PRIMARY KEY, body TEXT)`)
	n, err := 0, error(nil)
	for ; n < 1000; n++ {
		if err = c.Exec(`INSERT INTO t (body) VALUES (?)`, strings.Repeat("z", 50_000)); err != nil {
			break
		}
	}
	if e, ok := errors.AsType[*Error](err); !ok || e.Code&0xff != sqlite3.SQLITE_FULL {
		t.Fatalf("after %d rows: %v, want a full disk", n, err)
	}
	if got := inFiles(t, name); got != n {
		t.Errorf("%d rows are in the files, want %d", got, n)
	}
	if err := os.Remove(ballast); err != nil {
		t.Fatal(err)
	}
	do(t, c, `INSERT INTO t (body) VALUES ('small')`)
	if got := inFiles(t, name); got != n+1 {
		t.Errorf("%d rows are in the files, want %d", got, n+1)
	}
}
