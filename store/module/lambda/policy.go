package lambda

import (
	"strings"

	"eucad/store"
)

// A Policy is the resource policy of a function, a version, an alias or a layer's version. It only allows.
type Policy struct {
	ARN, AccountID string
	RevisionID     string
	Statements     []Statement
	Bindings       map[string]string `json:",omitempty"` // see service.Directory
}

// A Statement is one permission.
type Statement struct {
	ID, Principal string
	Text          string // in JSON
}

// Policies is the table of policies, by the ARNs of their resources. None is empty.
var Policies = store.NewTable(
	store.Noun{Kind: "lambda_permission", NotForHosts: notForHosts, NotLimited: "a resource has at most one"},
	func(p *Policy) (id, account string) { return p.ARN, p.AccountID },
)

// Document returns the policy in JSON.
func (p *Policy) Document() string {
	texts := make([]string, len(p.Statements))
	for i, s := range p.Statements {
		texts[i] = s.Text
	}
	return `{"Version":"2012-10-17","Id":"default","Statement":[` + strings.Join(texts, ",") + "]}"
}
