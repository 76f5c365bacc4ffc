package template

import (
	"strings"
	"testing"
)

func TestParameterCheck(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ declaration, value, want string }{
		{"Type: String", "", ""},
		{"Type: String", strings.Repeat("x", 4097), "longer than 4096"},
		{"Type: Number", "-1.5e3", ""},
		{"Type: Number", "hunter2", "Parameter 'P' must be a number."},
		{"Type: Number", "NaN", "must be a number."},
		{"Type: Number", "", "must be a number."},
		{"Type: Number, MinValue: 1, MaxValue: '3'", "3", ""},
		{"Type: Number, MinValue: 1", "0.5", "must be a number not less than 1"},
		{"Type: Number, MaxValue: 1", "2", "must be a number not greater than 1"},
		{"Type: Number, AllowedValues: [1.0]", "1", ""},
		{"Type: List<Number>", "1, 2", ""},
		{"Type: List<Number>", "1,x", "must be a number."},
		{"Type: String, MinLength: 2, MaxLength: 2", "éé", ""},
		{"Type: String, MinLength: 8", "hunter2", "must contain at least 8 characters"},
		{"Type: String, MaxLength: 2", "hunter2", "must contain at most 2 characters"},
		{"Type: String, AllowedValues: [a]", "hunter2", "Parameter 'P' must be one of AllowedValues"},
		{"Type: String, AllowedValues: [yes, no]", "true", ""},
		{"Type: CommaDelimitedList, AllowedValues: [a, b]", "b, a", ""},
		{"Type: CommaDelimitedList, AllowedValues: [a, b]", "a,c", "AllowedValues"},
		{"Type: CommaDelimitedList, AllowedPattern: '[a-z]'", "a,b", ""},
		{"Type: String, AllowedPattern: 'a|b'", "ab", "must match pattern a|b"},
		{"Type: String, AllowedPattern: '^a$'", "a\n", "must match"},
		{"Type: String, AllowedPattern: a, ConstraintDescription: be an a", "hunter2",
			"Parameter P failed to satisfy constraint: be an a"},
		{`Type: String, AllowedPattern: '(?=.*\d)(?!x).{4,}'`, "hunter2", ""},
		{`Type: String, AllowedPattern: '(?=.*\d).*'`, "hunter", "must match"},
		{`Type: String, AllowedPattern: '\p{Alpha}+[\p{Digit}_]\p{L}'`, "ab_é", ""},
		{`Type: String, AllowedPattern: '[\u0020-\u007e]{1,2048}'`, "a b", ""},
		{"Type: String, AllowedValues: [yes, no], NoEcho: false", "yes", "AllowedValues [true, false]. YAML reads"},
		{"Type: String, AllowedPattern: '[a-z&&[^b]]+'", "ac", ""},
		{"Type: String, AllowedPattern: '[a-z&&[^b]]+'", "ab", "must match"},
		{`Type: String, AllowedPattern: '[\p{Lower}[0-9]^é]+'`, "a1^é", ""},
		{"Type: String, AllowedPattern: '[^a[0-9]]'", "1", "must match"},
		{"Type: String, AllowedPattern: '[^a[0-9]]'", "b", ""},
		{`Type: String, AllowedPattern: '[a[\]]+[0-9]'`, "[a]1", ""},
		{"Type: String, AllowedPattern: '[[:alpha:]]+'", "xyz", ""},
		{"Type: String, AllowedPattern: '('", "", "not a valid regular expression"},
		{"Type: String, AllowedPattern: '(a+)+b'", strings.Repeat("a", 4000), "must match"},
		{`Type: String, AllowedPattern: '(?=a)(a|aa|\1)+\1[bc]'`, strings.Repeat("a", 100) + "!b", "takes too long"},
		{"Type: 'AWS::SSM::Parameter::Value<List<String>>', AllowedValues: [/a]", "/a", ""},
	} {
		t.Run(tt.declaration, func(t *testing.T) {
			d, err := Parse([]byte(oneResource + "Parameters: {P: {NoEcho: true, " + tt.declaration + "}}"))
			if err != nil {
				t.Fatal(err)
			}
			err = d.Parameters[0].Check(tt.value)
			wantFault(t, err, tt.want)
			if err != nil && strings.Contains(err.Error(), "hunter2") {
				t.Errorf("the error quotes the value: %v", err)
			}
		})
	}
}

func TestKind(t *testing.T) {
	t.Parallel()
	const vpc = "AWS::EC2::VPC::Id"
	for name, want := range map[string]Kind{
		"String":                    {},
		"CommaDelimitedList":        {List: true},
		"List<Number>":              {List: true},
		"List<" + vpc + ">":         {List: true, AWS: vpc},
		"AWS::SSM::Parameter::Name": {AWS: "AWS::SSM::Parameter::Name"},

		"AWS::SSM::Parameter::Value<String>":             {SSM: true},
		"AWS::SSM::Parameter::Value<CommaDelimitedList>": {SSM: true, List: true},
		"AWS::SSM::Parameter::Value<List<" + vpc + ">>":  {SSM: true, List: true, AWS: vpc},
	} {
		if got := (&Parameter{Type: name}).Kind(); got != want {
			t.Errorf("Kind of %s = %+v, want %+v", name, got, want)
		}
	}
}
