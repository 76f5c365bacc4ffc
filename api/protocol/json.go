package protocol

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"eucad/api/query"
	"eucad/store/cloud"
)

const mimeJSON = "application/x-amz-json-1.1"

// jsonCodec is AWS's JSON protocol: a header names the action.
type jsonCodec struct{}

func (jsonCodec) decode(x *Exchange, in any) error {
	if len(x.Body) > query.MaxBody && countValues(x.Body) > maxValues {
		return tooManyValues()
	}
	return x.serializationFault("JSON", decodeJSON(x.Body, in, x.SkipUnknown))
}

// maxValues is what a body of the usual size can hold. A value takes far more memory than its text, so a larger body
// may only have longer strings.
const maxValues = query.MaxBody / 2

func tooManyValues() error {
	return cloud.Faultf("SerializationException", "The request has more than %d values.", maxValues)
}

// countValues returns at least the number of values in the arrays and objects of a JSON text.
func countValues(text []byte) (n int) {
	for i, quoted := 0, false; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case !quoted && (c == ',' || c == '[' || c == '{'):
			n++
		}
	}
	return n
}

var errNotFinite = errors.New("must be a finite number")

func (x *Exchange) serializationFault(format string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, errNotFinite) && x.Model.isQuery():
		return cloud.Faultf("InvalidParameterValue", "The parameter %v.", err)
	}
	return cloud.Faultf("SerializationException", "The request body is not valid %s for this operation: %.500s", format,
		err.Error())
}

func (jsonCodec) respond(x *Exchange, w http.ResponseWriter, out any) {
	x.send(w, http.StatusOK, x.Model.JSONType(), EncodeJSON(out))
}

func (jsonCodec) fail(x *Exchange, w http.ResponseWriter, f *cloud.Fault) {
	x.send(w, x.Model.status(f.Code), x.Model.JSONType(), EncodeJSON(x.errorDocument(w.Header(), f)))
}

// errorDocument returns the body of an error. If the API also has the Query protocol, SDKs choose the error's type by
// the body, but report the older code, which they take from a header.
func (x *Exchange) errorDocument(head http.Header, f *cloud.Fault) map[string]string {
	e := x.Model.describe(f.Code)
	if x.Model.isQuery() {
		head.Set("X-Amzn-Query-Error", e.QueryCode+";"+culprit(e.Status))
		e.Code = "com.amazonaws." + x.Model.ID + "#" + e.Code
	}
	return map[string]string{"__type": e.Code, e.MessageKey: f.Msg}
}

func (jsonCodec) unknownAction(x *Exchange) error {
	return cloud.Faultf("UnknownOperationException", "The operation %s is not supported by this cloud.%s",
		cloud.Clip(x.Action), Alternative(x.Model.Name, x.Action))
}

// DecodeJSON fills a wire struct. Unlike AWS, it refuses unknown members: they come from a newer model, and ask for
// something that would not be done.
func DecodeJSON(body []byte, message any) error { return decodeJSON(body, message, false) }

func decodeJSON(body []byte, message any, skipUnknown bool) error {
	var document any
	if err := json.Unmarshal(body, &document); err != nil || document == nil {
		return err
	}
	return assign(reflect.ValueOf(message).Elem(), document, "the body", skipUnknown)
}

// assign stores a value of package json or cbor in the member of that name.
func assign(v reflect.Value, from any, name string, skipUnknown bool) (err error) {
	v = allocate(v)
	switch from := from.(type) {
	case bool, []byte:
		if v.Type() == reflect.TypeOf(from) {
			v.Set(reflect.ValueOf(from))
			return nil
		}
	case int64:
		return assign(v, float64(from), name, skipUnknown)
	case time.Time:
		if v.Type() == reflect.TypeOf(from) {
			return assign(v, float64(from.Unix())+float64(from.Nanosecond())/1e9, name, skipUnknown)
		}
	case float64:
		if !isFinite(from) {
			return fmt.Errorf("%s %w", name, errNotFinite)
		}
		if assignNumber(v, from) {
			return nil
		}
	case string:
		return assignString(v, from, name)
	case []any:
		if kindOf(v) == reflect.Slice {
			v.Set(reflect.MakeSlice(v.Type(), len(from), len(from)))
			for i := 0; i < len(from) && err == nil; i++ {
				err = assign(v.Index(i), from[i], name, skipUnknown)
			}
			return err
		}
	case map[string]any:
		switch kindOf(v) {
		case reflect.Struct:
			return assignStruct(v, from, skipUnknown)
		case reflect.Map:
			v.Set(reflect.MakeMap(v.Type()))
			for key, value := range from {
				item := reflect.New(v.Type().Elem()).Elem()
				err = cmp.Or(err, assign(item, value, name, skipUnknown))
				v.SetMapIndex(reflect.ValueOf(key), item)
			}
			return err
		}
	}
	return fmt.Errorf("%s has the wrong type", name)
}

func assignString(v reflect.Value, s, name string) (err error) {
	switch p := v.Addr().Interface().(type) {
	case *string:
		*p = s
	case *[]byte:
		*p, err = base64.StdEncoding.DecodeString(s)
	case *float64: // "NaN" or "Infinity"
		err = fmt.Errorf("%s %w", name, errNotFinite)
	default:
		err = fmt.Errorf("%s has the wrong type", name)
	}
	return err
}

func isFinite(f float64) bool { return !math.IsNaN(f) && !math.IsInf(f, 0) }

func epochSeconds(t time.Time) float64 { return float64(t.UnixMilli()) / 1000 }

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

func assignStruct(v reflect.Value, from map[string]any, skipUnknown bool) error {
	fields := fieldsOf(v.Type())
	for name, value := range from {
		switch i := slices.IndexFunc(fields, func(f Field) bool { return strings.EqualFold(f.name, name) }); {
		case value == nil:
		case i < 0 && skipUnknown:
		case i < 0:
			return fmt.Errorf("the member %s is not supported by this cloud", cloud.Clip(name))
		case !v.Field(i).IsNil():
			return fmt.Errorf("the member %s is given twice", fields[i].name)
		default:
			if err := assign(v.Field(i), value, name, skipUnknown); err != nil {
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
		return strconv.AppendFloat(b, epochSeconds(v.Interface().(time.Time)), 'f', -1, 64)
	case kind == reflect.String, kind == reflect.Float64 && !isFinite(v.Float()):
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
