package sqldb

// A streamer is a Conn whose Query would read the whole result into memory.
type streamer interface {
	Stream(query string, fn func(Row) error, args ...any) error
}

// Each calls fn for each row of a query, which may have any number of them. fn must not use the connection.
func Each(c Conn, query string, fn func(Row) error, args ...any) error {
	if s, ok := c.(streamer); ok {
		return s.Stream(query, fn, args...)
	}
	rows, err := c.Query(query, args...)
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		if err := fn(rows); err != nil {
			return err
		}
	}
	return rows.Err()
}
