package lambda

import (
	"cmp"
	"context"

	"eucad/store"
)

// An Alias is a name for a version.
type Alias struct {
	ARN, AccountID, Name    string
	Description, RevisionID string
	Version                 string

	// Other, if set, is a second version, which gets the share Weight of the calls.
	Other  string  `json:",omitempty"`
	Weight float64 `json:",omitempty"`
}

// Aliases is the table of aliases, by their qualified ARNs.
var Aliases = store.WithTerms(store.NewTable(
	store.Noun{Kind: "lambda_alias", NotForHosts: notForHosts, NotLimited: byRecords},
	func(a *Alias) (id, account string) { return a.ARN, a.AccountID },
), func(a *Alias) (key string, terms []string) {
	return a.ARN, []string{a.VersionARN(a.Version), a.VersionARN(cmp.Or(a.Other, a.Version))}
})

// AliasesOf selects the aliases that send calls to a version of a function.
func AliasesOf(f *Function, version string) *store.Selection[Alias] {
	s := Parts(Aliases, f)
	s.HasTerm(f.ARN + ":" + version)
	s.Keep(func(a *Alias) bool { return a.Version == version || a.Other == version })
	return s
}

// VersionARN returns the ARN of a version of a's function.
func (a *Alias) VersionARN(version string) string { return unqualified(a.ARN) + ":" + version }

// Delete deletes a with its settings.
func (a *Alias) Delete(ctx context.Context, tx store.Tx) error {
	return cmp.Or(deleteSettings(ctx, tx, a.AccountID, a.ARN), Aliases.Delete(ctx, tx, *a))
}
