package iam

import (
	"context"
	"fmt"

	"eucad/store"
	"eucad/store/base/lazy"
	"eucad/store/cloud"
)

// An Alias is an account's name for sign-in. It is unique in the cloud.
type Alias struct {
	AccountID string
	Name      string
}

// Aliases has at most one row for each account, whose id is the account's.
var Aliases = store.NewTable(
	store.Noun{Kind: "iam_account_alias", NotForHosts: "hosts do not know accounts by name"},
	func(a *Alias) (id, account string) { return a.AccountID, a.AccountID },
	store.Column[Alias]{Name: "alias", Value: func(a *Alias) any { return a.Name }},
)

var aliasByName = Aliases.Where("alias = ?")

var (
	aliasForm     = lazy.Regexp(`^[a-z0-9]+(-[a-z0-9]+)*$`)
	accountIDForm = lazy.Regexp(`^[0-9]{12}$`)
)

// validateAlias applies the rules of IAM's API Reference (CreateAccountAlias), and the User
// Guide's rule that an alias is not a 12-digit number.
func validateAlias(name string) error {
	var rule string
	switch {
	case len(name) < 3:
		rule = "have length greater than or equal to 3"
	case len(name) > 63:
		rule = "have length less than or equal to 63"
	case !aliasForm.MatchString(name):
		rule = "contain only digits, lowercase letters and single hyphens, and not begin or end with a hyphen"
	case accountIDForm.MatchString(name):
		rule = "not be a 12-digit number"
	default:
		return nil
	}
	return cloud.Faultf("ValidationError",
		"1 validation error detected: Value '%s' at 'accountAlias' failed to satisfy constraint: Member must %s",
		cloud.Clip(name), rule)
}

// SetAlias gives an account an alias, which replaces the one it had.
func SetAlias(ctx context.Context, tx store.Tx, account, name string) error {
	if err := validateAlias(name); err != nil {
		return err
	}
	_, taken, err := Aliases.First(ctx, tx, aliasByName, name)
	if err != nil {
		return err
	}
	if taken {
		return cloud.Faultf("EntityAlreadyExists", "The account alias %s already exists.", name)
	}
	return Aliases.Put(ctx, tx, Alias{AccountID: account, Name: name})
}

// DeleteAlias deletes an account's alias, which the caller must name.
func DeleteAlias(ctx context.Context, tx store.Tx, account, name string) error {
	if err := validateAlias(name); err != nil {
		return err
	}
	a, ok, err := Aliases.Find(ctx, tx, account)
	if err != nil {
		return err
	}
	if !ok || a.Name != name {
		return cloud.Faultf("NoSuchEntity", "The account alias %s cannot be found.", name)
	}
	return Aliases.Delete(ctx, tx, a)
}

// checkAliases reports aliases that SetAlias would have refused.
func checkAliases(ctx context.Context, rx store.Rx) (problems []string, err error) {
	all, err := Aliases.All(ctx, rx)
	for _, a := range all {
		if validateAlias(a.Name) != nil {
			problems = append(problems, fmt.Sprintf("account %s has the invalid alias %q", a.AccountID, a.Name))
		}
	}
	return problems, err
}
