package textfile

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

type order struct {
	Name  string `json:"name"`
	Items []struct {
		Count int
		Price float64
	}
	Labels map[string]any
}

var jsonErrors = map[string]string{
	" \n":                                   "f: empty; expected JSON",
	"{\"name\": \"a\",\n}":                  "line 1, column 13: extra or trailing comma",
	"{\"Items\": [\n{},\n]}":                "line 2, column 3: extra or trailing comma",
	"{\"Items\": [\n{\"Price\": 0,25}]}":    "line 2, column 13: object member name must be a string",
	"{\"Items\": [{}\n{}]}":                 "line 2, column 1: invalid character '{' after array element",
	"{\n// note\n}":                         "line 2, column 1: invalid character '/'",
	"{\n“name”: 1}":                         "line 2, column 1: invalid character '“'",
	"{\n\u00a0\"name\": 1}":                 `line 2, column 1: invalid character '\u00a0'`,
	"{name: 1}":                             "line 1, column 3: invalid character 'a'",
	"{\"name\": \"a,\n\"Items\": []}":       "line 1, column 13: invalid character '\\n' in string",
	"{\n\"Items\": [\n\n":                   "line 2, column 11: the JSON ends too early",
	"{\"Items\": [\n{\"Count\": 1.5}]}":     "line 2: Count must be a whole number",
	"\n{\"Items\": [\n{\"Price\": \"1\"}]}": "line 3: Price must be a number without quotes",
	"[]":                                    "line 1: the value must be an object in { }",
	"{\"name\": \"a\",\n\"NAME\": \"b\"}":   `line 2, column 1: "NAME" appears twice`,
	"{}\n{}":                                "line 2, column 1: unexpected text after",

	`{"Items": [{"Count": 16.000}]}`: "Count must be a whole number",
	"\ufeff{}":                       "byte order mark",

	"{\"Items\": [\n{\"name\": 1}]}": `line 2, column 2: unknown field "name"`,
}

func TestJSONErrorsHavePositionAndCause(t *testing.T) {
	t.Parallel()
	for in, want := range jsonErrors {
		if _, err := (File{"f", in}).JSON(new(order)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got %v, want %s", in, err, want)
		}
	}
}

func TestJSONLocatesValues(t *testing.T) {
	t.Parallel()
	var o order
	doc, err := File{"f", `{"labels": {"a": 1, "A": {"b": [1]}},
		"items": [{"count": 1},
			{"count": 2,
			 "price": 0.5}]}`}.JSON(&o)
	if err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprint(o.Items, doc.At("Items", 1, "Price").Line, doc.At("Items", 1).Line,
		doc.At("Items", 0, "Price").Line, doc.At("name").Line)
	if want := "[{1 0} {2 0.5}] 4 3 2 0"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func FuzzJSON(f *testing.F) {
	for seed := range jsonErrors {
		f.Add(seed)
	}
	f.Add(`{"name": "a", "Items": [{"Count": 1}], "Labels": {"a": [null]}}`)
	f.Add("{\x00}\x00")
	f.Fuzz(func(t *testing.T, in string) {
		file := File{"f", in}
		wholeFile := strings.TrimSpace(in) == "" || CheckUTF8(in) != nil // these errors have no line
		switch _, err := file.JSON(new(order)); {
		case err != nil && !strings.HasPrefix(err.Error(), "f: line ") && !wholeFile:
			t.Fatalf("%q: no line in: %v", in, err)
		case err == nil && !json.Valid([]byte(strings.TrimSpace(in))):
			t.Fatalf("%q is accepted", in)
		}
	})
}
