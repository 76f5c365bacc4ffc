package policy

import (
	"cmp"
	"slices"
	"strings"
)

// Principals are those to whom a statement applies. The principal "*" is AWS: ["*"].
type Principals struct {
	AWS, CanonicalUser, Federated, Service Values

	Untyped bool `json:"-"` // written as "*" rather than as an object
}

// An Identity is a caller within an account, or one that an identity provider vouches for.
// The zero Identity is the account's root user.
type Identity struct {
	ARN, ID    string // of a user or role; ID is its unique ID
	SessionARN string // of a role session or a federated user
	Provider   string // the ARN of the OIDC provider of a web identity
	Bounded    bool   // it has a permissions boundary
}

// A Naming says how specifically a statement names a caller. It determines which of the caller's
// own policies must also allow the request.
type Naming int

// The namings, from the least specific to the most.
const (
	NotNamed  Naming = iota
	ByAccount        // the account, which delegates to its identity policies
	ByIssuer         // the role or user that the caller's session comes from
	Directly         // the user, session or service itself, or "*"
)

// naming says how a statement names the caller. One without principals names whoever has the policy.
func (e *evaluation) naming(s *Statement) Naming {
	switch {
	case s.Principal != nil:
		return e.namedIn(s.Principal, s.Effect == "Deny")
	case s.NotPrincipal == nil:
		return Directly
	}
	named := e.namedIn(s.NotPrincipal, s.Effect != "Deny")
	exempt := named != NotNamed
	if s.Effect == "Deny" { // listing an account exempts only its root user, and nothing exempts a bounded caller
		exempt = (named > ByAccount || named == ByAccount && e.Identity.ARN+e.Identity.SessionARN == "") &&
			!e.Identity.Bounded
	}
	if exempt {
		return NotNamed
	}
	return Directly
}

// namedIn says how p names the caller. If anyHolder is set, an ARN also names a later user or role
// of the same name, which is the safe reading where being named takes access away.
func (e *evaluation) namedIn(p *Principals, anyHolder bool) (named Naming) {
	who := &e.Identity
	if e.Service != "" && slices.Contains(p.Service, e.Service) ||
		who.Provider != "" && slices.Contains(p.Federated, who.Provider) {
		return Directly
	}
	if e.Account != "" && slices.Contains(p.CanonicalUser, e.Account) {
		named = ByAccount
	}
	for _, name := range p.AWS {
		switch {
		case name == "*" && who.Provider == "", name != "" && name == who.SessionARN:
			return Directly
		case who.ID != "" && e.bindings[name] == who.ID,
			name != "" && name == who.ARN && (anyHolder || e.bindings == nil):
			if who.SessionARN == "" {
				return Directly
			}
			named = ByIssuer
		case e.Account != "" && Account(name) == e.Account:
			named = max(named, ByAccount)
		}
	}
	return named
}

// NamedIdentities returns the ARNs of the users and roles that the policy names as principals.
func (p *Policy) NamedIdentities() (arns []string) {
	for i := range p.Statements {
		s := &p.Statements[i]
		for _, name := range cmp.Or(s.Principal, s.NotPrincipal, new(Principals)).AWS {
			if strings.HasPrefix(name, "arn:aws:iam::") && Account(name) == "" && !slices.Contains(arns, name) {
				arns = append(arns, name)
			}
		}
	}
	return arns
}

// Account returns the account that a principal names by its ID or by the ARN of its root user, or "".
func Account(principal string) string {
	id := strings.TrimSuffix(strings.TrimPrefix(principal, "arn:aws:iam::"), ":root")
	if len(id) != 12 || !isDigits(id) {
		return ""
	}
	return id
}

func isDigits(text string) bool { return strings.Trim(text, "0123456789") == "" }
