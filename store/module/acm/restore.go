package acm

import "eucad/store"

var restorePolicies = []store.RestorePolicy{
	store.Merge(Certificates, func(c, newest *Certificate) {
		if newest.Withdrawn && !c.Withdrawn { // the backup's is valid for a name that the account has lost
			*c = *newest
		}
	}),
	store.RollBack(authorities),
}
