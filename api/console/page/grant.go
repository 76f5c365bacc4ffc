package page

import (
	"slices"

	"eucad/api/policy"
)

// Grants returns whether the policy of a resource allows the user an action under any condition, whatever the
// user's own policies say. A document that cannot be parsed may allow anything. The API has the last word.
func (r *Request) Grants(document, arn string) func(action string) bool {
	p, err := policy.Load(document)
	if err != nil {
		return func(string) bool { return true }
	}
	p.Statements = slices.DeleteFunc(p.Statements, func(s policy.Statement) bool { return s.Effect != "Allow" })
	for i := range p.Statements {
		s := &p.Statements[i]
		s.Resource, s.NotResource, s.Conditions = policy.Values{"*"}, nil, nil
	}
	return func(action string) bool {
		who := r.Session.Identity
		result := p.Explain(&policy.Request{Account: who.Account, Identity: who.Names, Action: action, Resource: arn})
		return result.Naming > policy.ByAccount // naming the account leaves the decision to the user's own policies
	}
}
