package object

import (
	"context"

	"eucad/store/sql/sqldb"
)

// UseOf returns what one account has.
func (s *Store) UseOf(ctx context.Context, owner string) (u Use, err error) {
	err = s.view(ctx, func(c sqldb.Conn) error {
		return c.Row(`SELECT CAST(coalesce(sum(buckets), 0) AS BIGINT), CAST(coalesce(sum(bytes), 0) AS BIGINT)
			FROM owner WHERE id = ?`, owner).Scan(&u.Buckets, &u.Bytes)
	})
	return u, err
}
