package logs

import (
	"context"

	"eucad/store"
	"eucad/store/traffic"
)

var restorePolicies = []store.RestorePolicy{store.Merge(Groups, mergeGroup), store.KeepNewest(Policies)}

var restoreRules = []store.RestoreRule{keepRecreated}

func mergeGroup(g, newest *Group) {
	if newest.ARN == "" || newest.ID != g.ID {
		return
	}
	g.Protected = g.Protected || newest.Protected
	if g.RetentionDays > 0 && (newest.RetentionDays == 0 || newest.RetentionDays > g.RetentionDays) {
		g.RetentionDays = newest.RetentionDays
	}
}

// keepRecreated takes the groups that were deleted and created again since the backup, if the telemetry database is
// kept. That has their events, and no longer those of their predecessors.
func keepRecreated(ctx context.Context, r *store.Restoration) error {
	return store.KeepRecreated(ctx, r, Groups, string(traffic.Telemetry), func(g *Group) string { return g.ID })
}
