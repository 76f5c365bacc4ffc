package fold

import (
	"strings"
	"testing"
)

func TestMatches(t *testing.T) {
	for _, tt := range []struct {
		search, text string
		want         bool
	}{
		{"", "anything", true},
		{"cafe", "Café", true},
		{"CAFÉ", "cafe\u0301", true},
		{"strasse lodz", "Łódź Straße", true},
		{"istanbul", "İstanbul", true},
		{"web", "ＷＥＢ", true},
		{" running  web ", "web-1\nrunning", true},
		{"web stopped", "web-1\nrunning", false},
		{"か", "が", false},
		{strings.Repeat("a ", maxWords) + "b", "a", false},
	} {
		if got := NewQuery(tt.search).Matches(Text(tt.text)); got != tt.want {
			t.Errorf("%q matches %q: %v, want %v", tt.search, tt.text, got, tt.want)
		}
	}
}
