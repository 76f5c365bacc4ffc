package lambda

import "eucad/store"

// Permissions, URLs and destinations stay deleted. A version returns with a revoked Origin, and so runs only after its
// role has been passed again.
var revival = store.RevivalPolicy{Rules: []store.RevivalRule{
	store.Revive(Functions), store.Revive(Aliases), store.Revive(Layers), store.Revive(counters),
	store.ReviveIf(Versions, func(v *Version) bool {
		v.DeadLetter = ""
		return true
	}),
	store.ReviveIf(Mappings, func(m *Mapping) bool {
		m.Enabled = false
		return true
	}),
	store.ReviveIf(files, func(f *file) bool { return f.Users > 0 }),
}}
