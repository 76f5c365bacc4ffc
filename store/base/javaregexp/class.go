package javaregexp

import "strings"

const maxClassDepth = 8

// flattenClasses rewrites Java's nested classes, such as [a-z[0-9]] and [a-z&&[^b]], as alternatives and lookaheads.
// It leaves alone a pattern whose inner brackets have another meaning here, such as [[:alpha:]] or an unpaired one.
func flattenClasses(pattern string) string {
	if strings.Contains(pattern, `\Q`) {
		return pattern
	}
	var b strings.Builder
	for rest := pattern; rest != ""; {
		piece, after := cutCharacter(rest)
		if piece == "[" {
			if piece, after = cutClass(rest, 0); piece == "" {
				return pattern
			}
		}
		b.WriteString(piece)
		rest = after
	}
	return b.String()
}

// cutCharacter takes a byte, with the backslash before it, from a text that is not empty.
func cutCharacter(s string) (c, rest string) {
	if s[0] == '\\' && len(s) > 1 {
		return s[:2], s[2:]
	}
	return s[:1], s[1:]
}

// cutClass translates the class at the start of s. It returns "" if that is not one of Java's.
func cutClass(s string, depth int) (class, rest string) {
	rest, negated := strings.CutPrefix(s[1:], "^")
	var union []string // of the operand after the last &&
	var plain, lookaheads strings.Builder
	endPlain := func() {
		if plain.Len() > 0 {
			union = append(union, "["+plain.String()+"]")
		}
		plain.Reset()
	}
	nested := false
	for first := true; first || !strings.HasPrefix(rest, "]"); first = false {
		var piece string
		switch {
		case rest == "", depth > maxClassDepth, strings.HasPrefix(rest, "[:"), strings.HasPrefix(rest, "[]"):
			return "", ""
		case rest[0] == '[':
			if piece, rest = cutClass(rest, depth+1); piece == "" {
				return "", ""
			}
			endPlain()
			union, nested = append(union, piece), true
		case strings.HasPrefix(rest, "&&"):
			endPlain()
			lookaheads.WriteString("(?=" + strings.Join(union, "|") + ")")
			union, rest = nil, rest[2:]
		default:
			if piece, rest = cutCharacter(rest); piece == "^" || piece == "]" {
				plain.WriteByte('\\')
			}
			plain.WriteString(piece)
		}
	}
	if rest = rest[1:]; !nested {
		return s[:len(s)-len(rest)], rest
	}
	endPlain()
	// A lookahead does not backtrack, as overlapping alternatives would.
	lookaheads.WriteString("(?=" + strings.Join(union, "|") + ")")
	if negated {
		return "(?:(?!" + lookaheads.String() + ")(?s:.))", rest
	}
	return "(?:" + lookaheads.String() + "(?s:.))", rest
}
