package document

import (
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
)

// A match can visit every element of the pattern for each byte of the value.
const (
	maxPatternSteps = 5_000_000
	compileSteps    = 256 // for each element, so that a short value does not admit a huge pattern
)

// A matcher limits the total cost of one request's matches. Unlike Parameter Store's, a document's patterns must be
// RE2, because the agent checks them again with Go's engine.
type matcher struct{ steps int }

// match reports whether a pattern matches the whole value. The empty pattern allows any.
func (m *matcher) match(pattern, value string) (bool, error) {
	if pattern == "" {
		return true, nil
	}
	if parsed, err := syntax.Parse(pattern, syntax.Perl); err == nil {
		if m.steps += elements(parsed) * (len(value) + compileSteps); m.steps > maxPatternSteps {
			return false, errors.New("is too complex; use * or + instead of large counts such as {0,1000}")
		}
	}
	re, err := regexp.Compile(pattern)
	if err != nil {
		return false, fmt.Errorf("is not valid in RE2, which the agent uses: %w", err)
	}
	re.Longest()
	found := re.FindStringIndex(value)
	return found != nil && found[1]-found[0] == len(value), nil
}

// elements returns the size of a pattern with its counted repetitions written out.
func elements(re *syntax.Regexp) (n int) {
	if re.Op == syntax.OpLiteral {
		return len(re.Rune)
	}
	for _, sub := range re.Sub {
		n += elements(sub)
	}
	return 1 + n*max(1, re.Min, re.Max)
}
