package protocol

import (
	"cmp"
	"encoding/base64"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"eucad/api/query"
)

// A Field is a member of a wire struct. An absent member is nil. Its tags are:
//
//	name                     the name on the wire, if it differs
//	element                  the name of a list's items in XML, unless it is "member"
//	entry                    the names of a map's keys and values in the Query protocol, unless they are "key,value"
//	flat                     in the Query protocol, the name of the items of a list or map that nothing encloses
//	in                       in a REST protocol: uri, querystring, header, payload or statusCode
//	role                     client-token, page-token, page-size or truncated
//	required, sensitive      as in AWS's model; a sensitive value is never quoted or audited
//	unsupported              the member is refused unless it asks for nothing; see asksForNothing
//	except                   the values of an unsupported member that are accepted, because they change nothing
//	ignored                  the member is accepted and not read, because the result is the same with any value
//	min, max, pattern, enum  constraints; with the prefixes "item." and "key.", those of a list's or a map's
type Field struct {
	name, element, in, role          string
	flat, keyName, valueName         string
	required, sensitive, unsupported bool
	ignored                          bool
	except                           string
	own, item, key                   constraints
}

// nested stands for the items of a list or map, which have no tags.
var nested = Field{element: "member", keyName: "key", valueName: "value"}

var fieldCache sync.Map // reflect.Type → []Field; filled on first use, so that a start costs nothing

func fieldsOf(t reflect.Type) []Field {
	if fields, ok := fieldCache.Load(t); ok {
		return fields.([]Field)
	}
	fields := make([]Field, t.NumField())
	for i := range fields {
		tag := t.Field(i).Tag
		fields[i] = Field{
			name: cmp.Or(tag.Get("name"), t.Field(i).Name), in: tag.Get("in"), role: tag.Get("role"),
			required: tag.Get("required") != "", sensitive: tag.Get("sensitive") != "",
			unsupported: tag.Get("unsupported") != "", element: cmp.Or(tag.Get("element"), "member"),
			own: constraintsOf(tag, ""), item: constraintsOf(tag, "item."), key: constraintsOf(tag, "key."),
			flat: tag.Get("flat"), ignored: tag.Get("ignored") != "", except: tag.Get("except"),
		}
		fields[i].keyName, fields[i].valueName, _ = strings.Cut(cmp.Or(tag.Get("entry"), "key,value"), ",")
	}
	fieldCache.Store(t, fields)
	return fields
}

// Member returns the address of the member of an input or output that has a role. Without one, it is that of a nil.
func Member[T any](message any, role string) **T {
	v := reflect.ValueOf(message).Elem()
	fields := fieldsOf(v.Type())
	for i := range fields {
		if fields[i].role == role {
			return v.Field(i).Addr().Interface().(**T)
		}
	}
	return new(*T)
}

// Strings calls f with the members of an input that are strings, unless they are sensitive.
func Strings(in any, f func(name, value string)) {
	v := reflect.ValueOf(in).Elem()
	fields := fieldsOf(v.Type())
	for i := range fields {
		if member := reflect.Indirect(v.Field(i)); member.Kind() == reflect.String && !fields[i].sensitive {
			f(fields[i].name, member.String())
		}
	}
}

// NestedStrings is Strings for those in the input's lists and structures, with names such as "Targets.1.Arn". It leaves
// out maps, whose keys the caller chooses.
func NestedStrings(in any, f func(name, value string)) { walkStrings("", reflect.ValueOf(in), f) }

func walkStrings(path string, v reflect.Value, f func(name, value string)) {
	switch v = reflect.Indirect(v); {
	case v.Kind() == reflect.String && strings.Contains(path[1:], "."):
		f(path[1:], v.String())
	case kindOf(v) == reflect.Slice:
		for i := range v.Len() {
			walkStrings(path+"."+strconv.Itoa(i+1), v.Index(i), f)
		}
	case kindOf(v) == reflect.Struct:
		fields := fieldsOf(v.Type())
		for i := range fields {
			if !v.Field(i).IsNil() && !fields[i].sensitive {
				walkStrings(path+"."+fields[i].name, v.Field(i), f)
			}
		}
	}
}

// kindOf is v.Kind, except that times and blobs count as strings.
func kindOf(v reflect.Value) reflect.Kind {
	if t := v.Type(); t == reflect.TypeFor[time.Time]() || t == reflect.TypeFor[[]byte]() {
		return reflect.String
	}
	return v.Kind()
}

// text returns a scalar as forms, headers and XML have it.
func text(v reflect.Value) string {
	switch v.Kind() {
	case reflect.Bool:
		return strconv.FormatBool(v.Bool())
	case reflect.Int64:
		return strconv.FormatInt(v.Int(), 10)
	case reflect.Float64:
		switch v.Float() {
		case math.Inf(1):
			return "Infinity"
		case math.Inf(-1):
			return "-Infinity"
		}
		return strconv.FormatFloat(v.Float(), 'f', -1, 64)
	case reflect.Slice:
		return base64.StdEncoding.EncodeToString(v.Bytes())
	case reflect.Struct:
		return v.Interface().(time.Time).UTC().Format(query.TimeFormat)
	}
	return v.String()
}

// allocate returns the value to decode into: v, or a new one that v then points to.
func allocate(v reflect.Value) reflect.Value {
	if v.Kind() == reflect.Pointer {
		v.Set(reflect.New(v.Type().Elem()))
	}
	return reflect.Indirect(v)
}

func sortedKeys(m reflect.Value) []reflect.Value {
	keys := m.MapKeys()
	slices.SortFunc(keys, func(a, b reflect.Value) int { return strings.Compare(a.String(), b.String()) })
	return keys
}
