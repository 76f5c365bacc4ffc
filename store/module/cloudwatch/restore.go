package cloudwatch

import (
	"context"
	"slices"

	"eucad/store"
)

var restorePolicies = []store.RestorePolicy{
	// Any setting of an alarm decides when it acts, and a changed composite alarm or scaling policy may need new ones.
	store.KeepNewest(Alarms).
		Ignoring("Revision", "Parents", "Status", "Transitions", "Suppression", "Suspensions", "HeldAt"),
	store.RollBack(InstanceActions).StaysDeleted().Silently(),
	store.RollBack(Dashboards),
	store.Bookkeeping(KindHistory),
}

var restoreRules = []store.RestoreRule{relinkAlarms}

// relinkAlarms derives each alarm's Parents again, because the rows come from different stores.
func relinkAlarms(ctx context.Context, r *store.Restoration) error {
	all, err := Alarms.All(ctx, r)
	parents := map[string][]string{}
	for _, a := range all {
		for _, arn := range a.Dependencies() {
			parents[arn] = append(parents[arn], a.Name)
		}
	}
	for _, a := range all {
		if err == nil && !slices.Equal(a.Parents, parents[a.ARN]) {
			a.Parents = parents[a.ARN]
			err = a.Save(ctx, r.Tx)
		}
	}
	return err
}
