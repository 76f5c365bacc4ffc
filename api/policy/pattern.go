package policy

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// A pattern is a sequence of characters and wildcards. Wildcards are not the characters * and ?,
// so that the value of a variable never acts as one.
type pattern []rune

const (
	anyText rune = -1 - iota
	anyCharacter
)

// Match reports whether text matches a pattern in which * is any text and ? any one character.
func Match(wildcards, text string) bool {
	if !strings.Contains(wildcards, "?") {
		return matchStars(wildcards, text)
	}
	var m matcher
	return m.matches(withWildcards([]rune(wildcards)), []rune(text))
}

// matchStars is Match for a pattern without ?. The leftmost match of each segment between two
// stars leaves the most text for the others, so it never backtracks.
func matchStars(wildcards, text string) bool {
	first, wildcards, starred := strings.Cut(wildcards, "*")
	text, ok := strings.CutPrefix(text, first)
	if !starred {
		return ok && text == ""
	}
	for ok {
		segment, rest, more := strings.Cut(wildcards, "*")
		if !more {
			return strings.HasSuffix(text, segment)
		}
		_, text, ok = strings.Cut(text, segment)
		wildcards = rest
	}
	return false
}

func withWildcards(text []rune) pattern {
	for i, r := range text {
		switch r {
		case '*':
			text[i] = anyText
		case '?':
			text[i] = anyCharacter
		}
	}
	return text
}

// A matcher holds the buffers for matching patterns.
type matcher struct {
	masks   []uint64
	offsets map[rune]int // of each character's mask
}

// matches is matchStars for any pattern.
func (m *matcher) matches(p pattern, text []rune) bool {
	star := slices.Index(p, anyText)
	if star < 0 {
		return p.equals(text)
	}
	if star > len(text) || !p[:star].equals(text[:star]) {
		return false
	}
	for text = text[star:]; ; {
		p = p[star+1:]
		if star = slices.Index(p, anyText); star < 0 {
			return len(p) <= len(text) && p.equals(text[len(text)-len(p):])
		}
		end := m.search(p[:star], text)
		if end < 0 {
			return false
		}
		text = text[end:]
	}
}

// equals matches a pattern without stars.
func (p pattern) equals(text []rune) bool {
	return slices.EqualFunc(p, text, func(want, has rune) bool { return want == has || want == anyCharacter })
}

// search returns where the first match of a segment without stars ends, or -1. It is the shift-and
// algorithm: it reads each character of text once, and compares it with 64 of the segment in one step.
func (m *matcher) search(segment pattern, text []rune) int {
	if len(segment) == 0 {
		return 0
	}
	if len(segment) > len(text) {
		return -1
	}
	if m.offsets == nil {
		m.offsets = map[rune]int{}
	}
	clear(m.offsets)
	words := (len(segment) + 63) / 64
	m.masks = m.masks[:0]
	addMask := func() int {
		for range words {
			m.masks = append(m.masks, 0)
		}
		return len(m.masks) - words
	}
	addMask() // at offset 0, for the characters that the segment lacks
	state := addMask()
	for i, r := range segment {
		if m.offsets[r] == 0 {
			m.offsets[r] = addMask()
		}
		m.masks[m.offsets[r]+i/64] |= 1 << (i % 64)
	}
	wild, last := m.offsets[anyCharacter], len(segment)-1
	for i, r := range text {
		mask, carry := m.offsets[r], uint64(1)
		for w := range words {
			was := m.masks[state+w]
			m.masks[state+w], carry = (was<<1|carry)&(m.masks[mask+w]|m.masks[wild+w]), was>>63
		}
		if m.masks[state+last/64]&(1<<(last%64)) != 0 {
			return i + 1
		}
	}
	return -1
}

// appendCharacters splits text into the units that ? matches. Each invalid byte stays distinct.
func (e *evaluation) appendCharacters(out []rune, text string) []rune {
	for len(text) > 0 {
		r, size := utf8.DecodeRuneInString(text)
		if r >= utf8.RuneSelf && size == 1 {
			r, size = utf8.MaxRune+rune(text[0]), 1
		}
		out, text = append(out, r), text[size:]
	}
	return out
}

// like reports whether text matches p.
func (e *evaluation) like(p pattern, text string) bool {
	e.characters = e.appendCharacters(e.characters[:0], text)
	return e.matches(p, e.characters)
}
