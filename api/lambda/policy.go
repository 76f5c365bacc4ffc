package lambda

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"eucad/api/iam/policydoc"
	"eucad/api/messaging"
	"eucad/api/protocol"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/lambda"
)

const maxPolicy = 20 << 10 // bytes

var (
	errPrincipal = invalid("The provided principal was invalid. Please check the principal and try again.")
	errNoPolicy  = missing("No policy is associated with the given resource.")
)

// A statement is a permission of a function or a layer, in the form that AWS shows.
type statement struct {
	Sid, Effect      string
	Principal        any
	Action, Resource string
	Condition        map[string]map[string]string `json:",omitempty"`
}

// when adds a condition, unless the request has no value for it.
func (st *statement) when(operator, key string, value *string) {
	if value == nil {
		return
	}
	if st.Condition == nil {
		st.Condition = map[string]map[string]string{}
	}
	if st.Condition[operator] == nil {
		st.Condition[operator] = map[string]string{}
	}
	st.Condition[operator][key] = *value
}

// principalOf returns the element Principal for a name, or nil if that is invalid.
func principalOf(name string) any {
	switch {
	case name == "*":
		return name
	case isAccount(name):
		return map[string]string{"AWS": cloud.RootARN(name)}
	case strings.HasPrefix(name, "arn:"):
		return map[string]string{"AWS": name}
	case strings.HasSuffix(name, ".amazonaws.com"), strings.HasSuffix(name, ".amazon.com"):
		return map[string]string{"Service": name}
	}
	return nil
}

// findPolicy returns the policy of a resource, which may have no statements.
func findPolicy(ctx context.Context, r store.Reader, account, arn string) (*lambda.Policy, error) {
	p, _, err := lambda.Policies.Find(ctx, r, arn)
	p.ARN, p.AccountID = arn, account
	return &p, err
}

// allow adds a statement for a principal to a policy, and returns its text.
func (s *server) allow(ctx context.Context, tx store.Tx, p *lambda.Policy, st statement, name string) (string, error) {
	st.Effect, st.Resource, st.Principal = "Allow", p.ARN, principalOf(name)
	if st.Principal == nil {
		return "", errPrincipal
	}
	if slices.ContainsFunc(p.Statements, func(old lambda.Statement) bool { return old.ID == st.Sid }) {
		return "", cloud.Faultf(conflict, "The statement id (%s) provided already exists. Please provide a new "+
			"statement id, or remove the existing statement.", st.Sid)
	}
	added := lambda.Statement{ID: st.Sid, Principal: name, Text: messaging.JSON(st)}
	parsed, err := policydoc.Resource((&lambda.Policy{Statements: []lambda.Statement{added}}).Document())
	if err != nil {
		return "", invalid("The permission is invalid: %v", err)
	}
	bindings, unknown, err := s.Directory.Bind(ctx, tx.Rx, parsed)
	if unknown != "" || err != nil {
		return "", cmp.Or(err, errPrincipal)
	}
	// What was allowed to a deleted user or role must not pass to a new one of the same name.
	p.Statements = append(slices.DeleteFunc(p.Statements, func(old lambda.Statement) bool {
		return old.Principal == name && p.Bindings[name] != bindings[name]
	}), added)
	if p.Bindings == nil {
		p.Bindings = map[string]string{}
	}
	maps.Copy(p.Bindings, bindings)
	if size := len(p.Document()); size > maxPolicy {
		return "", cloud.Faultf("PolicyLengthExceededException", "The final policy size (%d) is bigger than the limit "+
			"(%d).", size, maxPolicy)
	}
	p.RevisionID = protocol.NewID()
	return added.Text, lambda.Policies.Put(ctx, tx, *p)
}

// disallow removes a statement from a policy.
func disallow(ctx context.Context, tx store.Tx, p *lambda.Policy, id string) error {
	i := slices.IndexFunc(p.Statements, func(st lambda.Statement) bool { return st.ID == id })
	switch p.RevisionID = protocol.NewID(); {
	case len(p.Statements) == 0:
		return errNoPolicy
	case i < 0:
		return missing("Statement %s is not found in resource policy.", id)
	case len(p.Statements) == 1:
		return lambda.Policies.Delete(ctx, tx, *p)
	}
	p.Statements = slices.Delete(p.Statements, i, i+1)
	maps.DeleteFunc(p.Bindings, func(name, _ string) bool {
		return !slices.ContainsFunc(p.Statements, func(st lambda.Statement) bool { return st.Principal == name })
	})
	return lambda.Policies.Put(ctx, tx, *p)
}
