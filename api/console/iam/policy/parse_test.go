package policy

import (
	"testing"

	"eucad/api/iam/wire"
)

func FuzzContextEntries(f *testing.F) {
	f.Add("aws:TagKeys=a\n\naws:TagKeys = b=c\n")
	f.Fuzz(func(t *testing.T, text string) {
		if entries, err := contextEntries(text); err != nil && len(entries) > 0 {
			t.Errorf("refused %q, but returned %v", text, entries)
		}
	})
}

// FuzzExcerpt tries any positions, because a policy can change between the simulation and the reading.
func FuzzExcerpt(f *testing.F) {
	f.Add("{\n {\"é\": 1}\n}", uint8(2), uint8(2), uint8(2), uint8(9))
	f.Add("", uint8(9), uint8(9), uint8(0), uint8(0))
	f.Fuzz(func(t *testing.T, document string, line, column, endLine, endColumn uint8) {
		got := excerpt(document, wire.Position{Line: new(int64(line)), Column: new(int64(column))},
			wire.Position{Line: new(int64(endLine)), Column: new(int64(endColumn))})
		if n := len([]rune(got)); n > maxExcerpt+1 {
			t.Errorf("the excerpt has %d characters", n)
		}
	})
}
