package object

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"eucad/store/sql/sqldb"
)

const bucketMetas = `(SELECT meta FROM version WHERE bucket = ?1 UNION ALL SELECT meta FROM upload WHERE bucket = ?1)
	AS metas`

// MetaValues returns the distinct strings at a JSON path, such as $.a.b, in the Meta of a bucket's versions
// and uploads. It scans all of them.
func (s *Store) MetaValues(ctx context.Context, b *Bucket, path string) (values []string, err error) {
	err = s.view(ctx, func(c sqldb.Conn) error {
		var value string
		if c.Dialect() == sqldb.SQLite {
			return eachRow(c, []any{&value}, func() { values = append(values, value) },
				`SELECT DISTINCT CASE WHEN json_valid(meta) THEN meta ->> ?2 END AS value FROM `+bucketMetas+`
				WHERE value IS NOT NULL`, b.id, path)
		}
		// PostgreSQL's JSON operators fail on text that is not JSON or contains \u0000.
		keys, found := strings.Split(path, ".")[1:], map[string]bool{}
		err := scanTable(c, []any{&value}, func() {
			if text, ok := stringAt(value, keys); ok {
				found[text] = true
			}
		}, `SELECT meta FROM `+bucketMetas+` WHERE strpos(meta, ?2) > 0`, b.id, `"`+keys[len(keys)-1]+`"`)
		values = slices.Sorted(maps.Keys(found))
		return err
	})
	return values, err
}

// stringAt returns the string that nested keys lead to in a JSON text.
func stringAt(text string, keys []string) (string, bool) {
	var v any
	if json.Unmarshal([]byte(text), &v) != nil {
		return "", false
	}
	for _, key := range keys {
		members, _ := v.(map[string]any)
		v = members[key]
	}
	s, ok := v.(string)
	return s, ok
}
