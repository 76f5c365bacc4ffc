package protocol

import (
	"bytes"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"eucad/api/catalog"
)

type sample struct {
	Name   *string           `required:"true" min:"1" max:"3" pattern:"[a-zé]+"`
	Secret *string           `max:"1" sensitive:"true"`
	Count  *int64            `min:"0" max:"9"`
	Kinds  []string          `max:"2" item.enum:"a,b"`
	Labels map[string]string `key.max:"1"`
	Data   []byte            `max:"2"`
	When   *time.Time
	Remote *bool `unsupported:"true"`
	Parts  []sample
}

const whole = `{"Name":"ééé","Secret":"\"","Count":0,"Kinds":["a","b"],"Data":"AAA=","When":1.5,"Remote":false,` +
	`"Parts":[{"Name":"b"}]}`

func TestValidate(t *testing.T) {
	t.Parallel()
	for body, want := range map[string]string{
		whole:                              "valid input",
		`{"Name":"a","Other":null}`:        "valid input",
		`{}`:                               "Value null at 'name' failed to satisfy constraint: Member must not be null",
		`{"Name":""}`:                      "length greater than or equal to 1",
		`{"Name":"abcd"}`:                  "Value 'abcd' at 'name'",
		`{"Name":"a1"}`:                    "pattern: [a-zé]+",
		`{"Name":"\ufeffa"}`:               "byte order mark",
		`{"Name":"a","Secret":"xy"}`:       "Value at 'secret'",
		`{"Name":"a","Count":-1}`:          "value greater than or equal to 0",
		`{"Name":"a","Kinds":["a","c"]}`:   "'kinds.2.member' failed to satisfy constraint: Member must satisfy enum",
		`{"Name":"a","Labels":{"ab":"c"}}`: "'ab' at 'labels'",
		`{"Name":"a","Data":"AAAA"}`:       "length less than or equal to 2",
		`{"Name":"a","Parts":[{}]}`:        "'parts.1.member.name'",
		`{"Name":"a","Remote":true}`:       "Remote is not supported",
		`{"Name":"a","Other":1}`:           "Other is not supported",
		`{"Name":"a","name":"b"}`:          "given twice",
		`{"Count":1.5}`:                    "Count has the wrong type",
		`{"Kinds":[null]}`:                 "Kinds has the wrong type",
		`[]`:                               "wrong type",
	} {
		in, got := new(sample), "valid input"
		if err := DecodeJSON([]byte(body), in); err != nil {
			got = err.Error()
		} else if v := Validate(in); v != nil {
			got = v.Message()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", body, got, want)
		}
	}
}

func TestInternalInputsArriveWhole(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"iam", "kms"} {
		var sent, got sample
		err := DecodeJSON([]byte(whole), &sent)
		if err == nil {
			err = Internal("id", &Model{API: catalog.Find(name)}, "Do", &sent).Decode(&got)
		}
		if err != nil || !reflect.DeepEqual(got, sent) || string(EncodeJSON(&got)) != whole {
			t.Errorf("%s: %s, %v", name, EncodeJSON(&got), err)
		}
	}
}

func FuzzJSON(f *testing.F) {
	f.Add([]byte(whole))
	f.Add([]byte(`{"Labels":{"a":"<","":"\u0000"},"Parts":[]}`))
	f.Fuzz(func(t *testing.T, body []byte) {
		var first, second sample
		if DecodeJSON(body, &first) != nil {
			return
		}
		Validate(&first)
		text := EncodeJSON(&first)
		if err := DecodeJSON(text, &second); err != nil || !bytes.Equal(EncodeJSON(&second), text) {
			t.Errorf("%s became %s, %v", text, EncodeJSON(&second), err)
		}
	})
}

func FuzzMatches(f *testing.F) {
	patterns := map[string]*regexp.Regexp{}
	for _, p := range []string{`[\w+=,.@-]+`, `^[\p{L}\p{Z}_]*$`, `\S+`, `[\S\s]*`, `(/)|(/[!-~]+/)`, `[a-z]+\$`} {
		patterns[p] = regexp.MustCompile(`^(?:` + p + `)$`)
	}
	for _, s := range []string{"", "a-b", "é ", "/a/", "a\n", "a$", "\xff"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		for pattern, re := range patterns {
			if Matches(pattern, s) != re.MatchString(s) {
				t.Errorf("Matches(%#q, %q) differs from package regexp", pattern, s)
			}
		}
	})
}
