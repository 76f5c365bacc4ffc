package rowjson

import (
	"encoding/json"
	"fmt"
	"math"
	"net/netip"
	"reflect"
	"strings"
	"testing"
	"time"

	"eucad/store/cloud"
	"eucad/store/cloud/usage"
)

type Embedded struct{ E, Shadowed string }

// sample has a field for each decoder, and for each reason to leave a value to encoding/json.
type sample struct {
	S      string
	I      int8
	Long   int64
	U      uint16
	B      bool
	Bytes  []byte
	List   []int
	P      *string
	Time   time.Time
	IP     netip.Addr
	Tagged string `json:"t,omitempty"`
	Hidden string `json:"-"`
	Embedded
	Map      map[string]int
	Maps     map[string]map[string]*Embedded
	ByNumber map[int]string
	Float    float64
	Number   json.Number
	Raw      json.RawMessage
	Next     *sample
	Conflict *struct {
		Shadowed string
		Embedded
	}
	Quoted *struct {
		N int `json:",string"`
	}
}

// hotRows are the types that every launch decodes, and the shape of the reports of nodes.
var hotRows = []any{cloud.Instance{}, cloud.Volume{}, cloud.Interface{}, cloud.Address{}, cloud.Event{},
	cloud.AccessKey{}, cloud.Subnet{}, usage.Event{}, struct{ Reports map[string]*[]float64 }{}}

// fill sets every field, so that none is omitted.
func fill(v reflect.Value) {
	switch p := v.Addr().Interface().(type) {
	case *time.Time:
		*p = time.Date(2026, 1, 2, 3, 4, 5, 6, time.UTC)
	case *netip.Addr:
		*p = netip.MustParseAddr("10.0.0.1")
	case *netip.Prefix:
		*p = netip.MustParsePrefix("2001:db8::/64")
	default:
		switch kind := v.Kind(); {
		case kind == reflect.String:
			v.SetString("text")
		case kind == reflect.Bool:
			v.SetBool(true)
		case v.CanInt():
			v.SetInt(-12)
		case v.CanUint():
			v.SetUint(34)
		case v.CanFloat():
			v.SetFloat(0.25)
		case kind == reflect.Map:
			key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
			fill(key)
			fill(value)
			v.Set(reflect.MakeMap(v.Type()))
			v.SetMapIndex(key, value)
		case kind == reflect.Pointer:
			v.Set(reflect.New(v.Type().Elem()))
			fill(v.Elem())
		case kind == reflect.Slice:
			v.Set(reflect.MakeSlice(v.Type(), 2, 2))
			fill(v.Index(0))
		case kind == reflect.Struct:
			for f, value := range v.Fields() {
				if f.IsExported() {
					fill(value)
				}
			}
		}
	}
}

func filledJSON(t testing.TB, row any) []byte {
	v := reflect.New(reflect.TypeOf(row))
	fill(v.Elem())
	data, err := json.Marshal(v.Interface())
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func TestHotRowsTakeTheFastPath(t *testing.T) {
	t.Parallel()
	for _, row := range hotRows {
		if data := filledJSON(t, row); !fastPath(data, reflect.New(reflect.TypeOf(row)).Elem()) {
			t.Errorf("%T is left to encoding/json: %s", row, data)
		}
	}
}

func compareWithStandard(t *testing.T, data []byte, row any) {
	got, want := reflect.New(reflect.TypeOf(row)).Interface(), reflect.New(reflect.TypeOf(row)).Interface()
	gotErr, wantErr := Unmarshal(data, got), json.Unmarshal(data, want)
	if fmt.Sprint(gotErr) != fmt.Sprint(wantErr) || !reflect.DeepEqual(got, want) {
		t.Fatalf("%q:\n got %+v, %v\nwant %+v, %v", data, got, gotErr, want, wantErr)
	}
	compareEncoding(t, want)
}

func compareEncoding(t *testing.T, v any) {
	t.Helper()
	got, gotErr := Append([]byte("before"), v)
	want, wantErr := json.Marshal(v)
	if fmt.Sprint(gotErr) != fmt.Sprint(wantErr) || string(got) != "before"+string(want) {
		t.Fatalf("%+v:\n got %s, %v\nwant %s, %v", v, got, gotErr, want, wantErr)
	}
}

// even counts as zero by its own rule.
type even int

func (n even) IsZero() bool { return n%2 == 0 }

type optional[T any] struct {
	Always T
	Empty  T `json:",omitempty"`
	Zero   T `json:",omitzero"`
	Both   T `json:",omitempty,omitzero"`
}

func compareOptional[T any](t *testing.T, values ...T) {
	t.Helper()
	for _, v := range append(values, *new(T)) {
		compareEncoding(t, &optional[T]{v, v, v, v})
	}
}

func TestAppend(t *testing.T) {
	t.Parallel()
	for _, row := range hotRows {
		v := reflect.New(reflect.TypeOf(row))
		compareEncoding(t, v.Interface())
		fill(v.Elem())
		compareEncoding(t, v.Interface())
	}
	text := strings.Repeat("a", 2)
	compareOptional(t, "a", text[:0], "<", ">", "&", `"`, `\`, "\n", "\x7f", "ä\u2028", "\xff")
	compareOptional(t, true)
	compareOptional(t, -1, math.MinInt64)
	compareOptional[uint64](t, math.MaxUint64)
	compareOptional[uint8](t, 1)
	compareOptional(t, 1.5, math.Copysign(0, -1), math.NaN())
	compareOptional[even](t, 1, 2)
	compareOptional(t, new(even(2)))
	compareOptional(t, new(0), new(1))
	compareOptional(t, []byte{}, []byte{1, 2})
	compareOptional(t, []string{}, []string{"", "b"})
	compareOptional(t, []float64{1, math.Inf(1)})
	compareOptional(t, [2]int{0, 1})
	compareOptional(t, [0]int{})
	compareOptional(t, struct{}{})
	compareOptional(t, Embedded{E: text[:0]}, Embedded{E: "e"})
	compareOptional(t, map[string]string{}, map[string]string{"b": "<", "a<": "", "B": "c"})
	compareOptional(t, map[string]any{}, map[string]any{"a": []any{1, nil}})
	compareOptional[any](t, 0, "a", make(chan int))
	compareOptional(t, json.RawMessage(`{ "a": 1 }`), json.RawMessage(`{`))
	compareOptional[json.Number](t, "1", "x")
	compareOptional(t, time.Time{}.Local(), time.Unix(1, 5000).In(time.FixedZone("", 3600)), time.Unix(1e12, 0))
	compareOptional(t, netip.MustParseAddr("::ffff:10.0.0.1"), netip.MustParseAddr("fe80::1%<"))
	compareOptional(t, netip.MustParsePrefix("10.0.0.0/8"))
}

func TestDamagedRows(t *testing.T) {
	t.Parallel()
	data := filledJSON(t, cloud.Interface{})
	for n := range data {
		compareWithStandard(t, data[:n], cloud.Interface{})
		for _, c := range []byte("\x00\"\\,}]0 \xff") {
			damaged := append([]byte(nil), data...)
			damaged[n] = c
			compareWithStandard(t, damaged, cloud.Interface{})
		}
	}
}

func FuzzUnmarshal(f *testing.F) {
	for _, row := range hotRows {
		f.Add(filledJSON(f, row))
	}
	for _, s := range []string{
		``, `null`, `{}`, "{}\n", `{}x`, `{,}`, `{"S":"a",}`, `{"S":"a""I":1}`, `{"S":"a","S":"b"}`, `{"s":"a"}`,
		`{"I":1,"S":"a"}`, `{"Unknown":1}`, `{"S":null}`, `{"S":1}`, `{"S":"\u00e4\"\\ä"}`, "{\"S\":\"\xff\"}", `{"S":"\x"}`,
		`{"I":127}`, `{"I":128}`, `{"I":-128}`, `{"I":-0}`, `{"I":01}`, `{"I":1.0}`, `{"I":1e1}`, `{"I":-}`,
		`{"Long":999999999999999999}`, `{"Long":9223372036854775808}`, `{"Long":18446744073709551617}`,
		`{"Map":{}}`, `{"Map":{"a":1,"\u00e4":2,"a":3}}`, `{"Map":{"a":1,}}`, `{"Map":{"a"1}}`, `{"Map":{"a":null}}`,
		`{"Maps":{"a":{"b":{"E":"e"},"c":{},"d":null},"e":null,"a":{}}}`, `{"ByNumber":{"1":"a"}}`,
		`{"Float":0.05}`, `{"Float":-0}`, `{"Float":1.}`, `{"Float":.5}`, `{"Float":01.5}`, `{"Float":1.5e-7}`,
		`{"Float":12.3456789012345678901234}`, `{"Float":-}`,
		`{"U":-1}`, `{"U":65536}`, `{"B":true}`, `{"B":falsey}`, `{"Bytes":""}`, `{"Bytes":"AQI="}`, `{"Bytes":"A"}`,
		`{"Bytes":[1]}`, `{"List":[]}`, `{"List":null}`, `{"List":[1,2,3]}`, `{"List":[1,]}`, `{"List":[null]}`,
		`{"P":""}`, `{"P":null}`, `{"Time":"2026-01-02T03:04:05+01:00"}`, `{"Time":"noon"}`, `{"Time":null}`,
		`{"IP":""}`, `{"IP":"10.0.0"}`, `{"t":"a"}`, `{"Tagged":"a"}`, `{"Hidden":"a"}`, `{"-":"a"}`, `{"E":"a"}`,
		`{"Map":{"a":1}}`, `{"Map":null}`, `{"Float":1.5}`, `{"Number":"x"}`, `{"Raw":"a"}`, `{"Raw":null}`,
		`{"Next":{"S":"a"}}`, `{"Conflict":{"E":"a","Shadowed":"b"}}`, `{"Quoted":{"N":1}}`, `{"Quoted":{"N":"1"}}`,
	} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		compareWithStandard(t, data, sample{})
		for _, row := range hotRows {
			compareWithStandard(t, data, row)
		}
	})
}
