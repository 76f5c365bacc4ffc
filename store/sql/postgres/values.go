package postgres

import (
	"database/sql"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
)

// Values travel as text, except those of bytea, whose binary form is the bytes themselves.
const (
	boolOID  = 16
	byteaOID = 17

	textFormat   int16 = 0
	binaryFormat int16 = 1
)

func formatOf(oid uint32) int16 {
	if oid == byteaOID {
		return binaryFormat
	}
	return textFormat
}

// encode returns an argument in a format, or nil for NULL. The result shares no memory with it.
func encode(arg any, format int16) ([]byte, error) {
	var s string
	switch v := reflect.ValueOf(arg); {
	case arg == nil:
		return nil, nil
	case v.Kind() == reflect.String:
		s = v.String()
	case v.CanInt():
		return strconv.AppendInt(nil, v.Int(), 10), nil
	case v.CanUint():
		return strconv.AppendInt(nil, int64(v.Uint()), 10), nil
	case v.Kind() == reflect.Bool && v.Bool():
		s = "1"
	case v.Kind() == reflect.Bool:
		s = "0"
	default:
		b, ok := arg.([]byte)
		if !ok {
			return nil, fmt.Errorf("unsupported type %T", arg)
		}
		if b == nil || format == binaryFormat {
			return slices.Clone(b), nil
		}
		s = string(b)
	}
	if format == binaryFormat {
		return append([]byte{}, s...), nil
	}
	return EncodeText(s), nil
}

// rows is a whole result in memory, so that other statements can run while it is read.
type rows struct {
	oids    []uint32
	rest    [][][]byte
	current [][]byte
}

func (r *rows) Next() bool {
	if len(r.rest) == 0 {
		r.current = nil
		return false
	}
	r.current, r.rest = r.rest[0], r.rest[1:]
	return true
}

func (r *rows) Err() error { return nil }

func (r *rows) Close() { r.rest, r.current = nil, nil }

func (r *rows) Scan(dest ...any) error {
	if r.current == nil {
		return errors.New("there is no row")
	}
	if len(r.current) != len(dest) {
		return fmt.Errorf("the row has %d columns, not %d", len(r.current), len(dest))
	}
	for i, value := range r.current {
		if err := scan(r.oids[i], value, dest[i]); err != nil {
			return fmt.Errorf("column %d: %w", i+1, err)
		}
	}
	return nil
}

func scan(oid uint32, value []byte, dest any) (err error) {
	if oid != byteaOID {
		value = decodeText(value)
	}
	switch d := dest.(type) {
	case *sql.RawBytes:
		*d = value
		return nil
	case *[]byte:
		*d = append([]byte(nil), value...)
		return nil
	case *sql.NullInt64:
		if *d = (sql.NullInt64{Valid: value != nil}); d.Valid {
			d.Int64, err = integer(oid, value)
		}
		return err
	}
	if value == nil {
		return fmt.Errorf("cannot scan NULL into %T", dest)
	}
	if d, ok := dest.(*string); ok {
		*d = string(value)
		return nil
	}
	n, err := integer(oid, value)
	if err != nil {
		return fmt.Errorf("cannot scan a non-integer into %T", dest)
	}
	switch d := dest.(type) {
	case *int:
		*d = int(n)
	case *int64:
		*d = n
	case *uint64:
		*d = uint64(n)
	case *bool:
		*d = n != 0
	default:
		v := reflect.ValueOf(dest)
		if v.Kind() != reflect.Pointer || !v.Elem().CanUint() || n < 0 || v.Elem().OverflowUint(uint64(n)) {
			return fmt.Errorf("cannot scan %d into %T", n, dest)
		}
		v.Elem().SetUint(uint64(n))
	}
	return nil
}

func integer(oid uint32, value []byte) (int64, error) {
	switch {
	case oid != boolOID:
		return strconv.ParseInt(string(value), 10, 64)
	case string(value) == "t":
		return 1, nil
	}
	return 0, nil
}

// firstRow is the result of Conn.Row.
type firstRow struct {
	rows *rows
	err  error
}

func (r firstRow) Scan(dest ...any) error {
	if r.err != nil {
		return r.err
	}
	if !r.rows.Next() {
		return sql.ErrNoRows
	}
	return r.rows.Scan(dest...)
}
