// Package fold normalizes text for searching and sorting, so that case and accents do not matter.
//
// It follows no particular language: a cloud's users have many, and collation tables would enlarge the binary.
package fold

import (
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

// spellings has the letters that Unicode does not decompose.
var spellings = map[rune]string{'ß': "ss", 'æ': "ae", 'œ': "oe", 'ø': "o", 'ł': "l", 'đ': "d", 'ı': "i", 'ς': "σ"}

// Text returns s in lower case and without accents.
func Text(s string) string {
	if !strings.ContainsFunc(s, func(r rune) bool { return r > unicode.MaxASCII }) {
		return strings.ToLower(s)
	}
	var b strings.Builder
	for _, r := range strings.ToLower(norm.NFKD.String(s)) {
		if spelling, ok := spellings[r]; ok {
			b.WriteString(spelling)
		} else if r < 0x300 || r > 0x36f { // other combining marks, such as Devanagari's vowels, are not accents
			b.WriteRune(r)
		}
	}
	return norm.NFC.String(b.String())
}

// A Query is the folded words of a search.
type Query []string

// maxWords bounds the work for each text. The remaining words of a longer search count as one phrase.
const maxWords = 16

// NewQuery splits a search into words.
func NewQuery(search string) Query {
	words := strings.Fields(Text(search))
	if len(words) > maxWords {
		return append(words[:maxWords], strings.Join(words[maxWords:], " "))
	}
	return words
}

// Matches reports whether a result of Text contains every word, in any order.
func (q Query) Matches(folded string) bool {
	for _, word := range q {
		if !strings.Contains(folded, word) {
			return false
		}
	}
	return true
}
