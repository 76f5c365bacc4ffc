// Package simulator answers what policies would decide about a request, and which statements decide it.
// The decision is that of package authz, which also decides real requests.
//
// https://docs.aws.amazon.com/IAM/latest/UserGuide/access_policies_testing-policies.html
package simulator

import (
	"cmp"
	"slices"

	"eucad/api/authz"
	"eucad/api/iam/wire"
	"eucad/api/policy"
	"eucad/store/base/arn"
	"eucad/store/cloud"
)

// A Simulation is a caller with its policies, and the resources and context of its requests.
type Simulation struct {
	Account string
	Caller  policy.Identity
	Keys    authz.Keys // of the request and the caller; the first of a name counts

	Policies       []Document
	Boundary       *Document
	ResourcePolicy *Document
	Limits         [][]Document // service control policies by level; each level must allow

	Resources []string // none means "*"
	Owner     string   // of resources whose ARN has no account; "" for the caller's
}

// A verdict is a decision; they are ordered from the least to the most restrictive.
type verdict int

const (
	allowed verdict = iota
	implicitDeny
	explicitDeny
)

func (v verdict) String() string { return [...]string{"allowed", "implicitDeny", "explicitDeny"}[v] }

// The bounds of one call. Matching a pattern takes time linear in the text, so an evaluation costs at most
// the size of the policies times that of the values.
const (
	maxCost    = 1 << 29
	maxEntries = 20_000 // resources, statements and missing keys in the results
)

// Run returns the results of the first actions: as many as one call may cost, but at least one.
func (s *Simulation) Run(actions []string) ([]wire.EvaluationResult, error) {
	cost := s.cost()
	if cost > maxCost {
		return nil, cloud.Faultf("InvalidInput",
			"The simulation is too large. Use fewer or smaller policies, resources or context values.")
	}
	r := newRun(s)
	var results []wire.EvaluationResult
	for _, action := range actions[:min(int64(len(actions)), maxCost/cost)] {
		results = append(results, r.evaluate(action))
		if r.entries > maxEntries {
			break
		}
	}
	return results, nil
}

// cost estimates the steps of evaluating one action.
func (s *Simulation) cost() (cost int64) {
	policies, values := 1, 128 // an action's name
	for _, d := range slices.Concat(s.Policies, slices.Concat(s.Limits...)) {
		policies += len(d.Text)
	}
	for _, d := range []*Document{s.Boundary, s.ResourcePolicy} {
		if d != nil {
			policies += len(d.Text)
		}
	}
	for _, k := range s.Keys {
		values += 8
		for _, v := range k.Values {
			values += len(v) + 8
		}
	}
	for _, resource := range s.resources() {
		cost += int64(policies) * int64(values+len(resource))
	}
	return cost
}

func (s *Simulation) resources() []string {
	if len(s.Resources) == 0 {
		return []string{"*"}
	}
	return s.Resources
}

// A run is a Simulation that is ready to evaluate actions.
type run struct {
	*Simulation
	caller     *authz.Caller
	statements []statement // of all policies but the Limits, which AWS does not disclose either
	entries    int         // in the results so far
}

func newRun(s *Simulation) *run {
	id, documents := &authz.Identity{Account: s.Account, Names: s.Caller}, slices.Clone(s.Policies)
	for _, d := range s.Policies {
		id.Policies = append(id.Policies, authz.Source{Name: d.ID, Policy: d.Policy})
	}
	if id.Names.Bounded = s.Boundary != nil; id.Names.Bounded {
		id.Boundary = &authz.Source{Name: s.Boundary.ID, Policy: s.Boundary.Policy}
		documents = append(documents, *s.Boundary)
	}
	r := &run{Simulation: s, caller: authz.NewCaller(id, "iam", nil)}
	for i := range documents {
		r.statements = append(r.statements, documents[i].split("IAM Policy")...)
	}
	if s.ResourcePolicy != nil {
		r.statements = append(r.statements, s.ResourcePolicy.split("Resource Policy")...)
	}
	return r
}

// An outcome is what the policies say about an action on one resource, or on several.
type outcome struct {
	verdict, limit, boundary verdict
	matched                  []int              // indexes of statements
	details                  map[string]verdict // by kind of policy; only across accounts
}

// evaluate returns the result of an action: that for each resource, and the most restrictive of them.
func (r *run) evaluate(action string) wire.EvaluationResult {
	out := wire.EvaluationResult{EvalActionName: &action, EvalResourceName: new("*"),
		MissingContextValues: r.missingKeys(action)}
	if len(r.Resources) == 1 {
		out.EvalResourceName = &r.Resources[0]
	}
	all := outcome{details: map[string]verdict{}}
	for _, resource := range r.resources() {
		one := r.decide(action, resource)
		all.add(one)
		r.entries += 1 + len(one.matched) + len(out.MissingContextValues)
		if len(r.Resources) > 0 {
			out.ResourceSpecificResults = append(out.ResourceSpecificResults, wire.ResourceSpecificResult{
				EvalResourceName: &resource, EvalResourceDecision: new(one.verdict.String()),
				EvalDecisionDetails: one.wireDetails(), MatchedStatements: r.references(one.matched),
				MissingContextValues: out.MissingContextValues, PermissionsBoundaryDecisionDetail: r.boundaryDetail(one)})
		}
	}
	slices.Sort(all.matched)
	out.EvalDecision, out.MatchedStatements = new(all.verdict.String()), r.references(slices.Compact(all.matched))
	out.EvalDecisionDetails, out.PermissionsBoundaryDecisionDetail = all.wireDetails(), r.boundaryDetail(all)
	if out.EvalDecisionDetails == nil && len(r.Resources) > 0 {
		out.EvalDecisionDetails = map[string]string{}
	}
	if len(r.Limits) > 0 {
		out.OrganizationsDecisionDetail = &wire.OrganizationsDecisionDetail{AllowedByOrganizations: new(all.limit == allowed)}
	}
	return out
}

func (r *run) decide(action, resource string) (o outcome) {
	owner := cmp.Or(r.Owner, r.Account)
	if a, ok := arn.Split(resource); ok {
		owner = cmp.Or(policy.Account(a.Account), owner)
	}
	keys := append(slices.Clip(r.Keys), authz.Key{Name: "aws:ResourceAccount", Values: []string{owner}},
		authz.Key{Name: "aws:ViaAWSService", Values: []string{"false"}})
	p := authz.Permission{Action: action, Resource: resource, Keys: keys}
	if r.ResourcePolicy != nil { // without one, the question is only about the caller's side
		p.Owner, p.Policy = owner, r.ResourcePolicy.Policy
	}
	switch d := r.caller.Decide(&p); {
	case d.Explicit:
		o.verdict = explicitDeny
	case !d.Allowed:
		o.verdict = implicitDeny
	}

	request := &policy.Request{Account: r.Account, Identity: r.caller.Names, Action: action, Resource: resource,
		Context: func(key string) ([]string, bool) {
			values, _ := keys.Find(key)
			return values, true
		}}
	for _, level := range r.Limits {
		o.limit = max(o.limit, verdictOf(request, level...))
	}
	if r.Boundary != nil {
		o.boundary = verdictOf(request, *r.Boundary)
	}
	if p.Policy != nil && owner != r.Account && o.limit == allowed {
		o.details = map[string]verdict{"IAM Policy": verdictOf(request, r.Policies...),
			"Resource Policy": verdictOf(request, *r.ResourcePolicy)}
	}
	if o.verdict = max(o.verdict, o.limit); o.verdict == implicitDeny {
		return o
	}
	effect := policy.Allow
	if o.verdict == explicitDeny {
		effect = policy.Deny
	}
	for i := range r.statements {
		if r.statements[i].alone.Evaluate(request) == effect {
			o.matched = append(o.matched, i)
		}
	}
	return o
}

// verdictOf returns what policies of one kind say together.
func verdictOf(request *policy.Request, documents ...Document) verdict {
	v := implicitDeny
	for _, d := range documents {
		switch d.Evaluate(request) {
		case policy.Deny:
			return explicitDeny
		case policy.Allow:
			v = allowed
		}
	}
	return v
}

// missingKeys returns the keys that statements about the action read, and that the context lacks.
func (r *run) missingKeys(action string) []string {
	missing := keySet{names: []string{}}
	for i := range r.statements {
		s := &r.statements[i].alone.Statements[0]
		if !s.Action.MatchAction(action) && (s.NotAction == nil || s.NotAction.MatchAction(action)) {
			continue
		}
		for _, key := range s.Keys() {
			if _, ok := r.Keys.Find(key); !ok {
				missing.add(key)
			}
		}
	}
	return missing.names
}

func (o *outcome) add(other outcome) {
	if other.verdict > o.verdict {
		o.verdict, o.matched = other.verdict, nil
	}
	if other.verdict == o.verdict {
		o.matched = append(o.matched, other.matched...)
	}
	o.limit, o.boundary = max(o.limit, other.limit), max(o.boundary, other.boundary)
	for kind, v := range other.details {
		o.details[kind] = max(o.details[kind], v)
	}
}

func (o *outcome) wireDetails() map[string]string {
	if len(o.details) == 0 {
		return nil
	}
	details := map[string]string{}
	for kind, v := range o.details {
		details[kind] = v.String()
	}
	return details
}

func (r *run) references(matched []int) []wire.Statement {
	all := []wire.Statement{}
	for _, i := range matched {
		all = append(all, r.statements[i].reference)
	}
	return all
}

func (r *run) boundaryDetail(o outcome) *wire.PermissionsBoundaryDecisionDetail {
	if r.Boundary == nil {
		return nil
	}
	return &wire.PermissionsBoundaryDecisionDetail{AllowedByPermissionsBoundary: new(o.boundary == allowed)}
}
