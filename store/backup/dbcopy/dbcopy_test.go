package dbcopy

import (
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"eucad/store/schema"
	"eucad/store/sql/postgres"
	"eucad/store/sql/postgres/pgtest"
	"eucad/store/sql/sqldb"
	"eucad/store/sql/sqlite"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newFiles(t *testing.T) Files {
	dir := t.TempDir()
	return Files{Store: filepath.Join(dir, "store"), Index: filepath.Join(dir, "index"), TrafficDir: dir}
}

func open(t *testing.T, name string) *sqlite.Engine {
	c, err := sqlite.Open(name, lockWait)
	must(t, err)
	t.Cleanup(func() { c.Close() })
	must(t, c.Script(`PRAGMA synchronous = OFF`))
	return &sqlite.Engine{Conn: c}
}

func tableNames(t *testing.T, c sqldb.Conn) []string {
	names, err := texts(c, `SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT GLOB 'sqlite_*'`)
	must(t, err)
	return slices.DeleteFunc(names, func(name string) bool { return name == "migration" })
}

const awkward = "\x00\xff\t\r\n\\N\\.\\x41'\"é\U0010FFFF00"

// filled returns files with rows in every table. All columns of a type have the same value in a row, which satisfies
// the foreign keys. Texts are JSON for the sake of indexes.
func filled(t *testing.T) Files {
	files := newFiles(t)
	values := []map[string]any{
		{integer: int64(1), text: `{}`, blob: []byte{}},
		{integer: int64(2), text: `{"a":"\u0000\\ é"}`, blob: []byte(awkward)},
	}
	empty := t.TempDir()
	for _, l := range schema.Traffic() {
		must(t, l.Create(empty))
	}
	for _, p := range parts(files, false) {
		if p.Traffic != "" {
			must(t, p.checkVersion(open(t, filepath.Join(empty, p.Traffic.File()))))
		}
		c := open(t, p.File)
		must(t, c.Begin())
		must(t, p.load(c, func() error {
			for _, name := range tableNames(t, c) {
				columns, err := readColumns(c, name)
				must(t, err)
				add, _, _ := table{name, columns}.inserter(c)
				for _, value := range values {
					var row []any
					for _, col := range columns {
						row = append(row, value[col.kind])
					}
					must(t, add(row))
				}
			}
			return nil
		}))
		must(t, c.Commit())
	}
	records, index := open(t, files.Store), open(t, files.Index)
	must(t, records.Exec(`INSERT INTO setting VALUES (?1, ?1), ('empty', ''), ('large', ?2)`, awkward,
		strings.Repeat("large ", 400_000)))
	must(t, records.Exec(`UPDATE audit SET rowid = 77 WHERE rowid = 1`))
	must(t, index.Exec(`UPDATE version SET name = ?, age = ? WHERE age = 1`, awkward, int64(math.MinInt64)))
	must(t, index.Exec(`INSERT INTO blob (id, refs, size, kind) VALUES (?, 0, 0, 0)`, int64(math.MaxInt64)))
	return files
}

// dump returns the schema and every row, with SQLite's own quoting.
func dump(t *testing.T, name string) []string {
	c := open(t, name)
	out, err := texts(c, `SELECT type || ' ' || name FROM sqlite_schema`)
	must(t, err)
	for _, name := range tableNames(t, c) {
		columns, err := readColumns(c, name)
		must(t, err)
		if name == "audit" {
			columns = append(columns, column{name: "rowid"})
		}
		query := fmt.Sprintf(`SELECT '%s'`, name)
		for _, col := range columns {
			query += fmt.Sprintf(` || ' ' || typeof(%[1]s) || hex(%[1]s)`, quote(col.name))
		}
		rows, err := texts(c, query+` FROM `+quote(name))
		must(t, err)
		out = append(out, rows...)
	}
	slices.Sort(out)
	return out
}

func TestEveryTableSurvivesBothWays(t *testing.T) {
	t.Parallel()
	db, files, back := pgtest.Database(t), filled(t), newFiles(t)
	there, err := Import(t.Context(), files, db, postgres.Leader{}, "first")
	must(t, err)
	again, err := ExportOriginal(t.Context(), db, back)
	must(t, err)
	if there != again || there.Rows < 2*int64(there.Tables) {
		t.Errorf("imported %+v, exported %+v", there, again)
	}
	must(t, open(t, files.Index).Exec(`UPDATE origin SET home = '*'`)) // the one change that is meant
	for i, p := range files.Parts() {
		want, got := dump(t, p.File), dump(t, back.Parts()[i].File)
		for n := range max(len(want), len(got)) {
			if n >= min(len(want), len(got)) || want[n] != got[n] {
				t.Fatalf("line %d differs: got %.200q, want %.200q", n, got[n:min(n+1, len(got))], want[n:min(n+1, len(want))])
			}
		}
	}

	// Even before its first start, the database must not hand its standing to a backup.
	backup := newFiles(t)
	_, err = Export(t.Context(), db, backup)
	must(t, err)
	if homes, err := texts(open(t, backup.Index), `SELECT home FROM origin`); err != nil || slices.Contains(homes, "*") {
		t.Errorf("the backup's origin is %v, %v", homes, err)
	}
	if _, err := Import(t.Context(), files, db, postgres.Leader{}, "second"); !errors.Is(err, postgres.ErrNotElected) {
		t.Errorf("an import that has not seen the first: %v", err)
	}
}

func TestWrongCopyIsNotCommitted(t *testing.T) {
	t.Parallel()
	db, files := pgtest.Database(t), filled(t)
	for damage, want := range map[string]string{
		`DELETE FROM piece WHERE whole = 1`:           "table piece: the copy has 1 rows instead of 2",
		`UPDATE blob SET data = NULL WHERE data = ''`: "table blob: the checksum",
	} {
		p := parts(files, true)[1]
		load := p.load
		p.load = func(c sqldb.Conn, fill func() error) error { return errors.Join(load(c, fill), c.Exec(damage)) }
		err := db.Replace(t.Context(), postgres.Leader{}, "id", func(c *postgres.Conn) error {
			return p.importFile(t.Context(), c, &Summary{})
		})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", damage, err, want)
		}
		if has, err := db.HasCloud(t.Context()); has || err != nil {
			t.Errorf("%s: the database has tables: %v, %v", damage, has, err)
		}
	}
}
