package object

import (
	"context"

	"eucad/store/sqlite"
)

// MetaValues returns the distinct strings at a JSON path in the Meta of a bucket's versions and uploads.
// It scans all of them.
func (s *Store) MetaValues(ctx context.Context, b *Bucket, path string) (values []string, err error) {
	err = s.view(ctx, func(c *sqlite.Conn) error {
		rows, err := c.Query(`SELECT DISTINCT CASE WHEN json_valid(meta) THEN meta ->> ?2 END AS value
			FROM (SELECT meta FROM version WHERE bucket = ?1 UNION ALL SELECT meta FROM upload WHERE bucket = ?1)
			WHERE value IS NOT NULL`, b.id, path)
		if err != nil {
			return err
		}
		defer rows.Close()
		for rows.Next() {
			var value string
			if err := rows.Scan(&value); err != nil {
				return err
			}
			values = append(values, value)
		}
		return rows.Err()
	})
	return values, err
}
