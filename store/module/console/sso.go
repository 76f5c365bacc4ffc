package console

import (
	"context"
	"slices"

	"eucad/store"
)

// ProviderID is the row of the cloud's only Provider, and the label with which its secret is sealed.
const ProviderID = "sso-provider"

// A Provider is the OpenID Connect provider for single sign-on.
type Provider struct {
	Issuer       string
	ClientID     string
	SealedSecret []byte   `json:",omitempty"` // nil for a public client
	CA           string   `json:",omitempty"` // PEM certificates that are trusted in addition to the system's
	Scopes       []string // besides openid
}

// Providers holds the Provider, if there is one.
var Providers = store.NewTable(
	store.Noun{Kind: "console_sso_provider", NotForHosts: notForHosts},
	func(*Provider) (id, account string) { return ProviderID, "" },
)

// A Rule admits the people whose claim has a value: to a role, or as operators. It refers to unique IDs, so it never
// applies to a later account or role of the same name.
type Rule struct {
	ID           string
	Claim, Value string
	AccountID    string
	RoleID       string `json:",omitempty"`
	RoleName     string `json:",omitempty"`
	Operator     bool   `json:",omitempty"`

	// A removed rule keeps its row, so that a restore can tell that the backup's copy must not apply again.
	Removed bool `json:",omitempty"`
}

// Rules holds the rules by ID.
var Rules = store.NewTable(
	store.Noun{Kind: "console_sso_rule", NotForHosts: notForHosts},
	func(r *Rule) (id, account string) { return r.ID, r.AccountID },
)

// CurrentRules returns the rules that have not been removed.
func CurrentRules(ctx context.Context, r store.Reader) ([]Rule, error) {
	all, err := Rules.All(ctx, r)
	return slices.DeleteFunc(all, func(r Rule) bool { return r.Removed }), err
}

// A Person is someone whom a provider has authenticated.
type Person struct {
	Issuer, Subject string
	Name            string // valid as the name of a role session
}

// Session returns the session that the rule grants to p.
func (r *Rule) Session(p Person) Session {
	return Session{AccountID: r.AccountID, UserID: r.RoleID, Operator: r.Operator, RuleID: r.ID, Person: p}
}
