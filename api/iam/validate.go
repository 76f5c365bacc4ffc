package iam

import (
	"fmt"
	"regexp"
	"slices"
	"unicode/utf8"

	"eucad/api/query"
	"eucad/store/cloud"
)

// A textRule is the length and pattern that IAM's API Reference gives a parameter.
type textRule struct {
	min, max int
	pattern  *regexp.Regexp
}

func newTextRule(minLength, maxLength int, pattern string) textRule {
	return textRule{minLength, maxLength, regexp.MustCompile(`^(?:` + pattern + `)$`)}
}

var (
	shortName       = newTextRule(1, 64, `[\w+=,.@-]+`) // of users and roles
	longName        = newTextRule(1, 128, `[\w+=,.@-]+`)
	pathRule        = newTextRule(1, 512, `/|/[!-~]+/`)
	pathPrefixRule  = newTextRule(1, 512, `/[!-\x7F]*`)
	descriptionRule = newTextRule(0, 1000, `[\t\n\r -~\xA1-\xFF]*`)
)

// check validates a parameter unless it is absent. Messages name parameters as in "userName".
func (r textRule) check(parameter string, value *string) error {
	if value == nil {
		return nil
	}
	switch n := utf8.RuneCountInString(*value); {
	case n < r.min:
		return invalidValue(parameter, *value, fmt.Sprint("have length greater than or equal to ", r.min))
	case n > r.max:
		return invalidValue(parameter, *value, fmt.Sprint("have length less than or equal to ", r.max))
	case !r.pattern.MatchString(*value):
		return invalidValue(parameter, *value, "satisfy regular expression pattern: "+r.pattern.String())
	}
	return nil
}

// checkRange validates a number unless it is absent.
func checkRange(parameter string, value *int64, low, high int64) error {
	if value != nil && (*value < low || *value > high) {
		return invalidValue(parameter, fmt.Sprint(*value), fmt.Sprintf("have value between %d and %d", low, high))
	}
	return nil
}

// checkEnum validates a choice unless it is absent.
func checkEnum(parameter string, value *string, allowed ...string) error {
	if value != nil && !slices.Contains(allowed, *value) {
		return invalidValue(parameter, *value, fmt.Sprint("satisfy enum value set: ", allowed))
	}
	return nil
}

// invalidValue repeats the value, so it must not be used for secrets.
func invalidValue(parameter, value, rule string) error {
	return cloud.Faultf("ValidationError",
		"1 validation error detected: Value '%s' at '%s' failed to satisfy constraint: Member must %s",
		cloud.Clip(value), parameter, rule)
}

// pathOrRoot returns a Path or PathPrefix parameter, or its default.
func pathOrRoot(path *string) string {
	if query.Val(path) == "" {
		return "/"
	}
	return *path
}
