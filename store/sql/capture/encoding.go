package capture

import (
	"database/sql"
	"encoding/binary"
	"errors"
	"io"
)

// Changes are a list of operations, each a letter and its arguments. docs/develop/internals.md describes them.
const (
	opTable  = 'T'
	opClear  = 'C'
	opPut    = 'P'
	opDelete = 'D'
	opEnd    = 'E'
)

// A value begins with its type.
const (
	typeNull = iota
	typeInteger
	typeBytes
)

var errMalformed = errors.New("the changes are malformed")

func appendString[S string | []byte](b []byte, s S) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

func appendInteger(b []byte, n int64) []byte { return binary.AppendVarint(append(b, typeInteger), n) }
func appendBytes(b, value []byte) []byte     { return appendString(append(b, typeBytes), value) }

// destinations returns what the columns are scanned into.
func (all columns) destinations() []any {
	dest := make([]any, len(all))
	for n, c := range all {
		if dest[n] = new(sql.RawBytes); c.isInteger() {
			dest[n] = new(sql.NullInt64)
		}
	}
	return dest
}

// appendValues encodes what was scanned into destinations.
func appendValues(b []byte, scanned []any) []byte {
	for _, value := range scanned {
		if n, ok := value.(*sql.NullInt64); ok && n.Valid {
			b = appendInteger(b, n.Int64)
		} else if raw, ok := value.(*sql.RawBytes); ok && *raw != nil {
			b = appendBytes(b, *raw)
		} else {
			b = append(b, typeNull)
		}
	}
	return b
}

// An Input is a stream of changes.
type Input interface {
	io.Reader
	io.ByteReader
}

// A decoder returns zero values after its first error.
type decoder struct {
	in  Input
	err error
}

func (d *decoder) fail(err error) {
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	if d.err == nil {
		d.err = err
	}
}

func (d *decoder) byte() byte {
	b, err := d.in.ReadByte()
	d.fail(err)
	return b
}

func (d *decoder) count() uint64 {
	n, err := binary.ReadUvarint(d.in)
	d.fail(err)
	return n
}

// bytes grows its result as the data arrives, so that a wrong length costs no memory.
func (d *decoder) bytes() []byte {
	const step = 1 << 20
	b := []byte{}
	for left := d.count(); left > 0 && d.err == nil; left -= min(left, step) {
		have := len(b)
		b = append(b, make([]byte, min(left, step))...)
		_, err := io.ReadFull(d.in, b[have:])
		d.fail(err)
	}
	return b
}

// values returns the arguments of a SQLite statement.
func (d *decoder) values(of columns) []any {
	values := make([]any, len(of))
	for n, c := range of {
		switch kind := d.byte(); {
		case kind == typeInteger:
			number, err := binary.ReadVarint(d.in)
			values[n] = number
			d.fail(err)
		case kind == typeBytes && c.kind == "blob":
			values[n] = d.bytes()
		case kind == typeBytes:
			values[n] = string(d.bytes())
		case kind != typeNull:
			d.fail(errMalformed)
		}
	}
	return values
}
