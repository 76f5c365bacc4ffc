package traffic

import (
	"context"

	"eucad/store/sql/sqldb"
)

// An Rx reads one snapshot of a database.
type Rx struct{ c sqldb.Conn }

// Read calls fn with a snapshot that has all writes that have returned. There are few connections, so fn must not
// wait, or call Read or ReadChunk.
func (db *DB) Read(ctx context.Context, fn func(Rx) error) error { return db.fault(db.read(ctx, fn)) }

func (db *DB) read(ctx context.Context, fn func(Rx) error) (err error) {
	if err := db.ready(); err != nil {
		return err
	}
	select {
	case db.reading <- struct{}{}:
		defer func() { <-db.reading }()
	case <-ctx.Done():
		return ctx.Err()
	case <-db.life.Done():
		return errClosed
	}
	var c sqldb.Conn
	select {
	case c = <-db.idle:
	default:
		if c, err = db.connectReader(); err != nil {
			return &openError{err}
		}
	}
	defer func() {
		_ = c.Rollback() // fails only if the transaction is over
		db.idle <- c
	}()
	if err := c.Begin(); err != nil {
		return err
	}
	return fn(Rx{c})
}

// Query runs a statement that yields rows, which the caller must close.
func (rx Rx) Query(query string, args ...any) (sqldb.Rows, error) { return rx.c.Query(query, args...) }

// Row runs a statement that yields at most one row.
func (rx Rx) Row(query string, args ...any) sqldb.Row { return rx.c.Row(query, args...) }

// Each calls fn for each row of a query, until it fails.
func (rx Rx) Each(fn func(sqldb.Row) error, query string, args ...any) error {
	rows, err := rx.Query(query, args...)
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

// Column returns the values of a query that has one column.
func Column[T any](rx Rx, query string, args ...any) (all []T, err error) {
	err = rx.Each(func(r sqldb.Row) error {
		all = append(all, *new(T))
		return r.Scan(&all[len(all)-1])
	}, query, args...)
	return all, err
}
