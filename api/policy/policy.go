// Package policy parses and evaluates documents in IAM's policy language.
//
// It knows the grammar, the condition operators and policy variables. Each service supplies its
// own actions, resources and condition keys.
// https://docs.aws.amazon.com/IAM/latest/UserGuide/reference_policies_grammar.html
package policy

import (
	"slices"
	"sync"
)

// A Policy is a parsed policy document. The zero Policy allows and denies nothing.
type Policy struct {
	Statements []Statement

	// Bindings has the unique ID of each user and role that the policy named when it was stored, by
	// ARN. A later user or role of the same name then gains nothing. If it is nil, ARNs match as text.
	Bindings map[string]string

	version  string
	excludes actionFilter
}

// A Statement allows or denies actions. Of each pair such as Action and NotAction, one is nil.
type Statement struct {
	Effect                  string
	Principal, NotPrincipal *Principals
	Action, NotAction       Values
	Resource, NotResource   Values
	Conditions              []Condition

	sid      string
	location string // for messages: "statement 2, line 14"

	actions, notActions []actionPattern
	excludes            actionFilter
}

// ID returns the statement's Sid, or "".
func (s *Statement) ID() string { return s.sid }

// Values are a JSON value or a list of them, as strings.
type Values []string

// A Request is what a policy is asked about.
type Request struct {
	Account string // of the caller; "" for a service or an anonymous caller
	Service string // the calling service, such as "logging.s3.amazonaws.com"

	Identity Identity

	Action   string // "s3:GetObject"
	Resource string // an ARN

	// Context returns the values of a condition key, or none if the request lacks it. If known
	// is false, the condition holds in a Deny statement and fails in an Allow statement.
	Context func(key string) (values []string, known bool)
}

// A Decision is what a policy says about a request.
type Decision int

// The decisions. An explicit Deny overrides every Allow.
const (
	NoMatch Decision = iota
	Allow
	Deny
)

// A Result is a Decision and the reason for it.
type Result struct {
	Decision  Decision
	Statement int    // the index of the statement that decided
	Naming    Naming // the most specific of all statements that allow
}

// Evaluate returns what the policy says about r.
func (p *Policy) Evaluate(r *Request) Decision { return p.Explain(r).Decision }

// Explain returns what the policy says about r, and why. It allocates no memory.
func (p *Policy) Explain(r *Request) (result Result) {
	filter := filterOf(r.Action)
	if filter&^p.excludes == 0 {
		return result
	}
	e := evaluations.Get().(*evaluation)
	e.Request, e.bindings = r, p.Bindings
	e.variables = p.version == currentVersion
	for i := range p.Statements {
		s := &p.Statements[i]
		if filter&^s.excludes == 0 || !e.coversAction(s) {
			continue
		}
		naming := e.naming(s)
		if naming == NotNamed || !e.applies(s) {
			continue
		}
		if s.Effect == "Deny" {
			result = Result{Decision: Deny, Statement: i}
			break
		}
		if s.Effect == "Allow" && naming > result.Naming {
			result = Result{Allow, i, naming}
		}
	}
	e.Request, e.bindings = nil, nil
	evaluations.Put(e)
	return result
}

// An evaluation matches statements against one request.
type evaluation struct {
	*Request
	bindings  map[string]string
	variables bool

	undecided bool // the current test needed something that cannot be determined

	// Buffers, which are kept between evaluations.
	matcher
	wildcards        pattern
	characters       []rune
	expanded, folded []byte
}

var evaluations = sync.Pool{New: func() any { return new(evaluation) }}

// applies tests a statement's resources and conditions.
func (e *evaluation) applies(s *Statement) bool {
	if s.Resource != nil && !e.failSafe(s, e.matchesResource(s.Resource)) ||
		s.NotResource != nil && !e.failSafe(s, !e.matchesResource(s.NotResource)) {
		return false
	}
	for i := range s.Conditions {
		if !e.failSafe(s, e.holds(&s.Conditions[i])) {
			return false
		}
	}
	return true
}

// failSafe returns the result of a test or, if it was undecided, the one that grants less.
func (e *evaluation) failSafe(s *Statement, result bool) bool {
	if e.undecided {
		e.undecided = false
		return s.Effect == "Deny"
	}
	return result
}

func (e *evaluation) matchesResource(patterns Values) bool {
	return slices.ContainsFunc(patterns, func(p string) bool { return e.stringLike(e.Resource, p) })
}
