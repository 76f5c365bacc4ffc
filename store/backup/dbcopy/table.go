package dbcopy

import (
	"fmt"
	"slices"
	"strings"

	"eucad/store/sql/capture"
	"eucad/store/sql/sqldb"
)

// A table is what both engines have of one table.
type table struct {
	name    string
	columns []column
}

// A column has one of the types of SQLite's strict tables. PostgreSQL may hold TEXT as bytea.
type column struct{ name, kind string }

const (
	integer = "INTEGER"
	text    = "TEXT"
	blob    = "BLOB"
)

// readTables returns the tables to copy between a connection of each engine, each after those that it refers to.
func readTables(lite, pg sqldb.Conn) ([]table, error) {
	if lite.Dialect() != sqldb.SQLite {
		lite, pg = pg, lite
	}
	// Each engine has its own list of migrations.
	names, err := texts(lite, `SELECT name FROM sqlite_schema
		WHERE type = 'table' AND name NOT GLOB 'sqlite_*' AND name NOT GLOB ? AND name <> 'migration' ORDER BY name`,
		capture.Prefix+"*")
	if err == nil {
		names, err = parentsFirst(lite, names)
	}
	if err != nil {
		return nil, err
	}
	// Where the order of rows matters, PostgreSQL has SQLite's implicit rowid as a column.
	ordered, err := texts(pg, `SELECT relname FROM pg_attribute JOIN pg_class ON pg_class.oid = attrelid
		WHERE relnamespace = CAST(current_schema() AS regnamespace) AND attname = 'rowid'`)
	if err != nil {
		return nil, err
	}
	var tables []table
	for _, name := range names {
		t := table{name: name}
		if t.columns, err = readColumns(lite, name); err != nil {
			return nil, fmt.Errorf("table %s: %w", name, err)
		}
		if slices.Contains(ordered, name) {
			t.columns = append(t.columns, column{"rowid", integer})
		}
		tables = append(tables, t)
	}
	return tables, nil
}

func parentsFirst(lite sqldb.Conn, names []string) (sorted []string, err error) {
	visited := map[string]bool{}
	var visit func(names []string) error
	visit = func(names []string) error {
		for _, name := range names {
			if visited[name] {
				continue
			}
			visited[name] = true
			parents, err := texts(lite, `SELECT "table" FROM pragma_foreign_key_list(?)`, name)
			if err == nil {
				err = visit(parents)
			}
			if err != nil {
				return err
			}
			sorted = append(sorted, name)
		}
		return nil
	}
	err = visit(names)
	return sorted, err
}

func readColumns(lite sqldb.Conn, table string) (columns []column, err error) {
	rows, err := lite.Query(`SELECT name, upper(type) FROM pragma_table_info(?) ORDER BY cid`, table)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		var c column
		if err := rows.Scan(&c.name, &c.kind); err != nil {
			return nil, err
		}
		if c.kind != integer && c.kind != text && c.kind != blob {
			return nil, fmt.Errorf("the column %s has the unsupported type %s", c.name, c.kind)
		}
		columns = append(columns, c)
	}
	return columns, rows.Err()
}

// texts returns the first column of all rows.
func texts(c sqldb.Conn, query string, args ...any) (out []string, err error) {
	rows, err := c.Query(query, args...)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		var s string
		if err := rows.Scan(&s); err != nil {
			return nil, err
		}
		out = append(out, s)
	}
	return out, rows.Err()
}

func quote(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

// columnList returns the table's columns as SQL.
func (t table) columnList() string {
	names := make([]string, len(t.columns))
	for n, c := range t.columns {
		names[n] = quote(c.name)
	}
	return strings.Join(names, ", ")
}
