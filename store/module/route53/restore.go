package route53

import "eucad/store"

var restorePolicies = []store.RestorePolicy{
	store.Merge(Zones, mergeZone),
	store.Follow(Domains),
	store.RollBack(Records),
	store.Merge(HealthChecks, func(h, newest *HealthCheck) {
		if newest.Config.Disabled && !h.Config.Disabled {
			h.Config.Disabled, h.Version = true, newest.Version+1
		}
	}),
	store.Bookkeeping(KindChange),
	store.Bookkeeping(KindStatus),
}

// mergeZone keeps a private zone hidden from the VPCs that it has left. It must have at least one.
func mergeZone(z, newest *Zone) {
	if len(newest.Vpcs) == 0 {
		return
	}
	if z.Vpcs = store.Intersect(z.Vpcs, newest.Vpcs); len(z.Vpcs) == 0 {
		z.Vpcs = newest.Vpcs
	}
}
