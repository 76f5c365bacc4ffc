package ssm

import (
	"regexp"
	"regexp/syntax"

	"eucad/store/cloud"
	"eucad/store/module/ssm"
)

// A match can visit every element of the pattern for each byte of the value.
const (
	maxPatternSteps = 5_000_000
	compileSteps    = 256 // for each element, so that a short value does not admit a huge pattern
)

// checkPattern checks that the allowed pattern matches the whole value.
func checkPattern(v ssm.Version) error {
	if v.AllowedPattern == "" {
		return nil
	}
	parsed, err := syntax.Parse(v.AllowedPattern, syntax.Perl)
	if err == nil && elements(parsed) > maxPatternSteps/(len(v.Value)+compileSteps) {
		return cloud.Faultf("InvalidAllowedPatternException", "The allowed pattern is too complex for a value of %d "+
			"bytes. Use * or + instead of large counts such as {0,1000}.", len(v.Value))
	}
	pattern, err := regexp.Compile(v.AllowedPattern)
	if err != nil {
		return cloud.Faultf("InvalidAllowedPatternException", "The allowed pattern is not valid RE2 syntax: %v", err)
	}
	pattern.Longest()
	if pattern.FindString(v.Value) != v.Value {
		return cloud.Faultf("ParameterPatternMismatchException",
			"Parameter value, cannot be validated against allowedPattern: %s", v.AllowedPattern)
	}
	return nil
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
