package resource

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"eucad/store/cloud"
)

var fieldCache sync.Map // reflect.Type → map[string]reflect.StructField

// Member returns the member of a wire struct that a name stands for, in any case.
func Member(t reflect.Type, name string) (reflect.StructField, bool) {
	cached, ok := fieldCache.Load(t)
	if !ok {
		fields := map[string]reflect.StructField{}
		for f := range t.Fields() {
			fields[strings.ToLower(f.Name)] = f
		}
		cached, _ = fieldCache.LoadOrStore(t, fields)
	}
	f, ok := cached.(map[string]reflect.StructField)[strings.ToLower(name)]
	return f, ok
}

// toWire stores a value in the member of a wire struct that has that name.
func toWire(v reflect.Value, from any, name string) error {
	if from == nil {
		return nil
	}
	if v.Kind() == reflect.Pointer {
		v.Set(reflect.New(v.Type().Elem()))
		v = v.Elem()
	}
	if scalarToWire(v, from) {
		return nil
	}
	switch members := objectOf(from); {
	case v.Kind() == reflect.Slice && v.Type().Elem().Kind() != reflect.Uint8:
		items := itemsOf(from)
		v.Set(reflect.MakeSlice(v.Type(), len(items), len(items)))
		for i, item := range items {
			if err := toWire(v.Index(i), item, name); err != nil {
				return err
			}
		}
		return nil
	case v.Kind() == reflect.Map && members != nil:
		v.Set(reflect.MakeMap(v.Type()))
		for key, value := range members {
			item := reflect.New(v.Type().Elem()).Elem()
			if err := toWire(item, value, name); err != nil {
				return err
			}
			v.SetMapIndex(reflect.ValueOf(key), item)
		}
		return nil
	case v.Kind() == reflect.Struct && members != nil && v.Type() != reflect.TypeFor[time.Time]():
		for key, value := range members {
			f, ok := Member(v.Type(), key)
			if !ok {
				return Failf("The member %s of %s is not supported by this cloud.", cloud.Clip(key), name)
			}
			if err := toWire(v.Field(f.Index[0]), value, key); err != nil {
				return err
			}
		}
		return nil
	}
	return Failf("The value of %s has the wrong type or format.", name)
}

// scalarToWire reports whether v is a scalar, and from could be converted to it.
func scalarToWire(v reflect.Value, from any) bool {
	s := text(from)
	switch p := v.Addr().Interface().(type) {
	case *string:
		if *p = s; s == "" {
			*p = JSON(from)
		}
		return true
	case *[]byte:
		*p = []byte(s)
		return true
	case *bool:
		*p = strings.EqualFold(s, "true")
		return *p || strings.EqualFold(s, "false")
	case *int64:
		n, err := strconv.ParseInt(s, 10, 64)
		if f, floatErr := strconv.ParseFloat(s, 64); err != nil && floatErr == nil && f == float64(int32(f)) {
			n, err = int64(f), nil
		}
		*p = n
		return err == nil
	case *float64:
		f, err := strconv.ParseFloat(s, 64)
		*p = f
		return err == nil && !math.IsNaN(f) && !math.IsInf(f, 0)
	case *time.Time:
		t, err := time.Parse(time.RFC3339, s)
		*p = t
		return err == nil
	}
	return false
}

// objectOf returns an object, or a list of pairs as one.
func objectOf(from any) Values {
	if m := AsValues(from); m != nil {
		return m
	}
	m := Values{}
	switch from := from.(type) {
	case map[string]string:
		for key, value := range from {
			m[key] = value
		}
	case []any:
		for _, item := range from {
			pair := AsValues(item)
			if !pair.Has("Key") {
				return nil
			}
			m[pair.String("Key")] = pair.String("Value")
		}
	default:
		return nil
	}
	return m
}

// itemsOf returns a slice of any type, a map of strings as pairs, or a single value as a list of one.
func itemsOf(from any) []any {
	if m, ok := from.(map[string]string); ok {
		return Pairs(m)
	}
	v := reflect.ValueOf(from)
	if v.Kind() != reflect.Slice {
		return []any{from}
	}
	items := make([]any, v.Len())
	for i := range items {
		items[i] = v.Index(i).Interface()
	}
	return items
}

// Pairs returns a map as a list of Key and Value, sorted.
func Pairs(m map[string]string) []any {
	pairs := make([]any, 0, len(m))
	for _, key := range slices.Sorted(maps.Keys(m)) {
		pairs = append(pairs, map[string]any{"Key": key, "Value": m[key]})
	}
	return pairs
}

// fromWire returns a wire value as it will be after a round trip through the journal. Absent members are left out.
func fromWire(v reflect.Value) any {
	switch v = reflect.Indirect(v); v.Kind() {
	case reflect.String:
		return v.String()
	case reflect.Bool:
		return v.Bool()
	case reflect.Int64:
		return json.Number(strconv.FormatInt(v.Int(), 10))
	case reflect.Float64:
		return json.Number(strconv.FormatFloat(v.Float(), 'f', -1, 64))
	case reflect.Map:
		m := make(map[string]any, v.Len())
		for key, value := range v.Seq2() {
			m[key.String()] = fromWire(value)
		}
		return m
	case reflect.Slice:
		if b, ok := v.Interface().([]byte); ok {
			return base64.StdEncoding.EncodeToString(b)
		}
		list := make([]any, v.Len())
		for i := range list {
			list[i] = fromWire(v.Index(i))
		}
		return list
	case reflect.Struct:
		if v.Type() == reflect.TypeFor[time.Time]() {
			return v.Interface().(time.Time).UTC().Format(time.RFC3339Nano)
		}
		m := map[string]any{}
		for i := range v.NumField() {
			if !v.Field(i).IsZero() {
				m[v.Type().Field(i).Name] = fromWire(v.Field(i))
			}
		}
		return m
	}
	panic(fmt.Sprintf("a wire type has a member of kind %s", v.Kind()))
}
