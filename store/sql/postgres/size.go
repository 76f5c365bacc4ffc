package postgres

import "fmt"

const (
	samplePages = 256 // of each table
	rowOverhead = 64  // bytes of a row's header and index entries
)

// Size returns the bytes of a schema's files. They do not shrink when rows are deleted.
func (c *Conn) Size(schema Schema) (size int64, err error) {
	err = c.Row(`SELECT CAST(COALESCE(SUM(pg_total_relation_size(oid)), 0) AS bigint) FROM pg_class
		WHERE relnamespace = to_regnamespace(?) AND relkind = 'r'`, schema).Scan(&size)
	return size, err
}

// LiveSize estimates the bytes of a schema's rows from a sample. It does not read large values.
func (c *Conn) LiveSize(schema Schema) (size int64, err error) {
	tables, err := c.Query(`SELECT CAST(CAST(attrelid AS regclass) AS text), pg_relation_size(attrelid) / 8192,
			string_agg(format('COALESCE(pg_column_size(%I), 0)', attname), ' + ' ORDER BY attnum)
		FROM pg_attribute JOIN pg_class ON pg_class.oid = attrelid
		WHERE relnamespace = to_regnamespace(?) AND relkind = 'r' AND attnum > 0 AND NOT attisdropped
		GROUP BY attrelid`, schema)
	if err != nil {
		return 0, err
	}
	defer tables.Close()
	for tables.Next() {
		var table, rowSize string
		var pages, sampled int64
		if err := tables.Scan(&table, &pages, &rowSize); err != nil {
			return 0, err
		}
		share := pages/samplePages + 1
		err := c.Row(fmt.Sprintf(`SELECT COALESCE(SUM(%d + %s), 0) FROM %s TABLESAMPLE SYSTEM (100.0 / CAST(? AS bigint))`,
			rowOverhead, rowSize, table), share).Scan(&sampled)
		if err != nil {
			return 0, err
		}
		size += share * sampled
	}
	return size, tables.Err()
}
