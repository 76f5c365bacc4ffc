package iam

import "eucad/store"

// Users, groups and roles stay deleted, because nothing shows which of their permissions were revoked after the backup.
// Without them, policies and settings can only restrict.
var revival = store.RevivalPolicy{
	Rules: []store.RevivalRule{store.Revive(Policies), store.Revive(AccountPolicies), store.Revive(AccountSettings),
		store.Revive(Aliases), store.Revive(ServerCertificates)},
}
