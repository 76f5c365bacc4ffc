// Package rowjson decodes the JSON of stored rows, several times as fast as encoding/json and with the same result.
//
// Rows are written by json.Marshal, so they have no white space, and their fields are in the order of the struct.
// The fast path accepts only that form. Everything else, including every error, is left to encoding/json.
package rowjson

import (
	"bytes"
	"encoding"
	"encoding/base64"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"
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

// A decoder decodes the value at the start of data into v, which is zero, and returns what follows it.
// If ok is false, the input is not for the fast path, and v may be partly set.
type decoder func(data []byte, v reflect.Value) (rest []byte, ok bool)

var decoders sync.Map // reflect.Type → decoder

func fastPath(data []byte, v reflect.Value) bool {
	d, ok := decoders.Load(v.Type())
	if !ok {
		d, _ = decoders.LoadOrStore(v.Type(), compile(v.Type(), nil))
	}
	rest, ok := d.(decoder)(data, v)
	return ok && (len(rest) == 0 || string(rest) == "\n")
}

// compile returns the decoder of a type that is nested in the types outer.
func compile(t reflect.Type, outer []reflect.Type) decoder {
	if slices.Contains(outer, t) || t == reflect.TypeFor[json.Number]() {
		return unsupported
	}
	outer = append(slices.Clip(outer), t)
	if p := reflect.PointerTo(t); p.Implements(reflect.TypeFor[json.Unmarshaler]()) {
		return named(t, decodeUnmarshaler)
	} else if p.Implements(reflect.TypeFor[encoding.TextUnmarshaler]()) {
		return named(t, decodeText)
	}
	switch t.Kind() {
	case reflect.Bool:
		return decodeBool
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		return decodeInt
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return decodeUint
	case reflect.String:
		return decodeString
	case reflect.Pointer:
		return nullable(pointerTo(compile(t.Elem(), outer)))
	case reflect.Slice:
		if t.Elem().Kind() == reflect.Uint8 {
			return nullable(decodeBytes)
		}
		return nullable(sliceOf(compile(t.Elem(), outer)))
	case reflect.Map:
		return nullable(unsupported)
	case reflect.Struct:
		if fields, ok := appendFields(nil, t, nil, outer); ok {
			return structOf(fields)
		}
	}
	return unsupported
}

func unsupported([]byte, reflect.Value) ([]byte, bool) { return nil, false }

// named returns d if t has a name. encoding/json does not always call the promoted methods of an unnamed struct.
func named(t reflect.Type, d decoder) decoder {
	if t.Name() == "" {
		return unsupported
	}
	return d
}

func nullable(d decoder) decoder {
	return func(data []byte, v reflect.Value) ([]byte, bool) {
		if rest, ok := cut(data, "null"); ok {
			return rest, true
		}
		return d(data, v)
	}
}

func pointerTo(elem decoder) decoder {
	return func(data []byte, v reflect.Value) ([]byte, bool) {
		v.Set(reflect.New(v.Type().Elem()))
		return elem(data, v.Elem())
	}
}

func sliceOf(elem decoder) decoder {
	return func(data []byte, v reflect.Value) ([]byte, bool) {
		if rest, ok := cut(data, "[]"); ok {
			v.Set(reflect.MakeSlice(v.Type(), 0, 0))
			return rest, true
		}
		data, more := cut(data, "[")
		for n := 0; more; n++ {
			v.Grow(1)
			v.SetLen(n + 1)
			var ok bool
			if data, ok = elem(data, v.Index(n)); !ok {
				break
			}
			if data, more = cut(data, ","); !more {
				return cut(data, "]")
			}
		}
		return nil, false
	}
}

type field struct {
	key    string // `"Name":`
	index  []int
	decode decoder
}

// appendFields appends the fields of a struct, with those of embedded structs in their place. It reports false if
// the struct needs any of the finer rules of encoding/json, such as those for fields with the same name.
func appendFields(fields []field, t reflect.Type, parent []int, outer []reflect.Type) (_ []field, ok bool) {
	for n := range t.NumField() {
		f := t.Field(n)
		tag := f.Tag.Get("json")
		name, options, _ := strings.Cut(tag, ",")
		index := append(slices.Clip(parent), n)
		switch {
		case tag == "-", !f.IsExported() && !f.Anonymous:
		case !f.IsExported(), strings.Contains(options, "string"), strings.Trim(name, nameCharacters) != "":
			return nil, false
		case f.Anonymous && name == "":
			if f.Type.Kind() != reflect.Struct {
				return nil, false
			}
			if fields, ok = appendFields(fields, f.Type, index, outer); !ok {
				return nil, false
			}
		default:
			if name == "" {
				name = f.Name
			}
			key := `"` + name + `":`
			if slices.ContainsFunc(fields, func(other field) bool { return other.key == key }) {
				return nil, false
			}
			fields = append(fields, field{key, index, compile(f.Type, outer)})
		}
	}
	return fields, true
}

const nameCharacters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_"

// structOf decodes an object whose keys are some of the fields, in their order.
func structOf(fields []field) decoder {
	return func(data []byte, v reflect.Value) ([]byte, bool) {
		if rest, ok := cut(data, "{}"); ok {
			return rest, true
		}
		data, ok := cut(data, "{")
		for n := 0; ok && n < len(fields); n++ {
			f := &fields[n]
			value, present := cut(data, f.key)
			if !present {
				continue
			}
			if data, ok = f.decode(value, v.FieldByIndex(f.index)); !ok {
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

func decodeBool(data []byte, v reflect.Value) ([]byte, bool) {
	if rest, ok := cut(data, "true"); ok {
		v.SetBool(true)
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

func decodeInt(data []byte, v reflect.Value) ([]byte, bool) {
	data, negative := cut(data, "-")
	n, rest, ok := digits(data)
	if negative {
		n = -n
	}
	v.SetInt(n)
	return rest, ok && !v.OverflowInt(n)
}

func decodeUint(data []byte, v reflect.Value) ([]byte, bool) {
	n, rest, ok := digits(data)
	v.SetUint(uint64(n))
	return rest, ok && !v.OverflowUint(uint64(n))
}

// plainString returns the length, with its quotes, of a string of printable ASCII that has no escapes.
func plainString(data []byte) (length int, ok bool) {
	if len(data) == 0 || data[0] != '"' {
		return 0, false
	}
	for n, c := range data[1:] {
		if c == '"' {
			return n + 2, true
		}
		if c < ' ' || c == '\\' || c >= utf8.RuneSelf {
			break
		}
	}
	return 0, false
}

func decodeString(data []byte, v reflect.Value) ([]byte, bool) {
	n, ok := plainString(data)
	if !ok {
		return delegateString(data, v)
	}
	v.SetString(string(data[1 : n-1]))
	return data[n:], true
}

func decodeBytes(data []byte, v reflect.Value) ([]byte, bool) {
	n, ok := plainString(data)
	if !ok {
		return nil, false
	}
	b := make([]byte, base64.StdEncoding.DecodedLen(n-2))
	size, err := base64.StdEncoding.Decode(b, data[1:n-1])
	v.SetBytes(b[:size])
	return data[n:], err == nil
}

// delegateString finds the end of a string, and has encoding/json decode it.
func delegateString(data []byte, v reflect.Value) ([]byte, bool) {
	if !bytes.HasPrefix(data, []byte{'"'}) {
		return nil, false
	}
	for n := 1; n < len(data); n++ {
		switch data[n] {
		case '\\':
			n++
		case '"':
			return data[n+1:], json.Unmarshal(data[:n+1], v.Addr().Interface()) == nil
		}
	}
	return nil, false
}

func decodeUnmarshaler(data []byte, v reflect.Value) ([]byte, bool) {
	n, ok := plainString(data)
	return data[n:], ok && v.Addr().Interface().(json.Unmarshaler).UnmarshalJSON(data[:n]) == nil
}

func decodeText(data []byte, v reflect.Value) ([]byte, bool) {
	n, ok := plainString(data)
	return data[n:], ok && v.Addr().Interface().(encoding.TextUnmarshaler).UnmarshalText(data[1:n-1]) == nil
}
