package hostlist

import (
	"slices"
	"strings"
	"testing"
)

func TestExpand(t *testing.T) {
	for list, want := range map[string]string{
		"n1": "n1", "n[08-10,3],gpu": "n08 n09 n10 n3 gpu", "n[9-10].hpc": "n9.hpc n10.hpc",
		"r[1-2]n[1-2]": "r1n1 r1n2 r2n1 r2n2",
	} {
		if got, err := Expand(list); err != nil || strings.Join(got, " ") != want {
			t.Errorf("Expand(%q) = %q, %v; want %s", list, got, err, want)
		}
	}
	for list, want := range map[string]string{
		"": "empty", "a,": "empty", "n[1": "brackets", "n]1]": "brackets", "n[]": "not a number", "n[2-1]": "ascending",
		"n[[1]]": "not a number", "n[1-2],n2": "twice", "n[0-4000000000]": "more than", "[1-99][1-99]": "more than",
		"a[1-1024],b": "more than", strings.Repeat("n", 300): "too long",
	} {
		if _, err := Expand(list); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Expand(%q): %v, want %q", list, err, want)
		}
	}
}

func FuzzExpand(f *testing.F) {
	f.Add("r[1-2]n[01-16,20],gpu")
	f.Fuzz(func(t *testing.T, list string) {
		names, err := Expand(list)
		if again, _ := Expand(strings.Join(names, ",")); err == nil && (len(names) == 0 || !slices.Equal(again, names)) {
			t.Errorf("%q expands to %q, and that to %q", list, names, again)
		}
	})
}
