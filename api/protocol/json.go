package protocol

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"eucad/store/cloud"
)

const mimeJSON = "application/x-amz-json-1.1"

// jsonCodec is AWS's JSON protocol: a header names the action.
type jsonCodec struct{}

func (jsonCodec) decode(x *Exchange, in any) error {
	if err := DecodeJSON(x.Body, in); err != nil {
		return cloud.Faultf("SerializationException", "The request body is not valid JSON for this operation: %v", err)
	}
	return nil
}

func (jsonCodec) respond(x *Exchange, w http.ResponseWriter, out any) {
	x.send(w, http.StatusOK, mimeJSON, EncodeJSON(out))
}

func (jsonCodec) fail(x *Exchange, w http.ResponseWriter, f *cloud.Fault) {
	key := "message"
	for _, e := range x.Model.Errors {
		if e.Code == f.Code {
			key = cmp.Or(e.MessageKey, key)
		}
	}
	body, _ := json.Marshal(map[string]string{"__type": f.Code, key: f.Msg}) // strings cannot fail
	x.send(w, x.Model.status(f.Code), mimeJSON, body)
}

func (jsonCodec) unknownAction(x *Exchange) error {
	return cloud.Faultf("UnknownOperationException", "The operation %s is not supported by this cloud.",
		cloud.Clip(x.Action))
}

// DecodeJSON fills a wire struct. Unlike AWS, it refuses unknown members: they come from a newer model, and ask for
// something that would not be done.
func DecodeJSON(body []byte, message any) error {
	var document any
	if err := json.Unmarshal(body, &document); err != nil || document == nil {
		return err
	}
	return assign(reflect.ValueOf(message).Elem(), document, "the body")
}

// assign stores a value of package json in the member of that name.
func assign(v reflect.Value, from any, name string) (err error) {
	v = allocate(v)
	switch from := from.(type) {
	case bool:
		if v.Kind() == reflect.Bool {
			v.SetBool(from)
			return nil
		}
	case float64:
		if assignNumber(v, from) {
			return nil
		}
	case string:
		if v.Kind() == reflect.String {
			v.SetString(from)
			return nil
		}
		if blob, ok := v.Addr().Interface().(*[]byte); ok {
			*blob, err = base64.StdEncoding.DecodeString(from)
			return err
		}
	case []any:
		if kindOf(v) == reflect.Slice {
			v.Set(reflect.MakeSlice(v.Type(), len(from), len(from)))
			for i := 0; i < len(from) && err == nil; i++ {
				err = assign(v.Index(i), from[i], name)
			}
			return err
		}
	case map[string]any:
		switch kindOf(v) {
		case reflect.Struct:
			return assignStruct(v, from)
		case reflect.Map:
			v.Set(reflect.MakeMap(v.Type()))
			for key, value := range from {
				item := reflect.New(v.Type().Elem()).Elem()
				err = cmp.Or(err, assign(item, value, name))
				v.SetMapIndex(reflect.ValueOf(key), item)
			}
			return err
		}
	}
	return fmt.Errorf("%s has the wrong type", name)
}

func assignNumber(v reflect.Value, n float64) bool {
	switch p := v.Addr().Interface().(type) {
	case *float64:
		*p = n
		return true
	case *int64:
		*p = int64(n)
		return n == math.Trunc(n) && math.Abs(n) < 1<<53 // larger ones were rounded
	case *time.Time:
		*p = time.UnixMilli(int64(math.Round(n * 1000))).UTC()
		return math.Abs(n) < 1<<37
	}
	return false
}

func assignStruct(v reflect.Value, from map[string]any) error {
	fields := fieldsOf(v.Type())
	for name, value := range from {
		switch i := slices.IndexFunc(fields, func(f Field) bool { return strings.EqualFold(f.name, name) }); {
		case value == nil:
		case i < 0:
			return fmt.Errorf("the member %s is not supported by this cloud", cloud.Clip(name))
		case !v.Field(i).IsNil():
			return fmt.Errorf("the member %s is given twice", fields[i].name)
		default:
			if err := assign(v.Field(i), value, name); err != nil {
				return err
			}
		}
	}
	return nil
}

// EncodeJSON returns a wire struct in JSON.
func EncodeJSON(message any) []byte {
	return appendJSON(make([]byte, 0, 512), reflect.ValueOf(message))
}

func appendJSON(b []byte, v reflect.Value) []byte {
	v = reflect.Indirect(v)
	switch kind := kindOf(v); {
	case kind == reflect.Struct:
		b = append(b, '{')
		fields := fieldsOf(v.Type())
		for i := range fields {
			if !v.Field(i).IsNil() {
				b = append(appendJSON(append(appendQuoted(b, fields[i].name), ':'), v.Field(i)), ',')
			}
		}
		return closeJSON(b, '}')
	case kind == reflect.Map:
		b = append(b, '{')
		for _, key := range sortedKeys(v) {
			b = append(appendJSON(append(appendQuoted(b, key.String()), ':'), v.MapIndex(key)), ',')
		}
		return closeJSON(b, '}')
	case kind == reflect.Slice:
		b = append(b, '[')
		for i := range v.Len() {
			b = append(appendJSON(b, v.Index(i)), ',')
		}
		return closeJSON(b, ']')
	case v.Kind() == reflect.Struct:
		return strconv.AppendFloat(b, float64(v.Interface().(time.Time).UnixMilli())/1000, 'f', -1, 64)
	case kind == reflect.String:
		return appendQuoted(b, text(v))
	}
	return append(b, text(v)...)
}

// closeJSON ends an object or an array, in place of its last comma.
func closeJSON(b []byte, bracket byte) []byte {
	if b[len(b)-1] == ',' {
		b = b[:len(b)-1]
	}
	return append(b, bracket)
}

func appendQuoted(b []byte, s string) []byte {
	for i := range len(s) {
		if c := s[i]; c < ' ' || c > '~' || c == '"' || c == '\\' || c == '<' || c == '>' || c == '&' {
			quoted, _ := json.Marshal(s) // a string cannot fail
			return append(b, quoted...)
		}
	}
	return append(append(append(b, '"'), s...), '"')
}
