package policy

import (
	"math"
	"slices"
	"strings"
	"unicode"
)

// MatchAction reports whether one of the patterns matches an action, ignoring case.
func (v Values) MatchAction(action string) bool {
	e := evaluation{Request: &Request{Action: action}}
	return e.matchesAction(compileActions(v))
}

// An actionPattern is an element of Action or NotAction.
type actionPattern struct {
	prefix string  // up to the first wildcard
	rest   pattern // in lower case
}

func compileActions(v Values) (patterns []actionPattern) {
	for _, text := range v {
		end := strings.IndexAny(text+"*", "*?")
		patterns = append(patterns, actionPattern{text[:end], withWildcards([]rune(strings.ToLower(text[end:])))})
	}
	return patterns
}

// An actionFilter is a Bloom filter of actions, by their service and first letter. It lets an evaluation skip most
// statements, and whole policies, without comparing any text.
type actionFilter uint64

// filterOf returns the filter of the actions that begin with prefix.
func filterOf(prefix string) actionFilter {
	end := strings.IndexByte(prefix, ':') + 2
	if end < 2 || end > len(prefix) {
		return math.MaxUint64
	}
	var hash uint
	for _, c := range []byte(prefix[:end]) {
		hash = hash*33 + uint(c|0x20) // in lower case
	}
	return 1 << (hash % 61)
}

// excluded returns the complement of the filter of a statement's actions, so that the zero value excludes nothing.
func (s *Statement) excluded() actionFilter {
	if s.Action == nil {
		return 0
	}
	var filter actionFilter
	for _, p := range s.actions {
		filter |= filterOf(p.prefix)
	}
	return ^filter
}

func (e *evaluation) matchesAction(patterns []actionPattern) bool {
	for i := range patterns {
		p := &patterns[i]
		n := len(p.prefix)
		if n > len(e.Action) || len(p.rest) == 0 && n < len(e.Action) || !strings.EqualFold(p.prefix, e.Action[:n]) {
			continue
		}
		if len(p.rest) == 0 || len(p.rest) == 1 && p.rest[0] == anyText {
			return true
		}
		e.characters = e.characters[:0]
		for _, r := range e.Action[n:] {
			e.characters = append(e.characters, unicode.ToLower(r))
		}
		if e.matches(p.rest, e.characters) {
			return true
		}
	}
	return false
}

// coversAction tests a statement's Action or NotAction.
func (e *evaluation) coversAction(s *Statement) bool {
	return (s.Action == nil || e.matchesAction(s.actions)) && !e.matchesAction(s.notActions)
}

// Consider says what the policy says about an action whose resources and condition keys are not
// known yet: Deny if it denies the action on all resources, and Allow if some statement may allow it.
func (p *Policy) Consider(action string) Decision {
	e, decision, filter := evaluation{Request: &Request{Action: action}}, NoMatch, filterOf(action)
	for i := range p.Statements {
		switch s := &p.Statements[i]; {
		case filter&^s.excludes == 0 || !e.coversAction(s):
		case s.Effect == "Allow":
			decision = Allow
		case s.Conditions == nil && s.Principal == nil && s.NotPrincipal == nil && slices.Contains(s.Resource, "*"):
			return Deny
		}
	}
	return decision
}
