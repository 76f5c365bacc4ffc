// Package textfield lets a form edit stored text without changing it by accident. Browsers drop the line breaks
// of a one-line input, and convert those of a text area.
package textfield

import (
	"strings"
	"unicode"

	"eucad/api/console/page"
	"eucad/api/console/ui"
)

// With returns f with stored as its value, as a text area if stored has line breaks.
func With(f ui.Field, stored string) ui.Field {
	if f.Value = stored; strings.ContainsAny(stored, "\r\n") {
		f.Type = ui.TextArea
	}
	return f
}

// Unchanged reports whether the user has posted a field of With as it was shown.
func Unchanged(r *page.Request, name, stored string) bool {
	return r.Text(name) == page.AsParsed(stored)
}

// Value returns stored if the field is Unchanged, and otherwise the input without blanks at its ends.
func Value(r *page.Request, name, stored string) string {
	if Unchanged(r, name, stored) {
		return stored
	}
	return strings.TrimSpace(r.Text(name))
}

// CheckName returns an error for the field of a new resource's name if that has a character other than ASCII letters,
// digits and those in others. The APIs' own messages quote a regular expression.
func CheckName(r *page.Request, field, others string) error {
	for _, c := range r.Value(field) {
		if c > unicode.MaxASCII || !unicode.IsLetter(c) && !unicode.IsDigit(c) && !strings.ContainsRune(others, c) {
			return page.Invalid(field, "A name cannot contain %q. Use letters from A to Z, digits and %s", string(c),
				strings.Join(strings.Split(others, ""), " "))
		}
	}
	return nil
}
