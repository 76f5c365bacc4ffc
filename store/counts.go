package store

import (
	"context"
	"errors"
	"fmt"

	"eucad/store/sql/sqlite"
)

// StatementCounts returns what each statement has cost since the last call, on all connections. It briefly holds
// every reader.
func (db *DB) StatementCounts(ctx context.Context) (map[string]sqlite.Counts, error) {
	if db.term != nil {
		return nil, fmt.Errorf("count the statements of PostgreSQL: %w", errors.ErrUnsupported)
	}
	sum := map[string]sqlite.Counts{}
	var held []*conn
	for range db.opened.count() {
		held = append(held, db.read.take())
	}
	for _, c := range held {
		c.file.TakeCounts(sum)
		db.read.put(c)
	}
	return sum, db.Write(ctx, func(tx Tx) error {
		tx.c.file.TakeCounts(sum)
		return nil
	})
}
