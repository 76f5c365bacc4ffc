package postgres

import (
	"bytes"
	"strings"
	"testing"
	"unicode/utf8"
)

func FuzzText(f *testing.F) {
	for _, s := range []string{"", "a\x00", "\xff", escape + "41", escape[:3], "'?' ?3 ? --?"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		stored := EncodeText(s)
		if !utf8.Valid(stored) || bytes.IndexByte(stored, 0) >= 0 || string(decodeText(stored)) != s {
			t.Errorf("%q is stored as %q and read as %q", s, stored, decodeText(stored))
		}
		if got := numberPlaceholders(s); !strings.Contains(s, "?") && got != s {
			t.Errorf("a statement without placeholders changed from %q to %q", s, got)
		}
	})
}
