package acm

import "eucad/store"

// A requested certificate stays deleted, because its domain may now be another account's.
var revival = store.RevivalPolicy{
	Rules: []store.RevivalRule{
		store.ReviveIf(Certificates, func(c *Certificate) bool { return c.Imported }), store.Revive(authorities),
	},
}
