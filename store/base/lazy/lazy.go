// Package lazy defers work that would otherwise cost every eucad process time and memory at its start.
package lazy

import (
	"regexp"
	"sync"
)

// A Pattern returns a regular expression, which it compiles at the first call.
type Pattern func() *regexp.Regexp

// Regexp is regexp.MustCompile for package variables. A counted repeat such as {1,128} compiles to over 100 KiB.
func Regexp(expr string) Pattern {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(expr) })
}

// MatchString reports whether s contains a match.
func (p Pattern) MatchString(s string) bool { return p().MatchString(s) }
