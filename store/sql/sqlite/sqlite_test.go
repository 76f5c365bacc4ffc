package sqlite

import (
	"bytes"
	"database/sql"
	"errors"
	"path/filepath"
	"strings"
	"testing"

	sqlite3 "modernc.org/sqlite/lib"
)

func TestValuesComeBack(t *testing.T) {
	t.Parallel()
	c := open(t, filepath.Join(t.TempDir(), "db"))
	do(t, c, `CREATE TABLE t (i INTEGER, s TEXT, b BLOB, n INTEGER) STRICT`)
	type text string
	type small uint32
	blob := []byte("a\x00b\xff")
	for range 2 { // the second time the statement is there
		for _, s := range []string{"", "x", "ä\x00ö", strings.Repeat("long ", 2000)} {
			do(t, c, `DELETE FROM t`)
			do(t, c, `INSERT INTO t (i, s, b, n) VALUES (?, ?, ?, ?)`, small(7), text(s), blob, nil)
			var i small
			var u uint64
			var got string
			var raw sql.RawBytes
			var b []byte
			var null sql.NullInt64
			rows, err := c.Query(`SELECT i, i, s, s, b, n FROM t WHERE s = ?`, s)
			if err != nil {
				t.Fatal(err)
			}
			if !rows.Next() {
				t.Fatalf("%.9q is not found: %v", s, rows.Err())
			}
			if err := rows.Scan(&i, &u, &got, &raw, &b, &null); err != nil {
				t.Fatal(err)
			}
			if i != 7 || u != 7 || got != s || string(raw) != s || !bytes.Equal(b, blob) || null.Valid {
				t.Errorf("%.9q came back as %d %d %.9q %.9q %q %v", s, i, u, got, raw, b, null)
			}
			if rows.Next() || rows.Err() != nil {
				t.Errorf("there is another row, or %v", rows.Err())
			}
		}
	}
}

func TestRefusals(t *testing.T) {
	t.Parallel()
	c := open(t, filepath.Join(t.TempDir(), "db"))
	do(t, c, `CREATE TABLE t (id TEXT PRIMARY KEY, n INTEGER) STRICT`)
	do(t, c, `INSERT INTO t (id) VALUES ('a')`)
	for _, tt := range []struct {
		name string
		err  error
		code int // 0: it is not SQLite that refuses
		text string
	}{
		{"taken", c.Exec(`INSERT INTO t (id) VALUES (?)`, "a"), sqlite3.SQLITE_CONSTRAINT_PRIMARYKEY,
			"UNIQUE constraint failed: t.id"},
		{"syntax", c.Exec(`INSERT INTO`), sqlite3.SQLITE_ERROR, "incomplete input"},
		{"script", c.Script(`SELECT 1; SELECT nowhere`), sqlite3.SQLITE_ERROR, "no such column: nowhere"},
		{"arguments", c.Exec(`INSERT INTO t (id) VALUES (?)`), 0, "takes 1 arguments, not 0"},
		{"type", c.Exec(`INSERT INTO t (id) VALUES (?)`, struct{}{}), 0, "unsupported type struct {}"},
		{"no row", c.Row(`SELECT id FROM t WHERE id = 'b'`).Scan(new(string)), 0, sql.ErrNoRows.Error()},
		{"null", c.Row(`SELECT n FROM t`).Scan(new(int)), 0, "NULL"},
		{"text for a number", c.Row(`SELECT id FROM t`).Scan(new(int)), 0, "non-integer"},
		{"columns", c.Row(`SELECT id FROM t`).Scan(), 0, "has 1 columns, not 0"},
	} {
		e, _ := errors.AsType[*Error](tt.err)
		if tt.err == nil || !strings.Contains(tt.err.Error(), tt.text) || (e != nil) != (tt.code != 0) ||
			e != nil && e.Code != tt.code {
			t.Errorf("%s: %v, want %d and %q", tt.name, tt.err, tt.code, tt.text)
		}
	}
	var n int
	if err := c.Row(`SELECT COUNT(*) FROM t`).Scan(&n); err != nil || n != 1 {
		t.Errorf("afterwards there are %d rows, %v", n, err)
	}
}

// A statement may run again while its rows are read.
func TestNestedQuery(t *testing.T) {
	t.Parallel()
	c := open(t, filepath.Join(t.TempDir(), "db"))
	do(t, c, `CREATE TABLE t (n INTEGER)`)
	for n := range 3 {
		do(t, c, `INSERT INTO t VALUES (?)`, n)
	}
	const all = `SELECT n FROM t WHERE n >= ? ORDER BY n`
	var got []int
	read := func(from int, each func(int)) {
		rows, err := c.Query(all, from)
		if err != nil {
			t.Fatal(err)
		}
		defer rows.Close()
		for rows.Next() {
			var n int
			if err := rows.Scan(&n); err != nil {
				t.Fatal(err)
			}
			each(n)
		}
	}
	read(0, func(n int) { read(n, func(n int) { got = append(got, n) }) })
	if want := []int{0, 1, 2, 1, 2, 2}; len(got) != len(want) || got[3] != 1 || got[5] != 2 {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestNothingIsAllocated(t *testing.T) {
	c := open(t, filepath.Join(t.TempDir(), "db"))
	do(t, c, `CREATE TABLE t (id TEXT PRIMARY KEY, body TEXT)`)
	body := any(strings.Repeat("b", 1000))
	do(t, c, `INSERT INTO t VALUES ('a', ?)`, body)
	var raw sql.RawBytes
	allocs := testing.AllocsPerRun(100, func() {
		rows, err := c.Query(`SELECT body FROM t WHERE body = ?`, body)
		if err != nil {
			t.Fatal(err)
		}
		if !rows.Next() || rows.Scan(&raw) != nil || len(raw) != 1000 {
			t.Fatal("the row is not there")
		}
		rows.Close()
	})
	if allocs > 2 { // the arguments, boxed
		t.Errorf("a query allocates %.0f times", allocs)
	}
}
