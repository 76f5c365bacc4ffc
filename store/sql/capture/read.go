package capture

import (
	"bytes"
	"cmp"
	"database/sql"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	sqlite3 "modernc.org/sqlite/lib"

	"eucad/store/sql/sqldb"
	"eucad/store/sql/sqlite"
)

// A Range is the first and the last position of some commits of one run.
type Range [2]Position

// Pending returns the commits after a position, oldest first, and the number of their rows in the outbox.
func Pending(c sqldb.Conn, after Position) (all []Range, rows int, _ error) {
	query := fmt.Sprintf(`SELECT MIN(seq), MAX(seq), COUNT(*) FROM capture_outbox WHERE seq > ? GROUP BY seq / %d
		ORDER BY 1`, runGap)
	err := sqldb.Each(c, query, func(row sqldb.Row) error {
		var r Range
		var n int
		err := row.Scan(&r[0], &r[1], &n)
		all, rows = append(all, r), rows+n
		return err
	}, after)
	return all, rows, err
}

// ErrGap says that the outbox lacks a change, so no log can continue.
var ErrGap = errors.New("the key of a changed row could not be read")

// Read writes the rows that have changed after a position, as the open snapshot of c has them. It leaves out those on
// damaged pages, and counts them: a damaged database is the one that needs its log.
func (r *Recorder) Read(c sqldb.Conn, after Position, to io.Writer) (damaged int, err error) {
	out := &encoder{to: to}
	if c.Dialect() == sqldb.SQLite {
		damaged, err = r.readSQLite(c, after, out)
	} else {
		err = r.readPostgres(c, after, out)
	}
	return damaged, cmp.Or(err, out.write(opEnd, nil))
}

type encoder struct {
	to  io.Writer
	buf []byte
}

func (e *encoder) write(op byte, scanned []any) error {
	e.buf = appendValues(append(e.buf[:0], op), scanned)
	_, err := e.to.Write(e.buf)
	return err
}

func (e *encoder) begin(t *table) error {
	b := appendString([]byte{opTable}, t.name)
	b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(t.keys)), uint64(len(t.columns)))
	for _, c := range t.columns {
		b = appendString(b, c.name)
	}
	_, err := e.to.Write(b)
	return err
}

func (t *table) selectAll() string {
	return "SELECT " + t.columns.format(", ", "%[1]s") + " FROM " + quote(t.name)
}

func (e *encoder) whole(c sqldb.Conn, t *table) error {
	if err := cmp.Or(e.begin(t), e.write(opClear, nil)); err != nil {
		return err
	}
	dest := t.columns.destinations()
	return sqldb.Each(c, t.selectAll(), func(row sqldb.Row) error {
		if err := row.Scan(dest...); err != nil {
			return err
		}
		return e.write(opPut, dest)
	})
}

func (r *Recorder) readSQLite(c sqldb.Conn, after Position, out *encoder) (damaged int, err error) {
	keys, err := r.changedKeys(c, after)
	if err != nil || len(keys) == 0 {
		return 0, err
	}
	for n, t := range r.tables {
		if t.name == sequences {
			err = out.whole(c, t)
		} else if changed := keys[n+1]; changed != nil {
			err = out.rows(c, t, slices.Sorted(maps.Keys(changed)), &damaged)
		}
		if err != nil {
			return damaged, fmt.Errorf("table %s: %w", t.name, err)
		}
	}
	return damaged, nil
}

// changedKeys returns the sets of encoded keys in SQLite's outbox, by table number.
func (r *Recorder) changedKeys(c sqldb.Conn, after Position) (map[int]map[string]bool, error) {
	all := map[int]map[string]bool{}
	var keys sql.RawBytes
	return all, sqldb.Each(c, `SELECT keys FROM capture_outbox WHERE seq > ?`, func(row sqldb.Row) error {
		if err := row.Scan(&keys); err != nil {
			return err
		}
		for len(keys) > 0 {
			size, n := binary.Uvarint(keys)
			if n <= 0 || size > uint64(len(keys)-n) {
				return ErrGap
			}
			key := keys[n:][:size]
			keys = keys[n+len(key):]
			number, n := binary.Uvarint(key)
			if n <= 0 || number == 0 || number > uint64(len(r.tables)) {
				return ErrGap
			}
			if set := all[int(number)]; set == nil {
				all[int(number)] = map[string]bool{string(key[n:]): true}
			} else if !set[string(key[n:])] {
				set[string(key[n:])] = true
			}
		}
		return nil
	}, after)
}

// rows writes the rows of a SQLite table that have these encoded keys.
func (e *encoder) rows(c sqldb.Conn, t *table, keys []string, damaged *int) error {
	if err := e.begin(t); err != nil {
		return err
	}
	query, dest := t.selectAll()+" WHERE "+t.key().format(" AND ", "%[1]s = ?"), t.columns.destinations()
	for _, key := range keys {
		d, found := decoder{in: bytes.NewReader([]byte(key))}, false
		args := d.values(t.key())
		if d.err != nil {
			return ErrGap
		}
		err := sqldb.Each(c, query, func(row sqldb.Row) error {
			if err := row.Scan(dest...); err != nil {
				return err
			}
			found = true
			return e.write(opPut, dest)
		}, args...)
		if refusal, ok := errors.AsType[*sqlite.Error](err); ok && refusal.Code&0xff == sqlite3.SQLITE_CORRUPT {
			*damaged++
			continue
		}
		if err == nil && !found {
			_, err = e.to.Write(append([]byte{opDelete}, key...))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *Recorder) readPostgres(c sqldb.Conn, after Position, out *encoder) error {
	changed := map[string]bool{}
	err := sqldb.Each(c, `SELECT DISTINCT tbl FROM capture_outbox WHERE seq > ?`, func(row sqldb.Row) error {
		var name string
		err := row.Scan(&name)
		changed[name] = true
		return err
	}, after)
	for _, t := range r.tables {
		switch {
		case err != nil || !changed[t.name]:
		case t.keys == 0:
			err = out.whole(c, t)
		default:
			err = out.joined(c, t, after)
		}
	}
	return err
}

// joined writes the changed rows of a PostgreSQL table. LATERAL with LIMIT keeps the planner from scanning it.
func (e *encoder) joined(c sqldb.Conn, t *table, after Position) error {
	if err := e.begin(t); err != nil {
		return err
	}
	query := fmt.Sprintf(`SELECT t.capture_found, k.*%s
		FROM (SELECT DISTINCT %s FROM capture_outbox WHERE seq > ? AND tbl = ?) AS k
		LEFT JOIN LATERAL (SELECT 1 AS capture_found, * FROM %s AS r WHERE %s LIMIT 1) AS t ON TRUE`,
		t.columns[t.keys:].format("", ", t.%[1]s"), t.key().format(", ", "CAST(key[%[3]d] AS %[2]s) AS %[1]s"),
		quote(t.name), t.key().format(" AND ", "r.%[1]s = k.%[1]s"))
	var found sql.NullInt64
	dest := append([]any{&found}, t.columns.destinations()...)
	return sqldb.Each(c, query, func(row sqldb.Row) error {
		if err := row.Scan(dest...); err != nil {
			return err
		}
		if !found.Valid {
			return e.write(opDelete, dest[1:][:t.keys])
		}
		return e.write(opPut, dest[1:])
	}, after, t.name)
}
