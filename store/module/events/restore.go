package events

import "eucad/store"

var restorePolicies = []store.RestorePolicy{
	store.KeepNewest(Buses), // the default bus gets its row with its first policy
	store.Follow(Rules),
	store.KeepNewest(Schedules).Silently(),
}

var restoreRules = []store.RestoreRule{store.DropDangling(Schedules, "id", Rules)}
