package capture

import (
	"fmt"
	"slices"
	"strings"

	"eucad/store/sql/sqlite"
)

// A Replayer repeats changes in a SQLite copy of their database, whichever engine made them.
type Replayer struct {
	c      *sqlite.Conn
	tables map[string]*table
}

// NewReplayer turns off the triggers and foreign keys of c: what they did is among the changes.
func NewReplayer(c *sqlite.Conn) (*Replayer, error) {
	if err := c.IgnoreTriggers(); err != nil {
		return nil, err
	}
	if err := c.Exec(`PRAGMA foreign_keys = OFF`); err != nil {
		return nil, err
	}
	tables, err := readTables(&sqlite.Engine{Conn: c}, nil)
	r := &Replayer{c, map[string]*table{}}
	for _, t := range tables {
		r.tables[t.name] = t
	}
	return r, err
}

// Apply repeats what one call of Recorder.Read has written, and reads no further. After an error, roll back.
func (r *Replayer) Apply(in Input) error { return r.run(in, r.c.Exec) }

// Skip reads the same as Apply, and changes nothing.
func (r *Replayer) Skip(in Input) error { return r.run(in, func(string, ...any) error { return nil }) }

func (r *Replayer) run(in Input, exec func(string, ...any) error) error {
	d := &decoder{in: in}
	var t *table
	var put, remove string
	for d.err == nil {
		var query string
		var args []any
		switch op := d.byte(); {
		case op == opEnd:
			return nil
		case op == opTable:
			t = r.readTable(d)
			// A row that REPLACE removes for a unique value has changed too, so it is among these changes.
			put = fmt.Sprintf("INSERT OR REPLACE INTO %s (%s) VALUES (?%s)", quote(t.name), t.columns.format(", ", "%[1]s"),
				strings.Repeat(", ?", max(len(t.columns)-1, 0)))
			remove = "DELETE FROM " + quote(t.name) + " WHERE " + t.key().format(" AND ", "%[1]s = ?")
			continue
		case t != nil && op == opPut:
			query, args = put, d.values(t.columns)
		case t != nil && op == opDelete:
			query, args = remove, d.values(t.key())
		case t != nil && op == opClear:
			query = "DELETE FROM " + quote(t.name)
		default:
			d.fail(errMalformed)
		}
		if d.err != nil {
			break
		}
		if err := exec(query, args...); err != nil {
			return fmt.Errorf("table %s: %w", t.name, err)
		}
	}
	return d.err
}

// readTable returns a table with the log's order of columns, and the copy's types.
func (r *Replayer) readTable(d *decoder) *table {
	t := &table{name: string(d.bytes())}
	keys, count, own := d.count(), d.count(), r.tables[t.name]
	if own == nil || keys > count || count > uint64(len(own.columns)) {
		d.fail(fmt.Errorf("the copy has no table %.80q with these columns", t.name))
		return t
	}
	for range count {
		name := string(d.bytes())
		n := slices.IndexFunc(own.columns, func(c column) bool { return c.name == name })
		if n < 0 {
			d.fail(fmt.Errorf("the table %s has no column %.80q", t.name, name))
			return t
		}
		t.columns = append(t.columns, own.columns[n])
	}
	t.keys = int(keys)
	return t
}
