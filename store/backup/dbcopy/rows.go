package dbcopy

import (
	"context"
	"crypto/sha256"
	"database/sql"
	"encoding/binary"
	"fmt"
	"strings"

	"eucad/store/sql/postgres"
	"eucad/store/sql/sqldb"
)

// copy copies all rows of the table, and returns the checksum of what it read.
func (t table) copy(ctx context.Context, from, to sqldb.Conn) (sum checksum, err error) {
	add, flush, err := t.inserter(to)
	if err != nil {
		return sum, err
	}
	err = t.each(ctx, from, func(row []any) error {
		sum.add(row)
		return add(row)
	})
	if err != nil {
		return sum, err
	}
	return sum, flush()
}

// verify reads the table and compares it with a checksum.
func (t table) verify(ctx context.Context, c sqldb.Conn, want checksum) error {
	var got checksum
	err := t.each(ctx, c, func(row []any) error {
		got.add(row)
		return nil
	})
	switch {
	case err != nil:
		return err
	case got.rows != want.rows:
		return fmt.Errorf("the copy has %d rows instead of %d", got.rows, want.rows)
	case got.sum != want.sum:
		return fmt.Errorf("the checksum of the copy's %d rows differs from the original's", got.rows)
	}
	return nil
}

// inserter returns the fastest way to add rows to the table.
func (t table) inserter(c sqldb.Conn) (add func(row []any) error, flush func() error, err error) {
	if pg, ok := c.(*postgres.Conn); ok {
		w, err := pg.Copier(quote(t.name), t.columnList())
		return w.Add, w.Flush, err
	}
	insert := fmt.Sprintf(`INSERT INTO %s (%s) VALUES (?%s)`, quote(t.name), t.columnList(),
		strings.Repeat(", ?", len(t.columns)-1))
	return func(row []any) error { return c.Exec(insert, row...) }, func() error { return nil }, nil
}

// each calls fn with the values of each row: nil, int64, string or []byte. They are valid until fn returns.
func (t table) each(ctx context.Context, c sqldb.Conn, fn func(row []any) error) error {
	scanned, row := make([]any, len(t.columns)), make([]any, len(t.columns))
	for n, col := range t.columns {
		if scanned[n] = new(sql.RawBytes); col.kind == integer {
			scanned[n] = new(sql.NullInt64)
		}
	}
	return sqldb.Each(c, fmt.Sprintf(`SELECT %s FROM %s`, t.columnList(), quote(t.name)), func(r sqldb.Row) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := r.Scan(scanned...); err != nil {
			return err
		}
		for n, col := range t.columns {
			row[n] = col.value(scanned[n])
		}
		return fn(row)
	})
}

func (c column) value(scanned any) any {
	if n, ok := scanned.(*sql.NullInt64); ok {
		if !n.Valid {
			return nil
		}
		return n.Int64
	}
	switch b := *scanned.(*sql.RawBytes); {
	case b == nil:
		return nil
	case c.kind == text:
		return string(b)
	default:
		return []byte(b)
	}
}

// A checksum adds up the SHA-256 of rows, so that it does not depend on their order and neither engine has to sort.
type checksum struct {
	rows    int64
	sum     [4]uint64
	encoded []byte // the last row
}

func (c *checksum) add(row []any) {
	b := c.encoded[:0]
	for _, value := range row {
		switch v := value.(type) {
		case nil:
			b = append(b, 'n')
		case int64:
			b = binary.AppendVarint(append(b, 'i'), v)
		case string:
			b = append(binary.AppendVarint(append(b, 't'), int64(len(v))), v...)
		case []byte:
			b = append(binary.AppendVarint(append(b, 'b'), int64(len(v))), v...)
		}
	}
	hash := sha256.Sum256(b)
	for n := range c.sum {
		c.sum[n] += binary.LittleEndian.Uint64(hash[8*n:])
	}
	c.rows, c.encoded = c.rows+1, b
}
