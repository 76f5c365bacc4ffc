package textfile

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
)

var requestTests = map[string]string{
	` {"A": 1, "A": 2}` + "\r\n": "<nil>",
	"\ufeff{}":                   "byte order mark",
	"ï»¿{}":                      "byte order mark",
	"{\n“A”: 1}":                 "line 2, column 1: invalid character '“'",
	"{\"A\":\u00a01}":            `line 1, column 6: invalid character '\u00a0'`,
	"{}\u200b":                   `column 3: unexpected text after the end of the JSON value: "\u200b"`,
	"{\"A\": 1,\r\n}":            "line 1, column 8: extra or trailing comma",
	"{}\n{}":                     "line 2, column 1: unexpected text after",
	"{\n\"A\": \"1\"}":           "line 2: A must be a whole number",
	`{"B": 1}`:                   `unknown field "B"`,
	`{"A":`:                      "ends too early",
	"":                           "empty",
}

func TestUnmarshal(t *testing.T) {
	for text, want := range requestTests {
		if got := fmt.Sprint(Unmarshal(text, new(struct{ A int }), KnownFields)); !strings.Contains(got, want) {
			t.Errorf("%q: %s, want %s", text, got, want)
		}
	}
}

// Stored documents were read by encoding/json, so Unmarshal must agree with it.
func FuzzUnmarshal(f *testing.F) {
	for text := range requestTests {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		var got, want any
		err, wantErr := Unmarshal(text, &got), json.Unmarshal([]byte(text), &want)
		if (err == nil) != (wantErr == nil) || err == nil && !reflect.DeepEqual(got, want) {
			t.Errorf("got %v, %v; want %v, %v", got, err, want, wantErr)
		}
	})
}

func TestDiagnose(t *testing.T) {
	for value, want := range map[string]string{
		"né 日本": "<nil>", "a\nb\n": "<nil>", "a\n": "line break", "a\nb\u200b": "line 2, column 2: invisible character",
		"“a”": "typographic quotation mark “",
	} {
		if got := fmt.Sprint(Diagnose(value)); !strings.Contains(got, want) {
			t.Errorf("%q: %s, want %s", value, got, want)
		}
	}
}

func TestPEM(t *testing.T) {
	const block = "-----BEGIN X-----\neA==\n-----END X-----\n"
	for text, valid := range map[string]bool{
		block + "Root:\n" + block: true, "# -----BEGIN Y-----\n" + block: true,
		strings.TrimSpace(block) + block: false, block + " " + block: false, block + block[:20]: false,
		strings.ReplaceAll(block, "\n", " "): false, strings.ReplaceAll(block, "\n", `\n`): false,
	} {
		if got, err := (File{Text: text}).PEM(); valid && string(got) != text || !valid && !errors.Is(err, ErrPEMLayout) {
			t.Errorf("%q: got %q, %v", text, got, err)
		}
	}
}
