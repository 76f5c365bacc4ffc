// Package rowjson encodes and decodes the JSON of stored rows, several times as fast as encoding/json and with the same
// result.
//
// Rows have no white space, and their fields are in the order of the struct. The fast path handles only that form and
// the common types. Everything else, including every error, is left to encoding/json.
//
// Each type is compiled once into functions that reach fields by their offsets. A row has up to a hundred fields, most
// of them empty, and to visit each through a reflect.Value costs more than to write the others.
package rowjson

import (
	"reflect"
	"slices"
	"strings"
)

// A field is a member of a struct's JSON object.
type field struct {
	key                 string // `"Name":`
	offset              uintptr
	typ                 reflect.Type
	omitEmpty, omitZero bool
}

// appendFields appends the fields of a struct at an offset, with those of embedded structs in their place. It reports
// false if the struct needs any of the finer rules of encoding/json, such as those for fields with the same name.
func appendFields(fields []field, t reflect.Type, offset uintptr) (_ []field, ok bool) {
	for f := range t.Fields() {
		tag := f.Tag.Get("json")
		name, rest, _ := strings.Cut(tag, ",")
		options := strings.Split(rest, ",")
		switch {
		case tag == "-", !f.IsExported() && !f.Anonymous:
		case !f.IsExported(), slices.Contains(options, "string"), strings.Trim(name, nameCharacters) != "":
			return nil, false
		case f.Anonymous && name == "":
			if f.Type.Kind() != reflect.Struct {
				return nil, false
			}
			if fields, ok = appendFields(fields, f.Type, offset+f.Offset); !ok {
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
			fields = append(fields, field{key, offset + f.Offset, f.Type, slices.Contains(options, "omitempty"),
				slices.Contains(options, "omitzero")})
		}
	}
	return fields, true
}

const nameCharacters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_"

// implements reports whether a pointer to t has the methods of I.
func implements[I any](t reflect.Type) bool {
	return reflect.PointerTo(t).Implements(reflect.TypeFor[I]())
}
