package sns

import "eucad/store"

var restorePolicies = []store.RestorePolicy{
	// A topic holds no data, and its policy and subscriptions were revoked with it.
	store.Merge(Topics, func(t, newest *Topic) { t.Policy, t.Bindings = newest.Policy, newest.Bindings }).StaysDeleted(),
	store.Follow(Subscriptions),
}

var restoreRules = []store.RestoreRule{store.DropDangling(Subscriptions, "topic", Topics)}
