package authz

import (
	"slices"

	"eucad/api/policy"
)

// An explanation is the document that STS's DecodeAuthorizationMessage returns.
type explanation struct {
	Allowed           bool                   `json:"allowed"`
	ExplicitDeny      bool                   `json:"explicitDeny"`
	MatchedStatements list[matchedStatement] `json:"matchedStatements"`
	Failures          list[value]            `json:"failures"`
	Context           struct {
		Principal struct {
			ID   string `json:"id"`
			Name string `json:"name,omitempty"`
			ARN  string `json:"arn"`
		} `json:"principal"`
		Action     string          `json:"action"`
		Resource   string          `json:"resource"`
		Conditions list[condition] `json:"conditions"`
	} `json:"context"`
}

type (
	list[T any] struct {
		Items []T `json:"items,omitzero"`
	}
	value struct {
		Value string `json:"value"`
	}
	condition struct {
		Key    string      `json:"key"`
		Values list[value] `json:"values"`
	}
	matchedStatement struct {
		ID           string          `json:"statementId"`
		Effect       string          `json:"effect"`
		Actions      list[value]     `json:"actions"`
		NotActions   list[value]     `json:"notActions,omitzero"`
		Resources    list[value]     `json:"resources"`
		NotResources list[value]     `json:"notResources,omitzero"`
		Conditions   list[condition] `json:"conditions"`
	}
)

func emptyList[T any]() list[T] { return list[T]{[]T{}} }

func valueList(texts []string) (l list[value]) {
	for _, text := range texts {
		l.Items = append(l.Items, value{text})
	}
	return l
}

// encodeDenial returns the encoded authorization message for a denial.
func (c *Caller) encodeDenial(p *Permission, d Decision) string {
	e := explanation{ExplicitDeny: d.Explicit, MatchedStatements: emptyList[matchedStatement](),
		Failures: emptyList[value]()}
	e.Context.Principal.ARN, e.Context.Principal.ID = c.Principal.Identity(c.Account)
	if name, ok := c.Keys.Find("aws:username"); ok {
		e.Context.Principal.Name = name[0]
	}
	e.Context.Action, e.Context.Resource, e.Context.Conditions = p.Action, p.Resource, emptyList[condition]()
	brief := e
	if s := c.denyingStatement(p, d); s != nil {
		m := matchedStatement{ID: s.ID(), Effect: "DENY", Actions: valueList(s.Action), NotActions: valueList(s.NotAction),
			Resources: valueList(s.Resource), NotResources: valueList(s.NotResource), Conditions: emptyList[condition]()}
		for _, k := range s.Conditions {
			m.Conditions.Items = append(m.Conditions.Items, condition{k.Key, valueList(k.Values)})
		}
		e.MatchedStatements.Items = []matchedStatement{m}
	}
	for _, k := range c.explainedKeys(p) {
		e.Context.Conditions.Items = append(e.Context.Conditions.Items, condition{k.Name, valueList(k.Values)})
	}
	if message := c.Encode(c.Account, e); message != "" {
		return message
	}
	return c.Encode(c.Account, brief)
}

// ownPolicies returns the policies of each kind that belong to the caller or its account.
func (c *Caller) ownPolicies() map[PolicyKind][]Source {
	own := map[PolicyKind][]Source{IdentityPolicy: c.Policies, SessionPolicy: c.Session}
	for kind, s := range map[PolicyKind]*Source{Boundary: c.Boundary, AccountPolicy: c.Limit, EndpointPolicy: c.Endpoint} {
		if s != nil {
			own[kind] = []Source{*s}
		}
	}
	return own
}

// denyingStatement returns nil for a resource's policy, which may be another account's.
func (c *Caller) denyingStatement(p *Permission, d Decision) *policy.Statement {
	for _, source := range c.ownPolicies()[d.Kind] {
		if d.Explicit && source.Name == d.Policy && d.Statement < len(source.Statements) {
			if s := &source.Statements[d.Statement]; s.Effect == "Deny" && mentions(s, p.Action) {
				return s
			}
		}
	}
	return nil
}

func mentions(s *policy.Statement, action string) bool {
	return s.Action.MatchAction(action) || s.NotAction != nil && !s.NotAction.MatchAction(action)
}

// explainedKeys returns the request's condition keys. Of those that are looked up on demand, it has the
// ones that the caller's policies read.
func (c *Caller) explainedKeys(p *Permission) Keys {
	keys := slices.Concat(p.Keys, c.Request, c.Keys)
	if p.Lookup == nil {
		return keys
	}
	var read []string
	for _, sources := range c.ownPolicies() {
		for _, source := range sources {
			for i := range source.Statements {
				if s := &source.Statements[i]; mentions(s, p.Action) {
					read = append(read, s.Keys()...)
				}
			}
		}
	}
	slices.Sort(read)
	for _, name := range slices.Compact(read) {
		if _, ok := keys.Find(name); !ok {
			if values, _ := p.Lookup(name); len(values) > 0 {
				keys = append(keys, Key{name, values})
			}
		}
	}
	return keys
}
