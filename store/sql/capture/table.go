package capture

import (
	"fmt"
	"slices"
	"strings"

	"eucad/store/sql/sqldb"
	"eucad/store/sql/sqlite"
)

// A table lists the columns of its primary key first. One without a key is logged as a whole.
type table struct {
	name    string
	columns columns
	keys    int
}

type column struct {
	name, kind string
	number     int // in SQLite's table
}

type columns []column

func (c column) isInteger() bool { return c.kind == "integer" || c.kind == "bigint" }

func (t *table) key() columns { return t.columns[:t.keys] }

// format formats each column's quoted name, type and number in the list, and joins the results.
func (all columns) format(separator, format string) string {
	out := make([]string, len(all))
	for n, c := range all {
		out[n] = fmt.Sprintf(format, quote(c.name), c.kind, n+1)
	}
	return strings.Join(out, separator)
}

func quote(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

// sequences holds SQLite's counters of AUTOINCREMENT. Its changes bypass the hook.
const sequences = "sqlite_sequence"

// These select each column's table, name, type and number, and whether it is part of the primary key.
var columnQueries = map[sqldb.Dialect]string{
	sqldb.SQLite: `SELECT t.name, c.name, lower(c.type), c.cid, c.pk > 0
		FROM sqlite_schema AS t, pragma_table_info(t.name) AS c
		WHERE t.type = 'table' AND t.name NOT GLOB 'sqlite_stat*' ORDER BY 1, 5 DESC, c.pk, 4`,
	sqldb.PostgreSQL: `SELECT relname, attname, format_type(atttypid, NULL), 0,
			EXISTS (SELECT 1 FROM pg_index WHERE indrelid = attrelid AND indisprimary AND attnum = ANY (indkey))
		FROM pg_class JOIN pg_attribute ON attrelid = pg_class.oid
		WHERE relnamespace = CAST(current_schema() AS regnamespace) AND relkind = 'r' AND attnum > 0 AND NOT attisdropped
		ORDER BY 1, 5 DESC, attnum`,
}

// readTables returns the tables of a database, sorted by name.
func readTables(c sqldb.Conn, skip []string) (all []*table, _ error) {
	err := sqldb.Each(c, columnQueries[c.Dialect()], func(row sqldb.Row) error {
		var name string
		var col column
		var isKey bool
		err := row.Scan(&name, &col.name, &col.kind, &col.number, &isKey)
		if err != nil || strings.HasPrefix(name, Prefix) || slices.Contains(skip, name) {
			return err
		}
		if len(all) == 0 || all[len(all)-1].name != name {
			all = append(all, &table{name: name})
		}
		t := all[len(all)-1]
		if t.columns = append(t.columns, col); isKey {
			t.keys++
		}
		return nil
	})
	for _, t := range all {
		if t.name == sequences {
			t.columns[1].kind = "integer"
		} else if t.keys == 0 && c.Dialect() == sqldb.SQLite { // VACUUM INTO keeps rowids
			t.columns, t.keys = slices.Insert(t.columns, 0, column{"rowid", "integer", sqlite.RowID}), 1
		}
	}
	return all, err
}
