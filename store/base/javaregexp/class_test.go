package javaregexp

import (
	"strings"
	"testing"
)

func FuzzFlattenClasses(f *testing.F) {
	f.Add(`[^a-z&&[^b]\][0-9]]+[]a]`)
	f.Fuzz(func(t *testing.T, pattern string) {
		if got := flattenClasses(pattern); len(got) > 10*len(pattern) || strings.Count(pattern, "[") < 2 && got != pattern {
			t.Errorf("%q became %q", pattern, got)
		}
	})
}
