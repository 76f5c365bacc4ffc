package textfile

import (
	"encoding/pem"
	"errors"
	"strings"
	"unicode"
)

const typographicQuotes = "‘’“”„"

// IsInvisible reports whether r is one of the spaces and marks that come with text from web pages and word processors.
// The joiners that some scripts need are not among them.
func IsInvisible(r rune) bool {
	return r >= '\u00a0' && (r >= '\u2000' && r <= '\u200b' ||
		strings.ContainsRune("\u00a0\u00ad\u200e\u200f\u202a\u202c\u202f\u2060"+byteOrderMark, r))
}

// FirstInvisible returns the first such character of a text.
func FirstInvisible(text string) (rune, bool) {
	for _, r := range text {
		if IsInvisible(r) {
			return r, true
		}
	}
	return 0, false
}

// Trim removes the white space and the invisible characters around a pasted value.
func Trim(value string) string {
	return strings.TrimFunc(strings.TrimPrefix(value, misreadMark), func(r rune) bool {
		return unicode.IsSpace(r) || IsInvisible(r)
	})
}

// Stray returns an *Error for the first invisible character or typographic quote in the lines from first to last, or
// nil. Valid text can have them too, so it is for explaining a refusal.
func (f File) Stray(first, last int) error {
	line := 1
	for i, r := range f.Text {
		switch {
		case line > last:
			return nil
		case r == '\n':
			line++
		case line < first, r <= unicode.MaxASCII:
		case IsInvisible(r):
			return f.position(i).Errorf("invisible character %U", r)
		case strings.ContainsRune(typographicQuotes, r):
			return f.position(i).Errorf("typographic quotation mark %c", r)
		}
	}
	return nil
}

// Diagnose returns what pasting may have done to a value, or nil. It does not quote the value.
func Diagnose(value string) error {
	if err := CheckUTF8(value); err != nil {
		return err
	}
	if err := (File{Text: value}).Stray(1, len(value)); err != nil {
		return err
	}
	if trimmed := Trim(value); trimmed != value && trimmed != "" && !strings.Contains(trimmed, "\n") {
		return errors.New("the text starts or ends with a space or a line break")
	}
	return nil
}

// ErrPEMLayout is the error for a PEM block that encoding/pem would skip.
var ErrPEMLayout = errors.New("a PEM block is indented, incomplete, or has lost line breaks; " +
	"-----BEGIN and -----END must each start a line of its own")

// PEM returns the text if encoding/pem finds each of its blocks. A skipped one would be missing from a chain or a set
// of CAs without a word. Lines that start with # are comments.
func (f File) PEM() ([]byte, error) {
	missing := 0
	for _, line := range f.Lines() {
		missing += strings.Count(line.Text, "-----BEGIN")
	}
	for block, rest := pem.Decode([]byte(f.Text)); block != nil; block, rest = pem.Decode(rest) {
		missing--
	}
	if missing > 0 {
		return nil, Position{File: f.Name}.Errorf("%w", ErrPEMLayout)
	}
	return []byte(f.Text), nil
}
