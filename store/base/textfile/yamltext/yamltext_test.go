package yamltext

import (
	"encoding/json"
	"strings"
	"testing"
)

var tests = []struct{ text, want string }{
	{"ï»¿{\"a\": 1}", `{"a": 1}`},
	{"# ©\na: [2.2, 0644, True, ~, '1', !Ref x]", "\n" + `{"a":[2.2,"0644",true,null,"1",{"!Ref":"x"}]}`},
	{"# c\n%YAML 1.2\n---\na: 1", `{"a":1}`},
	{"a: 1\r\n\t\r\nb: 2", "{\"a\":1,\n\n\"b\":2}"},
	{"a: |\n  x\n  \t\n\t\n  y", `"x\n\t\n\ny"`},
	{"{a: &x {b: 1, c: 1}, d: {c: 2, <<: [*x, {b: 3}]}}", `"d":{"c":2,"b":1}`},

	{"// c\n{}", "line 1, column 1: invalid character '/'"},
	{"z: 1\na:\n" + strings.Repeat("  b: 1\n", 201) + " c: 1\n  d: 1", "line 204: did not find expected key"},
	{"a: 1\nb: [http://x/?a=b]", "line 2: a value with ? needs quotes"},
	{"a:\n  b: 1\n\tc: 1", "line 3: indent with spaces"},
	{"a: 1\nb: 'x\nc: 1\nd: 1", "line 2: found unexpected end"},
	{"a: 1\nb\nc: 1", "line 2: could not find expected ':'"},
	{"a: 1\nb: \x1b", "line 2: control characters"},
	{"a: {{ x }}", "line 1: map keys must be strings"},
	{"a: &a [*a]", "contains itself"},
	{"a: {<<: 1}", "needs a map"},
	{"a: &a [" + strings.Repeat("x,", 200) + "]\nb: [" + strings.Repeat("*a,", 200) + "]", "too large"},
}

func TestToJSON(t *testing.T) {
	for _, tt := range tests {
		got, err := ToJSON(tt.text)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, tt.want) {
			t.Errorf("%.60q: got %.200q, want %q", tt.text, got, tt.want)
		}
	}
}

func FuzzToJSON(f *testing.F) {
	for _, tt := range tests {
		f.Add(tt.text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if got, err := ToJSON(text); err == nil && !json.Valid([]byte(got)) {
			t.Errorf("invalid JSON: %s", got)
		}
	})
}
