package template

import (
	"encoding/binary"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"unicode/utf16"
)

const oneResource = "Resources: {R: {Type: T}}\n"

func inUTF16(order binary.AppendByteOrder, s string) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + s)) {
		b = order.AppendUint16(b, unit)
	}
	return string(b)
}

// repeated joins n copies of format, each with its number.
func repeated(n int, format string) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, format, i)
	}
	return b.String()
}

var decodeTests = []struct{ name, body, want string }{
	{"numbers as written", "[1, 1.10, -0, 1e3, 123456789012345678901]", `[1,1.10,-0,1e3,123456789012345678901]`},
	{"not numbers", "[012345678901, 000644, 0x1F, 1_000, .5, +1, 2010-09-09, 10:30, .inf, 1.2.3]",
		`["012345678901","000644","0x1F","1_000",".5","+1","2010-09-09","10:30",".inf","1.2.3"]`},
	{"booleans", "[true, False, yes, NO, on, Off, y, n, 'yes']", `[true,false,true,false,true,false,"y","n","yes"]`},
	{"nulls", "[~, null, 'null', '']", `[null,null,"null",""]`},
	{"standard tags", "[!!str 1, !!int '2', !!str yes]", `["1",2,"yes"]`},
	{"keys", "1: a\nno: b\n012: c", `{"012":"c","1":"a","no":"b"}`},
	{"short tags", "[!Ref 1, !Condition C, !GetAtt A.B.C, !GetAZs '', !Not [!Ref X]]",
		`[{"Ref":"1"},{"Condition":"C"},{"Fn::GetAtt":["A","B.C"]},{"Fn::GetAZs":""},{"Fn::Not":[{"Ref":"X"}]}]`},
	{"tag without a value", "a: !GetAZs\nb: 1", `{"a":{"Fn::GetAZs":""},"b":1}`},
	{"CRLF", "a: |\r\n  x\r\n  y\r\n", `{"a":"x\ny\n"}`},
	{"byte order mark, YAML", "\ufeffa: é", `{"a":"é"}`},
	{"byte order mark, JSON", "\ufeff\r\n{\t\"a\": \"\\/\"}", `{"a":"/"}`},
	{"misread byte order mark", "ï»¿{\n\t\"a\": 1}", `{"a":1}`},
	{"Windows-1252", "# \xa9\na: \xe9", `{"a":"é"}`},
	{"flow style", "{a: [!Ref b]}", `{"a":[{"Ref":"b"}]}`},
	{"strings as written", "{\"a\": \"\r\n\ufeff\"}", "{\"a\":\"\\r\\n\ufeff\"}"},
	{"UTF-16LE", inUTF16(binary.LittleEndian, `{"a": "😀"}`), `{"a":"😀"}`},
	{"UTF-16BE", inUTF16(binary.BigEndian, "a: é"), `{"a":"é"}`},
	{"duplicate keys, YAML", "a: 1\na: 2", `{"a":2}`},
	{"duplicate keys, JSON", `{"a": 1, "a": 2}`, `{"a":2}`},
	{"empty documents", "---\n---\na: 1\n---\n", `{"a":1}`},
	{"JSON escapes", `{"a": "\ud83d\ude00\n\"", "b": [1.10, null, true, false, {}, []]}`,
		`{"a":"😀\n\"","b":[1.10,null,true,false,{},[]]}`},
	{"raw blanks in JSON strings", "{\"a\": \"x\n\ty\", \"b\": \"\\\\\n\"}", `{"a":"x\n\ty","b":"\\\n"}`},
}

func TestDecode(t *testing.T) {
	t.Parallel()
	for _, tt := range decodeTests {
		n, err := decode([]byte(tt.body), false)
		if err != nil {
			t.Errorf("%s: %v", tt.name, err)
		} else if got := encode(t, n.literal()); got != tt.want {
			t.Errorf("%s: got %s, want %s", tt.name, got, tt.want)
		}
	}
}

var parseErrorTests = []struct{ name, body, want string }{
	{"empty", "", "Template format error: unsupported structure."},
	{"scalar", "hello", "unsupported structure."},
	{"too large", strings.Repeat(" ", maxBody+1), "may not exceed"},
	{"indentation", "a:\n  b: 1\n  c: 1\n d: 1", "check the indentation and the quotes. (line 4)"},
	{"no-break space", "Resources:\n  R:\n    Type:\u00a0T", "Check line 3, column 10: invisible character U+00A0"},
	{"no-break space above", "Resources:\n  R:\n    Type:\u00a0T\n    Properties:\n      A: 1",
		"check line 3, column 10: invisible character U+00A0"},
	{"zero-width space", oneResource + "Outputs\u200b: {}", "invisible character U+200B"},
	{"comment before JSON", "// x\n{}", "invalid character '/'"},
	{"JSON cut short", `{"this is invalid JSON"="bobbins"}`, "JSON not well-formed. (line 1, column 24)"},
	{"trailing comma", "{\"a\": [1,\n]}", "JSON not well-formed. (line 2, column 1)"},
	{"trailing text", "{} x", "JSON not well-formed. (line 1, column 4)"},
	{"leading zero", `{"a": 01}`, "JSON not well-formed"},
	{"bad escape", `{"a": "\d"}`, "JSON not well-formed"},
	{"smart quotes", "{“a”: 1}", "invalid character '“'"},
	{"tab", "a:\n\tb: 1", "indent with spaces, not tabs. (line 2)"},
	{"bad YAML", "a: b\nc: d: e", "YAML not well-formed: mapping values are not allowed in this context. (line 2)"},
	{"two documents", "a: 1\n---\nb: 2", "a single document. (line 2)"},
	{"alias", "a: &a [x, x]\nb: &b [*a, *a]", "YAML aliases are not allowed in CloudFormation templates (line 2)"},
	{"merge", "a: {<<: {b: 1}}", "YAML aliases are not allowed"},
	{"unknown tag", "a: !Embed x", "unknown tag !Embed"},
	{"binary", "a: !!binary eA==", "unknown tag !!binary"},
	{"unquoted dynamic reference", "a: {{resolve:ssm:x}}", "map keys must be strings"},
	{"deep JSON", `{"a":` + strings.Repeat("[", 100_000), "nested more than"},
	{"deep YAML", "a: " + strings.Repeat("[", 1000) + strings.Repeat("]", 1000), "nested more than"},
	{"deeper YAML", "a: " + strings.Repeat("[", 100_000), "YAML not well-formed"},
	{"no resources", "Description: x", "At least one Resources member must be defined."},
	{"unknown section", oneResource + "Output: {}", "Invalid template property or properties [Output] (line 2)"},
	{"version", oneResource + "AWSTemplateFormatVersion: 2012-10-17", "not a supported value"},
	{"description", oneResource + "Description: [x]", "Every Description member must be a string."},
	{"long description", oneResource + "Description: " + strings.Repeat("x", 1025), "greater than 1024"},
	{"section is a list", oneResource + "Outputs: [x]", "Any Outputs member must be an object."},
	{"resource is a string", "Resources: {R: x}", "Any Resources member must be an object."},
	{"no type", "Resources: {A: {}}", "[/Resources/A] Every Resources object must contain a Type member."},
	{"empty transform", "Fn::Transform: []", "must name a transform"},
	{"computed transform", oneResource + "Transform: !Ref X", "name of a transform must be a string"},
	{"parameter name", oneResource + "Parameters: {AWS::NoValue: {Type: String}}",
		"Parameter name AWS::NoValue is non alphanumeric."},
	{"parameter without type", oneResource + "Parameters: {P: {}}", "must contain a Type member"},
	{"parameter type", oneResource + "Parameters: {P: {Type: Boolean}}", "Unrecognized parameter type: Boolean"},
	{"parameter property", oneResource + "Parameters: {P: {Type: String, Defualt: x}}", "property 'Defualt'"},
	{"list default", oneResource + "Parameters: {P: {Type: String, Default: [x]}}", "Default member must be a string"},
	{"bound", oneResource + "Parameters: {P: {Type: Number, MinValue: x}}", "MinValue member must be a number"},
	{"many parameters", oneResource + "Parameters:\n" + repeated(201, " P%d: {Type: String}\n"), "parameters, 201,"},
}

func TestParseErrors(t *testing.T) {
	t.Parallel()
	for _, tt := range parseErrorTests {
		t.Run(tt.name, func(t *testing.T) {
			_, err := Parse([]byte(tt.body))
			wantFault(t, err, tt.want)
		})
	}
}

func TestDocument(t *testing.T) {
	t.Parallel()
	d, err := Parse([]byte(`AWSTemplateFormatVersion: 2010-09-09
Description: demo
Transform: [AWS::LanguageExtensions]
Metadata: {A: !Ref B}
Parameters:
  Z: {Type: Number, Default: 1.10, NoEcho: "True", AllowedValues: [1.10, 2]}
  A: {Type: String}
Resources:
  Fn::ForEach::X: [X, [a], {"R${X}": {Type: T}}]
  R:
    Type: T
    Condition: Never
    Properties:
      One:
        - x
      Fn::Transform: {Name: AWS::Include, Parameters: {Location: x}}
`))
	if err != nil {
		t.Fatal(err)
	}
	z := d.Parameters[0]
	got := encode(t, []any{d.Description, d.Transforms, d.Metadata, z.Name, z.Default, z.NoEcho, z.AllowedValues,
		d.Parameters[1].Default})
	want := `["demo",["AWS::LanguageExtensions","AWS::Include"],{"A":{"Ref":"B"}},"Z","1.10",true,["1.10","2"],null]`
	if got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	declared := []Declared{{Name: "R", Type: "T", Line: 10, Conditional: true, Properties: map[string]int{"One": 14}}}
	if got := d.Resources(); !reflect.DeepEqual(got, declared) {
		t.Errorf("Resources() = %v, want %v", got, declared)
	}
	wantFault(t, d.Check(), "")
}

func TestLineOf(t *testing.T) {
	t.Parallel()
	for _, body := range []string{
		"Resources: {R: {Type: T,\nProperties: {\nA:\n[x,\n{B: !Ref AWS::Region}]}}}",
		"{\"Resources\": {\"R\": {\"Type\": \"T\",\n\"Properties\": {\n\"A\":\n[\"x\",\n" +
			"{\"B\": {\"Ref\": \"AWS::Region\"}}]}}}}",
	} {
		r := mustBind(t, body).Resource("R")
		p := r.Properties
		got := []int{p.LineOf(), p.LineOf("A"), p.LineOf("A", "0"), p.LineOf("A", "1", "B", "Ref"), p.LineOf("A", "7"),
			p.LineOf("Missing", "A"), r.Metadata.Member("A").LineOf("B")}
		if want := []int{2, 3, 4, 5, 3, 2, 0}; !reflect.DeepEqual(got, want) {
			t.Errorf("lines = %v, want %v in\n%s", got, want, body)
		}
	}
}
