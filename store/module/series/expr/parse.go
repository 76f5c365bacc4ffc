package expr

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode"
)

const (
	maxLength = 2048 // of an expression, as at AWS; it also limits the depth of recursion
	maxSearch = 1024
)

type nodeKind int

const (
	literalNode nodeKind = iota
	referenceNode
	operatorNode
	listNode
	callNode
	metricNode
	metricsNode
	searchNode
)

type node struct {
	Traits
	kind   nodeKind
	text   string // a name, an operator or a string
	number float64
	args   []*node

	target   int // the definition of a reference or a metric
	function *function
	search   *Search
}

// A scanner consumes text. After the first error, there is none left.
type scanner struct {
	rest string
	err  error
}

func (s *scanner) more() bool {
	s.rest = strings.TrimLeftFunc(s.rest, unicode.IsSpace)
	return s.rest != ""
}

func (s *scanner) fail(expected string) {
	if s.err == nil && s.more() {
		s.err = fmt.Errorf("expected %s at '%.20s'", expected, s.rest)
	} else if s.err == nil {
		s.err = fmt.Errorf("expected %s at the end", expected)
	}
	s.rest = ""
}

// accept consumes token if it is next, and is not just the start of a longer word.
func (s *scanner) accept(token string) bool {
	s.more()
	rest, ok := strings.CutPrefix(s.rest, token)
	if !ok || rest != "" && inName(rune(token[0])) && inName(rune(rest[0])) {
		return false
	}
	s.rest = rest
	return true
}

func (s *scanner) expect(token string) {
	if !s.accept(token) {
		s.fail("'" + token + "'")
	}
}

func (s *scanner) take(wanted func(rune) bool) string {
	all := s.rest
	s.rest = strings.TrimLeftFunc(all, wanted)
	return all[:len(all)-len(s.rest)]
}

// quoted consumes the rest of a string, and removes the backslash before each of escapable.
func (s *scanner) quoted(quote byte, escapable string) string {
	var b strings.Builder
	for i := 0; i < len(s.rest); i++ {
		if s.rest[i] == quote {
			s.rest = s.rest[i+1:]
			return b.String()
		}
		if s.rest[i] == '\\' && i+1 < len(s.rest) {
			if i++; strings.IndexByte(escapable, s.rest[i]) < 0 {
				b.WriteByte('\\')
			}
		}
		b.WriteByte(s.rest[i])
	}
	s.rest = ""
	s.fail("a closing quote")
	return ""
}

func inName(r rune) bool   { return r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r) }
func inNumber(r rune) bool { return r == '.' || unicode.IsDigit(r) }

// precedence lists the left-associative operators, the weakest first.
var precedence = [][]string{{"||", "OR"}, {"&&", "AND"}, {"==", "!=", "<=", ">=", "<", ">"}, {"+", "-"}, {"*", "/"}}

type parser struct{ scanner }

func parse(source string) (*node, error) {
	if len(source) > maxLength {
		return nil, fmt.Errorf("it is longer than %d characters", maxLength)
	}
	p := parser{scanner{rest: source}}
	if p.accept("SELECT") {
		return nil, errors.New("queries of Metrics Insights are not supported; use SEARCH")
	}
	n := p.binary(0)
	if p.more() {
		p.fail("an operator")
	}
	return n, p.err
}

func operation(operator string, a, b *node) *node {
	return &node{kind: operatorNode, text: operator, args: []*node{a, b}}
}

func constant(v float64) *node { return &node{Traits: Traits{Type: Scalar}, number: v} }

func (p *parser) binary(level int) *node {
	if level == len(precedence) {
		return p.unary()
	}
	n := p.binary(level + 1)
	for found := true; found; {
		for _, operator := range precedence[level] {
			if found = p.accept(operator); found {
				n = operation(operator, n, p.binary(level+1))
				break
			}
		}
	}
	return n
}

func (p *parser) unary() *node {
	if p.accept("-") {
		return operation("-", constant(0), p.unary())
	}
	n := p.primary()
	if p.accept("^") {
		return operation("^", n, p.unary())
	}
	return n
}

func (p *parser) primary() *node {
	switch {
	case p.accept("("):
		n := p.binary(0)
		p.expect(")")
		return n
	case p.accept("["):
		return &node{kind: listNode, args: p.list("]")}
	case p.accept("'"):
		return &node{Traits: Traits{Type: text}, text: p.quoted('\'', "'")}
	case p.accept(`"`):
		return &node{Traits: Traits{Type: text}, text: p.quoted('"', `"`)}
	case p.more() && inNumber(rune(p.rest[0])):
		return p.number()
	}
	switch name := p.take(inName); {
	case name == "":
		p.fail("a value")
		return nil
	case p.accept("("):
		return &node{kind: callNode, text: name, args: p.list(")")}
	case unicode.IsUpper(rune(name[0])):
		return &node{Traits: Traits{Type: keyword}, text: name}
	default:
		return &node{kind: referenceNode, text: name}
	}
}

func (p *parser) number() *node {
	start, exponent := p.rest, false
	v, err := strconv.ParseFloat(p.take(func(r rune) bool {
		sign := exponent && (r == '+' || r == '-')
		exponent = r == 'e' || r == 'E'
		return sign || exponent || inNumber(r)
	}), 64)
	if err != nil {
		p.rest = start
		p.fail("a number")
	}
	return constant(v)
}

func (p *parser) list(end string) (items []*node) {
	if p.accept(end) {
		return nil
	}
	for more := true; more; more = p.accept(",") {
		items = append(items, p.binary(0))
	}
	p.expect(end)
	return items
}
