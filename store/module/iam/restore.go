package iam

import (
	"context"

	"eucad/store"
)

// IAM is not rolled back. Any change can have narrowed access: a new group, policy or boundary may deny, and a tag or
// a path may be part of a condition.
var restorePolicies = []store.RestorePolicy{
	store.KeepNewest(Entities).Ignoring("Used"),
	store.KeepNewest(Policies),
	store.KeepNewest(AccountPolicies),
	store.KeepNewest(AccountSettings).Ignoring("ReportRequested"),
	store.KeepNewest(LoginProfiles),
	store.KeepNewest(MFADevices).Ignoring("Drift", "LastStep", "Failures", "Failed"),
	store.KeepNewest(OIDCProviders),
	store.RollBack(Aliases),
	store.RollBack(ServerCertificates), // restored listeners use them
}

var restoreRules = []store.RestoreRule{
	store.DropDangling(store.AccessKeys, "user_id", Entities),
	store.DropDangling(LoginProfiles, "id", Entities),
	store.DropDangling(MFADevices, "user_id", Entities),
}

// RecoverAccountPolicy gives a recreated account the operator's policy from the first replaced store that has the
// account.
func RecoverAccountPolicy(ctx context.Context, tx store.Tx, replaced []store.ReplacedStore, account string) error {
	for _, from := range replaced { // the restore has reported damage
		if policies, _ := store.ReadReplacedRows(AccountPolicies, from); policies[account].Document != "" {
			return AccountPolicies.Put(ctx, tx, policies[account])
		}
		if accounts, _ := store.ReadReplacedRows(store.Accounts, from); accounts[account].ID != "" {
			break
		}
	}
	return nil
}
