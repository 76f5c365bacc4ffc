package policy

import "strings"

// maxSubstituted bounds the bytes that variables add to one pattern, and so the cost of a match.
const maxSubstituted = 4096

// A variable is ${key}, ${key, 'default'}, or one of the escapes ${*}, ${?} and ${$}.
type variable struct {
	key, fallback string
	hasFallback   bool
	malformed     bool
}

// cutVariable splits text around its first variable, if it has one.
func cutVariable(text string) (before string, v variable, after string, found bool) {
	before, rest, found := strings.Cut(text, "${")
	if !found {
		return text, v, "", false
	}
	inner, after, closed := strings.Cut(rest, "}")
	if inner == "*" || inner == "?" || inner == "$" {
		return before, variable{fallback: inner, hasFallback: true, malformed: !closed}, after, true
	}
	key, quoted, hasFallback := strings.Cut(inner, ",")
	fallback, opened := strings.CutPrefix(strings.TrimSpace(quoted), "'")
	fallback, ended := strings.CutSuffix(fallback, "'")
	key = strings.TrimSpace(key)
	malformed := !closed || key == "" || hasFallback && !(opened && ended)
	return before, variable{key, fallback, hasFallback, malformed}, after, true
}

// variablesIn returns the keys of the variables in text, and whether all are well-formed.
func variablesIn(text string) (keys []string, ok bool) {
	for {
		_, v, after, found := cutVariable(text)
		if !found || v.malformed {
			return keys, !v.malformed
		}
		if text = after; v.key != "" {
			keys = append(keys, v.key)
		}
	}
}

// expand passes the pieces of a template to add, replacing its variables. It returns false if
// one has no value; such a template matches nothing.
func (e *evaluation) expand(template string, add func(text string, substituted bool)) bool {
	for size := 0; e.variables; {
		before, v, after, more := cutVariable(template)
		if !more {
			break
		}
		value, found, known := v.fallback, v.hasFallback, true
		if !v.malformed && v.key != "" {
			var values []string
			if values, known = e.Context(v.key); len(values) == 1 {
				value, found = values[0], true
			}
		}
		if size += len(value); v.malformed || !known || size > maxSubstituted {
			e.undecided = true
			return false
		}
		if !found {
			return false
		}
		add(before, false)
		add(value, true)
		template = after
	}
	add(template, false)
	return true
}

// text returns a template with its variables replaced. The next call overwrites the result.
func (e *evaluation) text(template string) (text []byte, ok bool) {
	e.expanded = e.expanded[:0]
	ok = e.expand(template, func(piece string, _ bool) { e.expanded = append(e.expanded, piece...) })
	return e.expanded, ok
}

// pattern returns a template with its variables replaced and its wildcards marked. The next call
// overwrites the result.
func (e *evaluation) pattern(template string) (p pattern, ok bool) {
	e.wildcards = e.wildcards[:0]
	ok = e.expand(template, func(piece string, substituted bool) {
		start := len(e.wildcards)
		if e.wildcards = e.appendCharacters(e.wildcards, piece); !substituted {
			withWildcards(e.wildcards[start:])
		}
	})
	return e.wildcards, ok
}

// isFixed reports whether a value has neither wildcards nor variables.
func isFixed(value string) bool {
	return !strings.ContainsAny(value, "*?") && !strings.Contains(value, "${")
}
