package inert

import (
	"encoding/json"
	"testing"
)

const hostile = "a\x1b[2J\u009b\x7f\r\n\t\u2028\u202e\u2066\u200b\U000e0041é\u200db"

func TestText(t *testing.T) {
	t.Parallel()
	if got, want := Text(hostile+"\xff", "\t"), "a[2J\té\u200db\ufffd"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestJSONKeepsTheValue(t *testing.T) {
	t.Parallel()
	encoded, _ := json.Marshal(hostile)
	out := string(JSON(encoded))
	var back string
	if err := json.Unmarshal([]byte(out), &back); err != nil || back != hostile || Text(out, "") != out {
		t.Errorf("%q decodes to %q, %v", out, back, err)
	}
}

func TestCSVHasNoFormulas(t *testing.T) {
	t.Parallel()
	for cell, want := range map[string]string{
		"t3.micro":     "t3.micro",
		"in-use a=b":   "in-use a=b",
		"=1+1":         "'=1+1",
		"\t\r@SUM(A1)": "'@SUM(A1)",
		" -2+3":        "' -2+3",
		"＝1":           "'＝1",
		"a;=1+1;b":     `"a;'=1+1;b"`,
		`a;"+1";-1`:    `"a;'""+1"";'-1"`,
		"a,b\n=1":      `"a,b=1"`,
	} {
		if got := CSV([]string{"x", cell}); got != "x,"+want+"\n" {
			t.Errorf("%q: got %q, want %s", cell, got, want)
		}
	}
}
