package rowjson

import (
	"encoding"
	"encoding/base64"
	"encoding/json"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"strconv"
	"sync"
	"time"
	"unsafe"
)

// Append appends what json.Marshal returns for v, which must be a pointer that is not nil.
func Append(b []byte, v any) ([]byte, error) {
	p := reflect.ValueOf(v)
	e, ok := encoders.Load(p.Type())
	if !ok {
		e, _ = encoders.LoadOrStore(p.Type(), compileEncoder(p.Type().Elem(), nil))
	}
	if out := e.(encoder)(b, p.UnsafePointer()); out != nil {
		return out, nil
	}
	text, err := json.Marshal(v)
	return append(b, text...), err
}

// An encoder appends the value at p. It returns nil if the value cannot be encoded.
type encoder func(b []byte, p unsafe.Pointer) []byte

var encoders sync.Map // reflect.Type of the pointer → encoder

// compileEncoder returns the encoder of a type that is nested in the types outer.
func compileEncoder(t reflect.Type, outer []reflect.Type) encoder {
	delegate := func(b []byte, p unsafe.Pointer) []byte { return marshal(b, reflect.NewAt(t, p).Interface()) }
	switch t {
	case reflect.TypeFor[time.Time]():
		return encodeTime
	case reflect.TypeFor[netip.Addr]():
		return encodeAddr
	case reflect.TypeFor[[]byte]():
		return encodeBytes
	case reflect.TypeFor[map[string]string]():
		return encodeStringMap
	case reflect.TypeFor[json.Number]():
		return delegate
	}
	if slices.Contains(outer, t) || implements[json.Marshaler](t) || implements[encoding.TextMarshaler](t) {
		return delegate
	}
	outer = append(slices.Clip(outer), t)
	switch t.Kind() {
	case reflect.Bool:
		return func(b []byte, p unsafe.Pointer) []byte { return strconv.AppendBool(b, *(*bool)(p)) }
	case reflect.Int:
		return func(b []byte, p unsafe.Pointer) []byte { return strconv.AppendInt(b, int64(*(*int)(p)), 10) }
	case reflect.Int64:
		return func(b []byte, p unsafe.Pointer) []byte { return strconv.AppendInt(b, *(*int64)(p), 10) }
	case reflect.Uint64:
		return func(b []byte, p unsafe.Pointer) []byte { return strconv.AppendUint(b, *(*uint64)(p), 10) }
	case reflect.String:
		return func(b []byte, p unsafe.Pointer) []byte { return appendString(b, *(*string)(p)) }
	case reflect.Pointer:
		return encodePointer(compileEncoder(t.Elem(), outer))
	case reflect.Slice:
		if t.Elem().Kind() != reflect.Uint8 {
			return encodeSlice(compileEncoder(t.Elem(), outer), t.Elem().Size())
		}
	case reflect.Struct:
		if fields, ok := appendFields(nil, t, 0); ok && !slices.ContainsFunc(fields, hasOwnZero) {
			return encodeStruct(fields, outer)
		}
	}
	return delegate
}

func marshal(b []byte, v any) []byte {
	text, err := json.Marshal(v)
	if err != nil {
		return nil
	}
	return append(b, text...)
}

func encodeTime(b []byte, p unsafe.Pointer) []byte {
	b, err := (*time.Time)(p).AppendText(append(b, '"'))
	if err != nil {
		return nil
	}
	return append(b, '"')
}

func encodeAddr(b []byte, p unsafe.Pointer) []byte {
	a := (*netip.Addr)(p)
	if a.Zone() != "" { // which is any text
		return marshal(b, a)
	}
	return append(a.AppendTo(append(b, '"')), '"')
}

func encodeBytes(b []byte, p unsafe.Pointer) []byte {
	data := *(*[]byte)(p)
	if data == nil {
		return append(b, "null"...)
	}
	return append(base64.StdEncoding.AppendEncode(append(b, '"'), data), '"')
}

func encodeStringMap(b []byte, p unsafe.Pointer) []byte {
	m := *(*map[string]string)(p)
	if m == nil {
		return append(b, "null"...)
	}
	b = append(b, '{')
	for n, key := range slices.Sorted(maps.Keys(m)) {
		if n > 0 {
			b = append(b, ',')
		}
		b = appendString(append(appendString(b, key), ':'), m[key])
	}
	return append(b, '}')
}

// verbatim has the bytes that encoding/json never escapes.
var verbatim = func() (set [256]bool) {
	for c := ' '; c <= '~'; c++ {
		set[c] = c != '"' && c != '\\' && c != '<' && c != '>' && c != '&'
	}
	return set
}()

func appendString(b []byte, s string) []byte {
	for n := range len(s) {
		if !verbatim[s[n]] {
			return marshal(b, s)
		}
	}
	return append(append(append(b, '"'), s...), '"')
}

func encodePointer(elem encoder) encoder {
	return func(b []byte, p unsafe.Pointer) []byte {
		if p = *(*unsafe.Pointer)(p); p == nil {
			return append(b, "null"...)
		}
		return elem(b, p)
	}
}

// A sliceHeader is the start of any slice.
type sliceHeader struct {
	data unsafe.Pointer
	len  int
}

func encodeSlice(elem encoder, size uintptr) encoder {
	return func(b []byte, p unsafe.Pointer) []byte {
		s := *(*sliceHeader)(p)
		if s.data == nil {
			return append(b, "null"...)
		}
		b = append(b, '[')
		for n := range uintptr(s.len) {
			if n > 0 {
				b = append(b, ',')
			}
			if b = elem(b, unsafe.Add(s.data, n*size)); b == nil {
				return nil
			}
		}
		return append(b, ']')
	}
}

// hasOwnZero reports whether a method other than that of time.Time decides if the field is omitted.
func hasOwnZero(f field) bool {
	type zeroer interface{ IsZero() bool }
	return f.omitZero && f.typ != reflect.TypeFor[time.Time]() &&
		(implements[zeroer](f.typ) || f.typ.Implements(reflect.TypeFor[zeroer]()))
}

func encodeStruct(fields []field, outer []reflect.Type) encoder {
	type member struct {
		key     string
		offset  uintptr
		omitted func(unsafe.Pointer) bool // nil for never
		encode  encoder
	}
	members := make([]member, len(fields))
	for n, f := range fields {
		members[n] = member{f.key, f.offset, omission(f), compileEncoder(f.typ, outer)}
	}
	return func(b []byte, p unsafe.Pointer) []byte {
		separator := byte('{')
		for n := range members {
			m := &members[n]
			value := unsafe.Add(p, m.offset)
			if m.omitted != nil && m.omitted(value) {
				continue
			}
			if b = m.encode(append(append(b, separator), m.key...), value); b == nil {
				return nil
			}
			separator = ','
		}
		if separator == '{' {
			b = append(b, '{')
		}
		return append(b, '}')
	}
}

// omission returns the test of omitempty and omitzero for a field, or nil if it is always written.
func omission(f field) func(unsafe.Pointer) bool {
	t := f.typ
	switch kind := t.Kind(); {
	case !f.omitZero && (!f.omitEmpty || kind == reflect.Struct || kind == reflect.Array && t.Len() > 0):
		return nil
	case t == reflect.TypeFor[time.Time]():
		return func(p unsafe.Pointer) bool { return (*time.Time)(p).IsZero() }
	case kind == reflect.Bool:
		return func(p unsafe.Pointer) bool { return !*(*bool)(p) }
	case kind == reflect.String:
		return func(p unsafe.Pointer) bool { return *(*string)(p) == "" }
	case kind == reflect.Pointer:
		return func(p unsafe.Pointer) bool { return *(*unsafe.Pointer)(p) == nil }
	case kind == reflect.Slice && f.omitEmpty:
		return func(p unsafe.Pointer) bool { return (*sliceHeader)(p).len == 0 }
	case kind == reflect.Map && f.omitEmpty:
		return func(p unsafe.Pointer) bool { return reflect.NewAt(t, p).Elem().Len() == 0 }
	}
	zero := string(make([]byte, t.Size()))
	return func(p unsafe.Pointer) bool { // other bytes can be zero too, as those of an empty string can
		return unsafe.String((*byte)(p), len(zero)) == zero || reflect.NewAt(t, p).Elem().IsZero()
	}
}
