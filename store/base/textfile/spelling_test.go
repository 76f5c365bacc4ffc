package textfile

import (
	"fmt"
	"strings"
	"testing"
)

func TestWholeNumbersAndUndecodedJSON(t *testing.T) {
	for in, want := range map[string]string{
		`[60.0, 1e3, 2.50E+1, -4.00, 7]`: "[60 1000 25 -4 7] <nil>",
		"[1e9,\n1.5,\n1,\n1]":            "line 2: the value must be a whole number",
		`[16.000]`:                       "must be a whole number",
		`[1e300]`:                        "must be a whole number",
		"\ufeff[1]":                      "byte order mark",
		"\xff\xfe[\x00]\x00":             "UTF-16",
		"[\x00]\x00":                     "UTF-16",
	} {
		var v []int
		_, err := File{Text: in}.JSON(&v)
		if got := fmt.Sprint(v, err); !strings.Contains(got, want) {
			t.Errorf("%q: %s, want %s", in, got, want)
		}
	}
}
