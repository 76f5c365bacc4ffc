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
	"{\"name\": \"a\",\n}":                  "line 1, column 13: trailing comma before }",
	"{\"Items\": [\n{},\n]}":                "line 2, column 3: trailing comma before ]",
	"{\"Items\": [\n{\"Price\": 0,25}]}":    "line 2, column 12: comma inside a number",
	"{\"Items\": [{}\n{}]}":                 "line 1, column 14: missing comma",
	"{\n// note\n}":                         "line 2, column 1: JSON does not allow comments",
	"{\n“name”: 1}":                         "line 2, column 1: JSON needs straight double quotes",
	"{\n\u00a0\"name\": 1}":                 "line 2, column 1: invisible character U+00A0",
	"{name: 1}":                             "line 1, column 2: keys must be in double quotes",
	"{\"name\": \"a,\n\"Items\": []}":       "line 1, column 13: missing closing quote",
	"{\n\"Items\": [\n\n":                   "line 2, column 11: the JSON ends too early",
	"{\"Items\": [\n{\"Count\": 1.5}]}":     "line 2: Count must be a whole number without quotes, found number 1.5",
	"\n{\"Items\": [\n{\"Price\": \"1\"}]}": "line 3: Price must be a number without quotes, found string",
	"[]":                                    "line 1: the value must be an object in { }, found list",
	"{\"name\": \"a\",\n\"NAME\": \"b\"}":   `line 2, column 1: "name" appears twice`,
	"{}\n{}":                                "line 2, column 1: unexpected text after",

	strings.Repeat("[", 40) + strings.Repeat("]", 40): "nested more than 32 levels",

	"{\"Items\": [\n{\"name\": 1}]}": `line 2, column 2: unknown field "name"; the fields are Count, Price`,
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
	doc, err := File{"f", `{"labels": {"a": 1, "A": 1, "a": 2},
		"items": [{"count": 1},
			{"count": 2,
			 "price": 0.5}]} trailer`}.LenientJSON(&o)
	if err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprint(o.Items, len(doc.Ignored), doc.At("Items", 1, "Price").Line, doc.At("Items", 1).Line,
		doc.At("Items", 0, "Price").Line, doc.At("name").Line)
	if want := "[{1 0} {2 0.5}] 2 4 3 2 0"; got != want {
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
