package iam

import "eucad/store"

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
