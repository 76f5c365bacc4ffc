package expr

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
)

// A Dimension is part of a metric's identity.
type Dimension struct{ Name, Value string }

// A Search is a call of SEARCH.
type Search struct {
	Statistic string
	Namespace string // of its schema, if it has one
	Terms     int    // a measure of what Matches costs

	dimensions []string // of the schema
	condition  condition
}

type candidate struct {
	namespace, name string
	dimensions      []Dimension
}

type condition func(*candidate) bool

// Matches reports whether the search finds a metric.
func (s *Search) Matches(namespace, name string, dimensions []Dimension) bool {
	other := func(d Dimension) bool { return !slices.Contains(s.dimensions, d.Name) }
	if s.Namespace != "" &&
		(namespace != s.Namespace || len(dimensions) != len(s.dimensions) || slices.ContainsFunc(dimensions, other)) {
		return false
	}
	return s.condition == nil || s.condition(&candidate{namespace, name, dimensions})
}

type searchParser struct {
	scanner
	terms int
}

func parseSearch(source string) (*Search, error) {
	if len(source) > maxSearch {
		return nil, fmt.Errorf("a search is limited to %d characters", maxSearch)
	}
	p, s := searchParser{scanner: scanner{rest: source}}, &Search{}
	if p.accept("{") {
		for s.Namespace, _ = p.word(); p.accept(","); {
			name, _ := p.word()
			s.dimensions = append(s.dimensions, name)
		}
		p.expect("}")
		p.accept(",")
	}
	if p.more() || s.Namespace == "" {
		s.condition = p.or("")
	}
	if p.more() {
		p.fail("a search term")
	}
	s.Terms = p.terms
	return s, p.err
}

func (p *searchParser) word() (word string, exact bool) {
	if exact = p.accept(`"`); exact {
		word = p.quoted('"', `"\()`)
	} else {
		word = p.take(func(r rune) bool { return !unicode.IsSpace(r) && !strings.ContainsRune(`(){},="`, r) })
	}
	if word == "" {
		p.fail("a search term")
	}
	return word, exact
}

// or parses terms that apply to a property, or to all if that is "".
func (p *searchParser) or(property string) condition {
	a := p.and(property)
	if !p.accept("OR") {
		return a
	}
	b := p.or(property)
	return func(c *candidate) bool { return a(c) || b(c) }
}

func (p *searchParser) and(property string) condition {
	a := p.term(property)
	if ahead := p.scanner; !ahead.more() || ahead.accept("OR") || ahead.accept(")") {
		return a
	}
	p.accept("AND")
	b := p.and(property)
	return func(c *candidate) bool { return a(c) && b(c) }
}

func (p *searchParser) term(property string) condition {
	p.terms++
	switch {
	case p.accept("NOT"):
		a := p.term(property)
		return func(c *candidate) bool { return !a(c) }
	case p.accept("("):
		a := p.or(property)
		p.expect(")")
		return a
	case strings.HasPrefix(p.rest, ":aws."):
		p.fail("a property of the metric, because other accounts cannot be searched,")
	}
	word, exact := p.word()
	if property == "" && p.accept("=") {
		return p.term(word)
	}
	matches := func(s string) bool { return s == word }
	if !exact {
		matches = partialMatch(tokens(word))
	}
	return func(c *candidate) bool {
		return (property == "" || property == "Namespace") && matches(c.namespace) ||
			(property == "" || property == "MetricName") && matches(c.name) ||
			slices.ContainsFunc(c.dimensions, func(d Dimension) bool {
				return property == "" && matches(d.Name) || (property == "" || property == d.Name) && matches(d.Value)
			})
	}
}

// partialMatch returns a test of whether a text has consecutive tokens, or consists of their letters.
func partialMatch(wanted []string) func(string) bool {
	run, whole := " "+strings.Join(wanted, " ")+" ", strings.Join(wanted, "")
	return func(s string) bool {
		has := tokens(s)
		return strings.Join(has, "") == whole || strings.Contains(" "+strings.Join(has, " ")+" ", run)
	}
}

// tokens splits a text into numbers and lower-case words: "SDBFailure-2" has sdb, failure and 2.
func tokens(s string) (all []string) {
	for field := range strings.FieldsFuncSeq(s, func(r rune) bool { return r == '_' || !inName(r) }) {
		r, start := []rune(field), 0
		for i := 1; i <= len(r); i++ {
			if i == len(r) || unicode.IsDigit(r[i]) != unicode.IsDigit(r[i-1]) ||
				unicode.IsUpper(r[i]) && (!unicode.IsUpper(r[i-1]) || i+1 < len(r) && unicode.IsLower(r[i+1])) {
				all, start = append(all, strings.ToLower(string(r[start:i]))), i
			}
		}
	}
	return all
}
