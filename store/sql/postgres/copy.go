package postgres

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"fmt"

	"eucad/store/sql/sqldb"
)

// copyBatch is the number of bytes after which a Copier sends its rows.
const copyBatch = 1 << 20

// Stream calls fn for each row of a query as it arrives, so that a table of any size takes little memory.
// fn must not use the connection.
func (c *Conn) Stream(query string, fn func(sqldb.Row) error, args ...any) error {
	var failed error // of fn, which is not the database's fault
	err := c.fenced(func(s *session) error {
		st, err := s.describe(query)
		if err != nil {
			return err
		}
		values, err := st.encode(args)
		if err != nil {
			return err
		}
		result := s.pg.ExecParams(context.Background(), st.sql, values, st.paramOIDs, st.paramFormats, st.resultFormats)
		for row := (&rows{oids: st.resultOIDs}); failed == nil && result.NextRow(); {
			row.current = result.Values()
			failed = fn(row)
		}
		_, err = result.Close()
		return err
	})
	return cmp.Or(failed, err)
}

// describe prepares a query after running what is queued.
func (s *session) describe(query string) (*statement, error) {
	if _, err := s.flush(); err != nil {
		return nil, err
	}
	return s.prepare(query)
}

// A Copier inserts many rows into one table with COPY.
type Copier struct {
	conn *Conn
	sql  string
	oids []uint32
	data []byte // rows in COPY's text format
}

// Copier returns a Copier for a table and a list of its columns, both quoted as in SQL.
func (c *Conn) Copier(table, columns string) (*Copier, error) {
	w := &Copier{conn: c, sql: fmt.Sprintf(`COPY %s (%s) FROM STDIN`, table, columns)}
	return w, c.fenced(func(s *session) error {
		st, err := s.describe(fmt.Sprintf(`SELECT %s FROM %s`, columns, table))
		if err == nil {
			w.oids = st.resultOIDs
		}
		return err
	})
}

// Add adds a row, which has a value for each column. The last rows are inserted by Flush.
func (w *Copier) Add(values []any) error {
	for i, v := range values {
		b, err := encode(v, formatOf(w.oids[i]))
		switch {
		case err != nil:
			return fmt.Errorf("column %d: %w", i+1, err)
		case b == nil:
			w.data = append(w.data, `\N`...)
		case w.oids[i] == byteaOID:
			w.data = hex.AppendEncode(append(w.data, `\\x`...), b)
		default:
			w.data = appendEscaped(w.data, b)
		}
		w.data = append(w.data, '\t')
	}
	w.data[len(w.data)-1] = '\n'
	if len(w.data) < copyBatch {
		return nil
	}
	return w.Flush()
}

func appendEscaped(out, text []byte) []byte {
	for _, b := range text {
		switch b {
		case '\\':
			out = append(out, `\\`...)
		case '\t':
			out = append(out, `\t`...)
		case '\n':
			out = append(out, `\n`...)
		case '\r':
			out = append(out, `\r`...)
		default:
			out = append(out, b)
		}
	}
	return out
}

// Flush inserts the rows that are not yet in the table.
func (w *Copier) Flush() error {
	if len(w.data) == 0 {
		return nil
	}
	defer func() { w.data = w.data[:0] }()
	return w.conn.fenced(func(s *session) error {
		if _, err := s.flush(); err != nil {
			return err
		}
		_, err := s.pg.CopyFrom(context.Background(), bytes.NewReader(w.data), w.sql)
		return err
	})
}
