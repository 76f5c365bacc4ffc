package capture

import (
	"bytes"
	"encoding/binary"

	"eucad/store/sql/sqldb"
	"eucad/store/sql/sqlite"
)

// A hook collects the keys that a SQLite connection writes. Each is stored as a string: its table's number from 1, and
// its values. An empty one stands for a key that could not be read.
type hook struct {
	numbers map[string]int
	tables  []*table
	last    Position

	keys    []byte
	scratch [2][]byte
}

// keptBytes bounds the buffer that outlives a large transaction.
const keptBytes = 64 << 10

func watch(c *sqlite.Conn, tables []*table, first Position) *hook {
	h := &hook{numbers: map[string]int{}, tables: tables, last: first}
	for n, t := range tables {
		h.numbers[t.name] = n + 1
	}
	c.Watch(h.see)
	return h
}

func (h *hook) see(ch *sqlite.Change) {
	number := h.numbers[ch.Table]
	if number == 0 {
		return
	}
	var previous []byte
	for side := sqlite.Old; side <= sqlite.New; side++ {
		if !ch.Has(side) {
			continue
		}
		key := h.encode(ch, side, number)
		if len(key) == 0 || !bytes.Equal(key, previous) {
			h.keys = appendString(h.keys, key)
		}
		h.scratch[side], previous = key, key
	}
}

func (h *hook) encode(ch *sqlite.Change, side sqlite.Side, number int) []byte {
	key := binary.AppendUvarint(h.scratch[side][:0], uint64(number))
	for _, col := range h.tables[number-1].key() {
		switch n, b, err := ch.Value(side, col.number); {
		case err != nil:
			return nil
		case col.isInteger():
			key = appendInteger(key, n)
		default:
			key = appendBytes(key, b)
		}
	}
	return key
}

// flush stores the keys in the open transaction, and reports whether there were any.
func (h *hook) flush(c sqldb.Conn) (bool, error) {
	keys := h.keys
	if len(keys) == 0 {
		return false, nil
	}
	if h.keys = keys[:0]; cap(keys) > keptBytes {
		h.keys = nil
	}
	h.last++
	err := c.Exec(`INSERT INTO capture_outbox (seq, keys) VALUES (?, ?)`, h.last, keys)
	return err == nil, err
}
