package moduletest

import (
	"context"
	"database/sql"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"eucad/store"
	"eucad/store/sql/postgres"
	"eucad/store/sql/sqldb"
	"eucad/store/sql/sqlite"
)

// Check is store.Check. On PostgreSQL it checks a copy in SQLite, as eucad check does.
func (s *Stores) Check(t testing.TB, file string) ([]store.Problem, error) {
	t.Helper()
	if db, ok := databases.Load(file); ok {
		key, err := os.ReadFile(file + store.KeySuffix)
		must(t, err)
		file = filepath.Join(t.TempDir(), "copy")
		must(t, os.WriteFile(file+store.KeySuffix, key, 0o600))
		s.copyToFile(t, db.(*postgres.Database), file)
	}
	return store.Check(context.Background(), file, s.modules...)
}

func (s *Stores) copyToFile(t testing.TB, db *postgres.Database, file string) {
	t.Helper()
	from, err := db.Reader(context.Background(), postgres.Store)
	must(t, err)
	defer from.Close()
	c, err := sqlite.Open(file, time.Minute)
	must(t, err)
	defer c.Close()
	to := &sqlite.Engine{Conn: c}
	must(t, from.Begin())
	must(t, to.Begin())
	must(t, store.Load(to, s.modules, func() error {
		for _, table := range texts(t, to, `SELECT name FROM sqlite_schema WHERE type = 'table' AND name <> 'migration'`) {
			copyTable(t, from, to, table)
		}
		return nil
	}))
	must(t, to.Commit())
}

func copyTable(t testing.TB, from, to sqldb.Conn, table string) {
	t.Helper()
	columns := strings.Join(texts(t, to, `SELECT name FROM pragma_table_info(?)`, table), ", ")
	types := texts(t, to, `SELECT type FROM pragma_table_info(?)`, table)
	insert := "INSERT INTO " + table + " (" + columns + ") VALUES (CAST(? AS " +
		strings.Join(types, "), CAST(? AS ") + "))"
	rows, err := from.Query("SELECT " + columns + " FROM " + table)
	must(t, err)
	defer rows.Close()
	values, pointers := make([]any, len(types)), make([]any, len(types))
	for rows.Next() {
		raw := make([]sql.RawBytes, len(types))
		for i := range raw {
			pointers[i] = &raw[i]
		}
		must(t, rows.Scan(pointers...))
		for i := range raw {
			values[i] = []byte(raw[i])
		}
		must(t, to.Exec(insert, values...))
	}
}

func texts(t testing.TB, c sqldb.Conn, query string, args ...any) (all []string) {
	t.Helper()
	rows, err := c.Query(query, args...)
	must(t, err)
	defer rows.Close()
	for rows.Next() {
		all = append(all, "")
		must(t, rows.Scan(&all[len(all)-1]))
	}
	must(t, rows.Err())
	return all
}
