package dns

import (
	"errors"
	"regexp"
	"strings"

	"eucad/api/console/page"
	"eucad/store/cloud"
)

const invalidBatch = "InvalidChangeBatch"

// encountered matches AWS's wording for a malformed name or value, and captures the reason and the input.
var encountered = regexp.MustCompile(`\w+ \(([^()]+)\) encountered with '(.*?)'(?:'?\]?$|'?, )`)

// plain rewords Route 53's errors, which nest codes and brackets. A malformed name is blamed on nameField.
func plain(err error, nameField string) error {
	f, ok := errors.AsType[*cloud.Fault](err)
	if !ok {
		return err
	}
	m := encountered.FindStringSubmatch(f.Msg)
	switch {
	case m != nil && strings.Contains(f.Msg, "Invalid Resource Record: 'FATAL problem: "+m[0]):
		return page.Invalid("Values", "%s: %s", m[1], m[2])
	case m != nil && strings.HasPrefix(m[0], "UnsupportedCharacter"):
		return page.Invalid(nameField, "A DNS name cannot have spaces, or characters outside ASCII: %s", m[2])
	case m != nil:
		return page.Invalid(nameField, "%s: %s", m[1], m[2])
	case f.Code == invalidBatch && strings.HasSuffix(f.Msg, "but it already exists]"):
		return page.Invalid(nameField, "A record with this name and type already exists. Edit that one instead.")
	case f.Code == invalidBatch:
		return page.Reworded(err, strings.TrimSuffix(strings.TrimPrefix(f.Msg, "["), "]"))
	}
	return err
}
