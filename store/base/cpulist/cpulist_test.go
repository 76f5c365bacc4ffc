package cpulist

import (
	"slices"
	"testing"
)

func TestParse(t *testing.T) {
	for text, want := range map[string]string{
		"0": "0", "0-3\n": "0-3", "9, 1-2,2-4,8": "1-4,8-9", "8191": "8191",
		"": "", "1,": "", "3-1": "", "-1": "", "1-": "", "0-4000000000": "", "1 2": "", "0x1": "",
	} {
		if got, err := Parse(text); got.String() != want || (err != nil) != (want == "") {
			t.Errorf("Parse(%q) = %s, %v; want %q", text, got, err, want)
		}
	}
}

func TestBitmap(t *testing.T) {
	if got, want := (List{0, 7, 17}).Bitmap(), []byte{0x81, 0, 2}; !slices.Equal(got, want) {
		t.Errorf("Bitmap = %x, want %x", got, want)
	}
}
