package rowjson

import (
	"bytes"
	"encoding"
	"encoding/base64"
	"encoding/json"
	"reflect"
	"slices"
	"strconv"
	"sync"
	"time"
	"unicode/utf8"
	"unsafe"
)

// Unmarshal sets the value that v points to to zero, and then does what json.Unmarshal does.
func Unmarshal(data []byte, v any) error {
	to := reflect.ValueOf(v).Elem()
	to.SetZero()
	if fastPath(data, to) {
		return nil
	}
	to.SetZero()
	return json.Unmarshal(data, v)
}

// A decoder decodes the value at the start of data into that at p, which is zero, and returns what follows it.
// If ok is false, the input is not for the fast path, and the value may be partly set.
type decoder func(data []byte, p unsafe.Pointer) (rest []byte, ok bool)

var decoders sync.Map // reflect.Type → decoder

func fastPath(data []byte, v reflect.Value) bool {
	d, ok := decoders.Load(v.Type())
	if !ok {
		d, _ = decoders.LoadOrStore(v.Type(), compile(v.Type(), nil))
	}
	rest, ok := d.(decoder)(data, unsafe.Pointer(v.UnsafeAddr()))
	return ok && (len(rest) == 0 || string(rest) == "\n")
}

// compile returns the decoder of a type that is nested in the types outer.
func compile(t reflect.Type, outer []reflect.Type) decoder {
	switch {
	case slices.Contains(outer, t), t == reflect.TypeFor[json.Number]():
		return unsupported
	case t == reflect.TypeFor[time.Time]():
		return decodeTime
	case implements[json.Unmarshaler](t):
		return byMethod(t, func(v any, quoted []byte) error { return v.(json.Unmarshaler).UnmarshalJSON(quoted) })
	case implements[encoding.TextUnmarshaler](t):
		return byMethod(t, func(v any, quoted []byte) error {
			return v.(encoding.TextUnmarshaler).UnmarshalText(quoted[1 : len(quoted)-1])
		})
	}
	outer = append(slices.Clip(outer), t)
	switch t.Kind() {
	case reflect.Pointer:
		return nullable(pointerTo(t.Elem(), compile(t.Elem(), outer)))
	case reflect.Slice:
		if t.Elem().Kind() == reflect.Uint8 {
			return nullable(decodeBytes)
		}
		return nullable(sliceOf(t, compile(t.Elem(), outer)))
	case reflect.Map:
		if t.Key() != reflect.TypeFor[string]() {
			return nullable(unsupported)
		}
		return nullable(mapOf(t, compile(t.Elem(), outer)))
	case reflect.Struct:
		if fields, ok := appendFields(nil, t, 0); ok {
			return structOf(fields, outer)
		}
	}
	if d := scalarDecoders[t.Kind()]; d != nil {
		return d
	}
	return unsupported
}

var scalarDecoders = map[reflect.Kind]decoder{
	reflect.Bool: decodeBool, reflect.String: decodeString, reflect.Float64: decodeFloat,
	reflect.Int: decodeInt[int], reflect.Int8: decodeInt[int8], reflect.Int16: decodeInt[int16],
	reflect.Int32: decodeInt[int32], reflect.Int64: decodeInt[int64],
	reflect.Uint: decodeUint[uint], reflect.Uint8: decodeUint[uint8], reflect.Uint16: decodeUint[uint16],
	reflect.Uint32: decodeUint[uint32], reflect.Uint64: decodeUint[uint64],
}

func unsupported([]byte, unsafe.Pointer) ([]byte, bool) { return nil, false }

// byMethod decodes a string with a method of t, if t has a name. encoding/json does not always call the promoted
// methods of an unnamed struct.
func byMethod(t reflect.Type, call func(v any, quoted []byte) error) decoder {
	if t.Name() == "" {
		return unsupported
	}
	return func(data []byte, p unsafe.Pointer) ([]byte, bool) {
		n, ok := plainString(data)
		return data[n:], ok && call(reflect.NewAt(t, p).Interface(), data[:n]) == nil
	}
}

func nullable(d decoder) decoder {
	return func(data []byte, p unsafe.Pointer) ([]byte, bool) {
		if rest, ok := cut(data, "null"); ok {
			return rest, true
		}
		return d(data, p)
	}
}

func pointerTo(t reflect.Type, elem decoder) decoder {
	return func(data []byte, p unsafe.Pointer) ([]byte, bool) {
		to := reflect.New(t).UnsafePointer()
		*(*unsafe.Pointer)(p) = to
		return elem(data, to)
	}
}

func sliceOf(t reflect.Type, elem decoder) decoder {
	return func(data []byte, p unsafe.Pointer) ([]byte, bool) {
		v := reflect.NewAt(t, p).Elem()
		if rest, ok := cut(data, "[]"); ok {
			v.Set(reflect.MakeSlice(t, 0, 0))
			return rest, true
		}
		data, more := cut(data, "[")
		for n := 0; more; n++ {
			v.Grow(1)
			v.SetLen(n + 1)
			var ok bool
			if data, ok = elem(data, unsafe.Pointer(v.Index(n).UnsafeAddr())); !ok {
				break
			}
			if data, more = cut(data, ","); !more {
				return cut(data, "]")
			}
		}
		return nil, false
	}
}

func mapOf(t reflect.Type, elem decoder) decoder {
	return func(data []byte, p unsafe.Pointer) ([]byte, bool) {
		m := reflect.MakeMap(t)
		reflect.NewAt(t, p).Elem().Set(m)
		if rest, ok := cut(data, "{}"); ok {
			return rest, true
		}
		key, value := reflect.New(t.Key()).Elem(), reflect.New(t.Elem()).Elem()
		data, more := cut(data, "{")
		for more {
			var ok bool
			if data, ok = decodeString(data, unsafe.Pointer(key.UnsafeAddr())); !ok {
				break
			}
			if data, ok = cut(data, ":"); !ok {
				break
			}
			value.SetZero()
			if data, ok = elem(data, unsafe.Pointer(value.UnsafeAddr())); !ok {
				break
			}
			m.SetMapIndex(key, value)
			if data, more = cut(data, ","); !more {
				return cut(data, "}")
			}
		}
		return nil, false
	}
}

// structOf decodes an object whose keys are some of the fields, in their order.
func structOf(fields []field, outer []reflect.Type) decoder {
	type member struct {
		key    string
		first  byte // of the name, by which most absent members are passed over
		offset uintptr
		decode decoder
	}
	members := make([]member, len(fields))
	for n, f := range fields {
		members[n] = member{f.key, f.key[1], f.offset, compile(f.typ, outer)}
	}
	return func(data []byte, p unsafe.Pointer) ([]byte, bool) {
		if rest, ok := cut(data, "{}"); ok {
			return rest, true
		}
		data, ok := cut(data, "{")
		for n := 0; ok && n < len(members) && len(data) > 1; n++ {
			m := &members[n]
			if data[1] != m.first {
				continue
			}
			value, present := cut(data, m.key)
			if !present {
				continue
			}
			if data, ok = m.decode(value, unsafe.Add(p, m.offset)); !ok {
				break
			}
			if data, ok = cut(data, ","); !ok {
				return cut(data, "}")
			}
		}
		return nil, false
	}
}

func cut(data []byte, prefix string) (rest []byte, ok bool) {
	if len(data) < len(prefix) || string(data[:len(prefix)]) != prefix {
		return data, false
	}
	return data[len(prefix):], true
}

func decodeBool(data []byte, p unsafe.Pointer) ([]byte, bool) {
	if rest, ok := cut(data, "true"); ok {
		*(*bool)(p) = true
		return rest, true
	}
	return cut(data, "false")
}

// digits parses a number without a sign. It takes up to 18 digits, which cannot overflow an int64.
func digits(data []byte) (n int64, rest []byte, ok bool) {
	end := 0
	for ; end < len(data) && '0' <= data[end] && data[end] <= '9'; end++ {
		n = 10*n + int64(data[end]-'0')
	}
	return n, data[end:], end == 1 || 1 < end && end <= 18 && data[0] != '0'
}

func decodeInt[N int | int8 | int16 | int32 | int64](data []byte, p unsafe.Pointer) ([]byte, bool) {
	data, negative := cut(data, "-")
	n, rest, ok := digits(data)
	if negative {
		n = -n
	}
	*(*N)(p) = N(n)
	return rest, ok && int64(N(n)) == n
}

func decodeUint[N uint | uint8 | uint16 | uint32 | uint64](data []byte, p unsafe.Pointer) ([]byte, bool) {
	n, rest, ok := digits(data)
	*(*N)(p) = N(n)
	return rest, ok && int64(N(n)) == n
}

// decodeFloat takes numbers without an exponent.
func decodeFloat(data []byte, p unsafe.Pointer) ([]byte, bool) {
	unsigned, _ := cut(data, "-")
	_, rest, ok := digits(unsigned)
	if fraction, has := cut(rest, "."); has {
		_, rest, _ = digits(fraction) // any number of them, and leading zeros
		ok = ok && len(rest) < len(fraction)
	}
	f, err := strconv.ParseFloat(string(data[:len(data)-len(rest)]), 64)
	*(*float64)(p) = f
	return rest, ok && err == nil
}

// plainString returns the length, with its quotes, of a string of printable ASCII that has no escapes.
func plainString(data []byte) (length int, ok bool) {
	if len(data) == 0 || data[0] != '"' {
		return 0, false
	}
	for n, c := range data[1:] {
		if verbatim[c] {
			continue
		}
		if c == '"' {
			return n + 2, true
		}
		if c < ' ' || c == '\\' || c >= utf8.RuneSelf {
			break
		}
	}
	return 0, false
}

func decodeString(data []byte, p unsafe.Pointer) ([]byte, bool) {
	n, ok := plainString(data)
	if !ok {
		return delegateString(data, p)
	}
	*(*string)(p) = string(data[1 : n-1])
	return data[n:], true
}

func decodeBytes(data []byte, p unsafe.Pointer) ([]byte, bool) {
	n, ok := plainString(data)
	if !ok {
		return nil, false
	}
	b := make([]byte, base64.StdEncoding.DecodedLen(n-2))
	size, err := base64.StdEncoding.Decode(b, data[1:n-1])
	*(*[]byte)(p) = b[:size]
	return data[n:], err == nil
}

// delegateString finds the end of a string, and has encoding/json decode it.
func delegateString(data []byte, p unsafe.Pointer) ([]byte, bool) {
	if !bytes.HasPrefix(data, []byte{'"'}) {
		return nil, false
	}
	for n := 1; n < len(data); n++ {
		switch data[n] {
		case '\\':
			n++
		case '"':
			return data[n+1:], json.Unmarshal(data[:n+1], (*string)(p)) == nil
		}
	}
	return nil, false
}

func decodeTime(data []byte, p unsafe.Pointer) ([]byte, bool) {
	n, ok := plainString(data)
	return data[n:], ok && (*time.Time)(p).UnmarshalJSON(data[:n]) == nil
}
