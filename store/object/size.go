package object

import (
	"context"

	"eucad/store/sql/sqldb"
)

// FileBytes returns the size of all blobs outside the index: those of objects, snapshots and eucad's own folders. It
// reads every blob's row.
func (s *Store) FileBytes(ctx context.Context) (n int64, err error) {
	err = s.view(ctx, func(c sqldb.Conn) error {
		return c.Row(`SELECT CAST(COALESCE(SUM(size), 0) AS bigint) FROM blob WHERE kind = 1`).Scan(&n)
	})
	return n, err
}
