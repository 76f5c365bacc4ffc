// Package inert makes tenants' text safe to show: in a terminal, in JSON logs and in spreadsheets.
package inert

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// active reports whether r can move the cursor, start a line, reorder text or hide in it. The two
// joiners are exempt, because Persian and emoji need them.
func active(r rune) bool {
	if r < 0x7f {
		return r < ' '
	}
	return unicode.In(r, unicode.Cc, unicode.Cf, unicode.Zl, unicode.Zp) && r != '\u200c' && r != '\u200d'
}

// Text removes control, line-breaking, bidirectional and invisible characters from s, except those in keep.
func Text(s, keep string) string {
	return strings.Map(func(r rune) rune {
		if active(r) && !strings.ContainsRune(keep, r) {
			return -1
		}
		return r
	}, s)
}

// JSON escapes those of the same characters that encoding/json leaves as they are. The value is unchanged.
func JSON(encoded []byte) []byte {
	unescaped := func(r rune) bool { return r >= 0x7f && active(r) }
	if !slices.ContainsFunc(encoded, func(b byte) bool { return b >= 0x7f }) || !bytes.ContainsFunc(encoded, unescaped) {
		return encoded
	}
	var out bytes.Buffer
	for _, r := range string(encoded) {
		if !unescaped(r) {
			out.WriteRune(r)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			fmt.Fprintf(&out, `\u%04x`, unit)
		}
	}
	return out.Bytes()
}

// formula matches where a spreadsheet may start a formula. In many locales it splits cells at semicolons,
// and then ignores the quotes of a cell that follows a comma.
var formula = regexp.MustCompile(`(^|;)([\pZ"]*[-=+@＝＋－＠])`)

// CSV returns one CSV record, with an apostrophe before anything that a spreadsheet could run as a formula.
func CSV(cells []string) string {
	out := make([]string, len(cells))
	for i, cell := range cells {
		out[i] = Text(cell, "")
		first, _ := utf8.DecodeRuneInString(out[i])
		if !unicode.IsLetter(first) && !unicode.IsDigit(first) || strings.Contains(cell, ";") { // traces have many cells
			out[i] = formula.ReplaceAllString(out[i], "$1'$2")
		}
		if strings.ContainsAny(out[i], `,;"`) || out[i] != strings.TrimSpace(out[i]) {
			out[i] = `"` + strings.ReplaceAll(out[i], `"`, `""`) + `"`
		}
	}
	return strings.Join(out, ",") + "\n"
}
