package capture

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"eucad/store/sql/postgres"
	"eucad/store/sql/postgres/pgtest"
	"eucad/store/sql/sqldb"
	"eucad/store/sql/sqlite"
)

const sqliteSchema = `PRAGMA synchronous = OFF; PRAGMA foreign_keys = ON;
CREATE TABLE parent (id TEXT PRIMARY KEY, name TEXT UNIQUE, data BLOB) STRICT;
CREATE TABLE child (n INTEGER, parent TEXT REFERENCES parent ON DELETE CASCADE, key TEXT, PRIMARY KEY (key, n))
	STRICT, WITHOUT ROWID;
CREATE TABLE counted (id INTEGER PRIMARY KEY AUTOINCREMENT, n INTEGER) STRICT;
CREATE TABLE keyless (n INTEGER) STRICT;
CREATE TRIGGER count AFTER INSERT ON parent BEGIN INSERT INTO keyless VALUES (length(NEW.id) > 0); END;`

const postgresSchema = `
CREATE TABLE parent (id text COLLATE "C" PRIMARY KEY, name text UNIQUE, data bytea);
CREATE TABLE child (n bigint, parent text REFERENCES parent ON DELETE CASCADE, key bytea, PRIMARY KEY (key, n));
CREATE TABLE counted (id bigserial PRIMARY KEY, n bigint);
CREATE TABLE keyless (n bigint);
CREATE FUNCTION add() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO keyless VALUES (1); RETURN NULL; END $$;
CREATE TRIGGER count AFTER INSERT ON parent FOR EACH ROW EXECUTE FUNCTION add();`

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func openFile(t testing.TB, name string) *sqlite.Engine {
	c, err := sqlite.Open(name, 0)
	must(t, err)
	t.Cleanup(func() { c.Close() })
	must(t, c.Script(`PRAGMA synchronous = OFF; PRAGMA foreign_keys = ON`))
	return &sqlite.Engine{Conn: c}
}

func newCopy(t testing.TB) *sqlite.Engine {
	c := openFile(t, ":memory:")
	must(t, c.Script(sqliteSchema))
	return c
}

// newDatabase returns a function that connects a new writer to a database of the selected engine.
func newDatabase(t *testing.T) func() sqldb.Conn {
	if !pgtest.Selected() {
		name := filepath.Join(t.TempDir(), "db")
		must(t, openFile(t, name).Script(sqliteSchema))
		return func() sqldb.Conn { return openFile(t, name) }
	}
	term := pgtest.Term(t, pgtest.Database(t))
	connect := func() sqldb.Conn {
		c, err := term.Writer(postgres.Store)
		must(t, err)
		t.Cleanup(func() { c.Close() })
		return c
	}
	must(t, connect().Script(postgresSchema))
	return connect
}

func start(t testing.TB, c sqldb.Conn) *Recorder {
	r, err := Start(c, time.Now())
	must(t, err)
	return r
}

func commit(t testing.TB, c sqldb.Conn, r *Recorder, fn func()) {
	must(t, c.Begin())
	fn()
	must(t, r.BeforeCommit(c))
	must(t, c.Commit())
	r.Ended(nil)
}

func dump(t *testing.T, c sqldb.Conn, withSequences bool) string {
	var lines []string
	tables, err := readTables(c, nil)
	must(t, err)
	for _, table := range tables {
		if table.name == sequences && !withSequences {
			continue
		}
		table.columns = slices.DeleteFunc(table.columns, func(c column) bool { return c.name == "rowid" })
		slices.SortFunc(table.columns, func(a, b column) int { return strings.Compare(a.name, b.name) })
		dest := table.columns.destinations()
		must(t, sqldb.Each(c, table.selectAll(), func(row sqldb.Row) error {
			err := row.Scan(dest...)
			lines = append(lines, fmt.Sprintf("%s %q", table.name, appendValues(nil, dest)))
			return err
		}))
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// randomWrite runs a statement that may fail, and may be rolled back.
func randomWrite(t *testing.T, c sqldb.Conn, rng *rand.Rand) {
	text := func() string { return []string{"", "a", "b", "\x00\xff", `{"',\}`, "NULL"}[rng.IntN(6)] }
	data := [][]byte{nil, {}, {0, 1}}[rng.IntN(3)]
	all := [][]any{
		{`INSERT INTO parent VALUES (?, ?, ?)`, text(), text(), data},
		{`INSERT INTO parent VALUES (?, NULL, NULL) ON CONFLICT (id) DO UPDATE SET name = NULL`, text()},
		{`UPDATE parent SET name = ?, data = ? WHERE id = ?`, text(), data, text()},
		{`UPDATE parent SET id = ? WHERE id = ?`, text(), text()},
		{`DELETE FROM parent WHERE id = ?`, text()},
		{`INSERT INTO child VALUES (?, ?, ?)`, rng.IntN(3) - 1, text(), text()},
		{`INSERT INTO child VALUES (?, ?, ?)`, rng.IntN(3) - 1, text(), text()},
		{`UPDATE child SET n = n + 1 WHERE key = ?`, text()},
		{`INSERT INTO counted (n) VALUES (?)`, rng.Int64()},
		{`DELETE FROM counted`},
		{`DELETE FROM keyless`},
	}
	write := all[rng.IntN(len(all))]
	must(t, c.Exec(`SAVEPOINT w`))
	if c.Exec(write[0].(string), write[1:]...) != nil || rng.IntN(8) == 0 {
		must(t, c.Exec(`ROLLBACK TO w`))
	}
	must(t, c.Exec(`RELEASE w`))
}

func TestReplayEqualsSource(t *testing.T) {
	t.Parallel()
	connect, copied, rng := newDatabase(t), newCopy(t), rand.New(rand.NewPCG(1, 2))
	replayer, err := NewReplayer(copied.Conn)
	must(t, err)
	c := connect()
	must(t, c.Exec(`DELETE FROM counted`)) // a statement that was prepared before the hook
	r := start(t, c)
	at := r.Start.Position
	for step := range 150 {
		for range rng.IntN(4) {
			commit(t, c, r, func() {
				for range rng.IntN(6) {
					randomWrite(t, c, rng)
				}
			})
		}
		if rng.IntN(10) == 0 { // a restart repeats what was logged and not yet trimmed
			c = connect()
			if r = start(t, c); r.Start.Position > at {
				t.Fatalf("step %d: a restart has lost the outbox", step)
			}
			at = r.Start.Position
		}
		var changes bytes.Buffer
		_, err := r.Read(c, at, &changes)
		must(t, err)
		must(t, replayer.Apply(&changes))
		lite := c.Dialect() == sqldb.SQLite
		if got, want := dump(t, copied, lite), dump(t, c, lite); got != want || changes.Len() > 0 {
			t.Fatalf("step %d: %d bytes are left, and the copy has\n%s\nwant\n%s", step, changes.Len(), got, want)
		}
		at, err = Current(c)
		must(t, err)
		r.Logged(Checkpoint{at, "file", 1})
	}
	commit(t, c, r, func() { must(t, c.Exec(`INSERT INTO keyless VALUES (2)`)) })
	if _, rows, err := Pending(c, 0); err != nil || rows != 1 {
		t.Errorf("the trimmed outbox has %d rows (%v), want 1", rows, err)
	}
}

func TestUnrecordedChangeEndsTheLog(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		change     func(t *testing.T, c sqldb.Conn) // the next Start uses another connection
		onlySQLite bool
		continues  bool
	}{
		"a reader":     {change: func(t *testing.T, c sqldb.Conn) { must(t, StopIfWritten(c)) }, continues: true},
		"a stop":       {change: func(t *testing.T, c sqldb.Conn) { must(t, Stop(c)) }},
		"a new column": {change: func(t *testing.T, c sqldb.Conn) { must(t, c.Script(`ALTER TABLE child ADD x text`)) }},
		"a vacuum":     {change: func(t *testing.T, c sqldb.Conn) { must(t, c.Script(`VACUUM`)) }, onlySQLite: true},
		"a tool": {onlySQLite: true, change: func(t *testing.T, c sqldb.Conn) {
			must(t, c.Exec(`DELETE FROM keyless`))
			must(t, StopIfWritten(c))
		}},
	} {
		if tt.onlySQLite && pgtest.Selected() {
			continue
		}
		t.Run(name, func(t *testing.T) {
			connect := newDatabase(t)
			c := connect()
			r := start(t, c)
			r.Logged(Checkpoint{r.First, "file", 7})
			commit(t, c, r, func() { must(t, c.Exec(`INSERT INTO keyless VALUES (2)`)) })
			tt.change(t, connect())
			if got := start(t, connect()).Start; (got.File != "") != tt.continues {
				t.Errorf("the next run starts at %+v; continues = %t", got, tt.continues)
			}
		})
	}
}

func FuzzApply(f *testing.F) {
	c := newCopy(f)
	r := start(f, c)
	commit(f, c, r, func() {
		must(f, c.Script(`INSERT INTO parent VALUES ('a', 'b', x'00'), ('c', NULL, NULL); DELETE FROM parent WHERE id = 'c';
			INSERT INTO child VALUES (1, 'a', 'k'); INSERT INTO counted (n) VALUES (1)`))
	})
	var seed bytes.Buffer
	_, err := r.Read(c, 0, &seed)
	must(f, err)
	f.Add(seed.Bytes())
	replayer, err := NewReplayer(newCopy(f).Conn)
	must(f, err)
	f.Fuzz(func(t *testing.T, changes []byte) {
		if replayer.Apply(bytes.NewReader(changes)) == nil && replayer.Skip(bytes.NewReader(changes)) != nil {
			t.Error("Skip refuses what Apply accepts")
		}
	})
}
