// Package javaregexp matches values against the Java regular expressions that AWS's APIs take, at a bounded cost.
package javaregexp

import (
	"errors"
	"regexp"
	"regexp/syntax"
	"strings"
	"time"

	"github.com/dlclark/regexp2/v2"
)

// Limits on matching one parameter value against its AllowedPattern.
const (
	maxMatchSteps  = 4 << 20                // of the standard engine: instructions times bytes of input
	patternTimeout = 250 * time.Millisecond // of the backtracking engine
)

// posixClasses are Java's names of ASCII classes, with the ranges that they stand for.
var posixClasses = map[string]string{
	"Lower": "a-z", "Upper": "A-Z", "ASCII": `\x00-\x7f`, "Alpha": "a-zA-Z", "Digit": "0-9", "Alnum": "a-zA-Z0-9",
	"Punct": `\x21-\x2f\x3a-\x40\x5b-\x60\x7b-\x7e`, "Graph": `\x21-\x7e`, "Print": `\x20-\x7e`, "Blank": ` \t`,
	"Cntrl": `\x00-\x1f\x7f`, "XDigit": "0-9a-fA-F", "Space": `\t-\r `,
}

// fromJava rewrites the classes of Java's regular expressions that neither of our engines knows.
func fromJava(pattern string) string {
	var b strings.Builder
	inClass := false
	for i := 0; i < len(pattern); i++ {
		c := pattern[i]
		if rest, ok := strings.CutPrefix(pattern[i:], `\p{`); ok {
			if name, _, _ := strings.Cut(rest, "}"); posixClasses[name] != "" {
				if inClass {
					b.WriteString(posixClasses[name])
				} else {
					b.WriteString("[" + posixClasses[name] + "]")
				}
				i += len(`\p{`) + len(name)
				continue
			}
		}
		b.WriteByte(c)
		switch {
		case c == '\\' && i+1 < len(pattern):
			i++
			b.WriteByte(pattern[i])
		case c == '[' || c == ']':
			inClass = c == '['
		}
	}
	return b.String()
}

// instructions estimates the size of the standard engine's program, which unrolls counted repetitions.
func instructions(re *syntax.Regexp) int {
	n := 1
	if re.Op == syntax.OpLiteral {
		n = len(re.Rune)
	}
	for _, sub := range re.Sub {
		n += instructions(sub)
	}
	return n * max(re.Min, re.Max, 1)
}

// Compile returns a test of whole strings that have at most size bytes in total. It prefers the standard engine,
// whose work is predictable, and uses the backtracking one for lookarounds, backreferences and huge repetitions.
func Compile(pattern string, size int) (func(string) (bool, error), error) {
	if pattern == "" {
		return func(string) (bool, error) { return true, nil }, nil
	}
	pattern = `\A(?:` + fromJava(flattenClasses(pattern)) + `)\z`
	const compileSteps = 100 // compiling an instruction costs about as much as running it this often
	tree, err := syntax.Parse(pattern, syntax.Perl)
	if err == nil && instructions(tree) <= maxMatchSteps/(size+compileSteps) {
		re, err := regexp.Compile(pattern)
		return func(s string) (bool, error) { return re.MatchString(s), nil }, err
	}
	re, err := regexp2.Compile(pattern, regexp2.RE2)
	if err != nil {
		return nil, err
	}
	deadline := time.Now().Add(patternTimeout) // shared by the items of a list
	return func(s string) (bool, error) {
		if re.MatchTimeout = time.Until(deadline); re.MatchTimeout <= 0 {
			return false, errors.New("match timeout")
		}
		return re.MatchString(s)
	}, nil
}
