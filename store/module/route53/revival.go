package route53

import "eucad/store"

// A health check returns disabled, because its address may now be another account's.
var revival = store.RevivalPolicy{Rules: []store.RevivalRule{
	store.Revive(Zones), store.Revive(Records),
	store.ReviveIf(HealthChecks, func(h *HealthCheck) bool {
		h.Config.Disabled = true
		return true
	}),
}}
