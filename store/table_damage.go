package store

import (
	"context"
	"fmt"
	"reflect"
	"strings"

	"eucad/store/sql/sqldb"
)

// sound runs a query as if the rows that cannot be read were not there. It reads each row of the table to find them,
// which is slow, but the store has to be repaired anyway.
func (t *table) sound(ctx context.Context, r Reader, out any, query string, args ...any) error {
	ids, err := r.reader().texts(ctx, "SELECT id FROM "+string(t.Kind)+" WHERE id >= '' ORDER BY id")
	if err != nil {
		return fmt.Errorf("read %s: %w", t.Kind, err)
	}
	c, damaged := r.reader().c, []string{"''"}
	for _, id := range ids {
		if _, err := t.find(ctx, r, id, reflect.New(t.slice.Elem()).Interface()); Damaged(err) {
			damaged = append(damaged, "'"+strings.ReplaceAll(id, "'", "''")+"'") // a parameter would renumber the query's
		} else if err != nil {
			return err
		}
	}
	stored := string(t.Kind)
	if c.Dialect() == sqldb.SQLite {
		stored = "main." + stored
	}
	// The view has the table's name, so any query works unchanged. SQLite keeps the order of a CROSS JOIN, and so goes
	// through the index of IDs, without touching a damaged page.
	view := fmt.Sprintf(`WITH %s AS NOT MATERIALIZED (SELECT whole.* FROM %[2]s sound CROSS JOIN %[2]s whole
		WHERE sound.id >= '' AND sound.id NOT IN (%s) AND whole.id = sound.id) `, t.Kind, stored, strings.Join(damaged, ", "))
	return t.rows(ctx, r, out, view+query, args...)
}
