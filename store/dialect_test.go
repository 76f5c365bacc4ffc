package store

import (
	"cmp"
	"database/sql"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"

	"eucad/store/sql/postgres/pgtest"
)

// dump returns the rows of a query as sorted lines.
func dump(t *testing.T, db *DB, query string, columns int) (lines []string) {
	t.Helper()
	err := db.Read(t.Context(), func(rx Rx) error {
		rows, err := rx.c.Query(query)
		if err != nil {
			return err
		}
		defer rows.Close()
		values, pointers := make([]sql.RawBytes, columns), make([]any, columns)
		for i := range values {
			pointers[i] = &values[i]
		}
		for rows.Next() && err == nil {
			err = rows.Scan(pointers...)
			lines = append(lines, fmt.Sprintf("%s", values))
		}
		return cmp.Or(err, rows.Err())
	})
	if err != nil {
		t.Fatal(err)
	}
	slices.Sort(lines)
	return lines
}

func TestSchemasAreTheSame(t *testing.T) {
	t.Parallel()
	lite, pg := openOn(t, nil), openOn(t, pgtest.Term(t, template.Database(t)))
	for _, tt := range []struct {
		what, sqlite, postgres string
		columns                int
	}{
		{"columns",
			`SELECT t.name, c.name, c.type, c."notnull" OR c.pk, COALESCE(c.dflt_value, '')
			FROM sqlite_schema t, pragma_table_info(t.name) c WHERE t.type = 'table' AND t.name <> 'migration'
			UNION ALL SELECT 'audit', 'rowid', 'INTEGER', 1, ''`,
			`SELECT table_name, column_name, CASE data_type || COALESCE(collation_name, '')
				WHEN 'textC' THEN 'TEXT' WHEN 'bigint' THEN 'INTEGER' WHEN 'bytea' THEN 'BLOB' END,
				(is_nullable = 'NO')::int, regexp_replace(COALESCE(column_default, ''), '::text|^next_.*', '')
			FROM information_schema.columns WHERE table_schema = current_schema() AND table_name <> 'migration'`, 5},
		{"indexes",
			`SELECT t.name, i."unique", i.partial,
				(SELECT GROUP_CONCAT(COALESCE(name, 'expression')) FROM pragma_index_info(i.name))
			FROM sqlite_schema t, pragma_index_list(t.name) i WHERE t.type = 'table' AND i.origin <> 'pk'
			UNION ALL SELECT t.name, 1, 0, GROUP_CONCAT(c.name ORDER BY c.pk)
			FROM sqlite_schema t, pragma_table_info(t.name) c WHERE t.type = 'table' AND c.pk GROUP BY t.name
			UNION ALL SELECT 'audit', 1, 0, 'rowid'`,
			`SELECT indrelid::regclass::text, indisunique::int, (indpred IS NOT NULL)::int,
				(SELECT string_agg(COALESCE(attname, 'expression'), ',' ORDER BY n)
				FROM unnest(indkey) WITH ORDINALITY k (number, n)
				LEFT JOIN pg_attribute ON attrelid = indrelid AND attnum = number)
			FROM pg_index JOIN pg_class c ON c.oid = indrelid WHERE relnamespace = current_schema()::regnamespace`, 4},
		{"foreign keys",
			`SELECT t.name, k."table", k.on_delete = 'CASCADE' FROM sqlite_schema t, pragma_foreign_key_list(t.name) k
			WHERE t.type = 'table'`,
			`SELECT conrelid::regclass::text, confrelid::regclass::text, (confdeltype = 'c')::int FROM pg_constraint
			WHERE contype = 'f'`, 3},
		{"first rows", `SELECT * FROM prefix_list`, `SELECT * FROM prefix_list`, 3},
	} {
		if d := gocmp.Diff(dump(t, lite, tt.sqlite, tt.columns), dump(t, pg, tt.postgres, tt.columns)); d != "" {
			t.Errorf("%s (-SQLite +PostgreSQL):\n%s", tt.what, d)
		}
	}
	later := func(d *dialect) (names []string) {
		files, _ := fs.Glob(migrations, d.migrations)
		for _, f := range files {
			if name := path.Base(f); name >= "0074" {
				names = append(names, name)
			}
		}
		return names
	}
	if d := gocmp.Diff(later(lite.write.dialect), later(pg.write.dialect)); d != "" {
		t.Errorf("migrations after 0073 come in pairs (-SQLite +PostgreSQL):\n%s", d)
	}
}
