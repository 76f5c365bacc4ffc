package document

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"eucad/api/ssm/wire"
)

const sample = `schemaVersion: "2.2"
parameters:
  unit: {type: String, allowedPattern: "[a-z]+", maxChars: 5}
  mode: {type: String, allowedValues: [start, stop], default: start}
  seconds: {type: Integer, default: 60}
  lines: {type: StringList, maxItems: 2, default: []}
mainSteps:
  - {name: one, action: "aws:runShellScript", inputs: {timeoutSeconds: "{{ seconds }}"}}
  - {name: two, action: "aws:runPowerShellScript"}
`

func TestBuiltIn(t *testing.T) {
	if BuiltIn()[DefaultSession] == nil {
		t.Error("the default session has no document")
	}
	for name, c := range BuiltIn() {
		if _, err := Parse(c.JSON, c.Type()); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	want := append(slices.Clone(wire.AWSDocuments), DefaultSession)
	if got := slices.Sorted(maps.Keys(BuiltIn())); !slices.Equal(got, want) {
		t.Errorf("the built-in documents are %v, but package wire lists %v", got, want)
	}
}

func TestParseRefuses(t *testing.T) {
	for _, tt := range [][3]string{
		{`"2.2"`, `"0.3"`, "schemaVersion"}, {"mainSteps", "steps", "no steps"}, {"two", "one", "name of its own"},
		{"runShellScript", "configurePackage", "Use aws:runShellScript"}, {"Integer", "int", "type of the parameter"},
		{"[a-z]+", "(", "RE2"}, {"unit:", "a-b:", "alphanumeric"}, {"  mode", "\tmode", "line 4"},
		{"start}", strings.Repeat("x", MaxSize) + "}", "64 KB"}, {"default: 60", "default: 172801", "at most 172800"},
		{`"{{ seconds }}"`, "2.592e5", "at most 172800"}, {"{{ seconds }}", "{{second}}", "Line 8: the parameter 'second'"},
		{`timeoutSeconds: "{{ seconds }}"`, "runCommand: [echo true,\n true]", "Line 9: each item of runCommand"},
		{`timeoutSeconds: "{{ seconds }}"`, "runCommand: ls", "Line 8: runCommand must be a list"},
	} {
		if _, err := Parse(strings.Replace(sample, tt[0], tt[1], 1), Command); !strings.Contains(fmt.Sprint(err), tt[2]) {
			t.Errorf("with %.20q: %v, want %q", tt[1], err, tt[2])
		}
	}
}

func TestBind(t *testing.T) {
	type given = map[string][]string
	c, err := Parse(sample, Command)
	if err != nil {
		t.Fatal(err)
	}
	values, err := c.Bind(given{"unit": {"web"}, "seconds": {"120"}, "lines": {"a"}})
	if got := Text(values); got != `{"lines":["a"],"mode":"start","seconds":120,"unit":"web"}` {
		t.Errorf("values = %s, %v", got, err)
	}
	if got := c.ExecutionTimeout(values); got != 62*time.Minute || Text(c.Platforms()) != `["Linux","MacOS"]` {
		t.Errorf("timeout = %v, platforms = %v", got, c.Platforms())
	}
	for want, in := range map[string]given{
		"unit is required": {}, "must match": {"unit": {"a;rm"}}, "unit must match": {"unit": {""}},
		"too long": {"unit": {"abcdef"}}, "one value": {"unit": {"a", "b"}}, "one of": {"mode": {"x"}},
		"valid Integer": {"seconds": {"x"}}, "too many": {"lines": {"a", "b", "c"}}, "no parameter": {"other": {"x"}},
	} {
		if _, err := c.Bind(in); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("Bind(%v) = %v, want %q", in, err, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(sample)
	f.Add(BuiltIn()["AWS-RunShellScript"].JSON)
	f.Fuzz(func(t *testing.T, source string) {
		c, err := Parse(source, Command)
		if err != nil {
			return
		}
		values, _ := c.Bind(nil)
		if _, err := Load(c.JSON); err != nil || c.ExecutionTimeout(values) < 0 {
			t.Errorf("an accepted document cannot be used: %v", err)
		}
	})
}
