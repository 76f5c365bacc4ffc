package secretsmanager

import "eucad/store"

// Newer secrets and versions are kept too, because the module is Encrypted.
var restorePolicies = []store.RestorePolicy{
	store.Merge(secrets, func(s, newest *Secret) {
		store.MergeResourcePolicy(&s.Policy, &s.Bindings, newest.Policy, newest.Bindings, newest.ARN == "")
	}).Ignoring("Accessed"),
	store.Bookkeeping(values.Kind),
}
