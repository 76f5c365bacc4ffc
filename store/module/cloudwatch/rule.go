package cloudwatch

import (
	"slices"
	"strconv"
	"strings"
)

// AWS's limits for a rule. Elements are alarms, constants and parentheses.
const (
	maxChildren = 100
	maxElements = 500
)

// A Rule is the expression of a composite alarm.
type Rule struct {
	Children []string // names or ARNs, as the rule has them
	Holds    Predicate
}

// A Predicate takes the states of a rule's Children.
type Predicate func([]State) bool

// ParseRule parses this grammar:
//
//	or    = and {"OR" and}
//	and   = not {"AND" not}
//	not   = {"NOT"} term
//	term  = "TRUE" | "FALSE" | "(" or ")" | STATE "(" alarm ")"
//	      | "AT_LEAST" "(" NUMBER ["%"] "," ["NOT"] STATE "," "(" alarm {"," alarm} ")" ")"
func ParseRule(text string) (*Rule, error) {
	p := &ruleParser{rest: text}
	holds := p.or()
	if strings.TrimSpace(p.rest) != "" {
		p.fail("AND or OR")
	}
	if p.err != nil {
		return nil, p.err
	}
	return &Rule{p.children, holds}, nil
}

// A ruleParser discards its input at the first error, which ends every loop.
type ruleParser struct {
	rest     string
	children []string
	elements int
	err      error
}

func (p *ruleParser) fail(expected string) {
	if p.err == nil {
		p.err = Invalid("Error in AlarmRule: expected %s at '%.30s'.", expected, p.rest)
	}
	p.rest = ""
}

// accept consumes a punctuation mark, or a whole keyword in any case.
func (p *ruleParser) accept(token string) bool {
	p.rest = strings.TrimSpace(p.rest)
	n := len(token)
	if len(p.rest) < n || !strings.EqualFold(p.rest[:n], token) ||
		n > 1 && len(p.rest) > n && !strings.Contains("(), \t\r\n", p.rest[n:n+1]) {
		return false
	}
	p.rest = p.rest[n:]
	return true
}

func (p *ruleParser) expect(token string) {
	if !p.accept(token) {
		p.fail("'" + token + "'")
	}
}

// until consumes the text before the first of some characters.
func (p *ruleParser) until(chars string) (text string) {
	if n := strings.IndexAny(p.rest, chars); n >= 0 {
		text, p.rest = p.rest[:n], p.rest[n:]
	}
	return text
}

func (p *ruleParser) or() Predicate {
	left := p.and()
	if !p.accept("OR") {
		return left
	}
	right := p.or()
	return func(s []State) bool { return left(s) || right(s) }
}

func (p *ruleParser) and() Predicate {
	left := p.not()
	if !p.accept("AND") {
		return left
	}
	right := p.and()
	return func(s []State) bool { return left(s) && right(s) }
}

func (p *ruleParser) not() Predicate {
	negated := false
	for p.accept("NOT") {
		negated = !negated
	}
	term := p.term()
	return func(s []State) bool { return term(s) != negated }
}

func (p *ruleParser) term() Predicate {
	if p.elements++; p.elements > maxElements {
		p.fail("at most " + count(maxElements, "element"))
	}
	switch {
	case p.accept("TRUE"):
		return func([]State) bool { return true }
	case p.accept("FALSE"):
		return func([]State) bool { return false }
	case p.accept("AT_LEAST"):
		return p.atLeast()
	case p.accept("("):
		inner := p.or()
		p.expect(")")
		return inner
	}
	state := p.state()
	p.expect("(")
	child := p.alarm("()")
	p.expect(")")
	return func(s []State) bool { return s[child] == state }
}

func (p *ruleParser) atLeast() Predicate {
	p.expect("(")
	needed, err := strconv.Atoi(strings.TrimSpace(p.until("%,")))
	percent := p.accept("%")
	p.expect(",")
	negated := p.accept("NOT")
	state := p.state()
	p.expect(",")
	p.expect("(")
	children := []int{p.alarm("(),")}
	for p.accept(",") {
		children = append(children, p.alarm("(),"))
	}
	if percent && needed > 0 {
		needed = (min(needed, 101)*len(children) + 99) / 100
	}
	if err != nil || needed < 1 || needed > len(children) {
		p.fail("AT_LEAST to require between one and all of its alarms")
	}
	p.expect(")")
	p.expect(")")
	return func(s []State) bool {
		n := 0
		for _, child := range children {
			if (s[child] == state) != negated {
				n++
			}
		}
		return n >= needed
	}
}

func (p *ruleParser) state() State {
	for _, s := range []State{InAlarm, OK, InsufficientData} {
		if p.accept(string(s)) {
			return s
		}
	}
	p.fail("ALARM, OK or INSUFFICIENT_DATA")
	return ""
}

// alarm returns the index of a child. A name without quotes ends before one of the delimiters.
func (p *ruleParser) alarm(delimiters string) int {
	var name string
	if p.accept(`"`) {
		for name = p.until(`"`); strings.HasSuffix(name, `\`) && p.accept(`"`); {
			name = name[:len(name)-1] + `"` + p.until(`"`)
		}
		p.expect(`"`)
	} else {
		name = strings.TrimSpace(p.until(delimiters))
	}
	switch i := slices.Index(p.children, name); {
	case i >= 0:
		return i
	case name == "":
		p.fail("an alarm's name or ARN")
	case len(p.children) == maxChildren:
		p.fail("at most " + count(maxChildren, "alarm"))
	}
	p.children = append(p.children, name)
	return len(p.children) - 1
}
