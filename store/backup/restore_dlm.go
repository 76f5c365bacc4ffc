package backup

import (
	"cmp"
	"context"
	"slices"

	"eucad/store"
	"eucad/store/module/dlm"
)

// releaseSnapshots exempts the existing snapshots and images of a lifecycle policy from retention, if a replaced store
// has changed or deleted the policy since the backup: the former rules could delete what its owner chose to keep. The
// newer rules are not taken, because they may be the mistake that the restore undoes. It returns those policies.
func releaseSnapshots(ctx context.Context, tx store.Tx, replaced []string) (names []string, _ error) {
	policies, err1 := dlm.Policies.All(ctx, tx)
	records, err2 := dlm.Backups.All(ctx, tx)
	if err := cmp.Or(err1, err2); err != nil || len(policies) == 0 {
		return nil, err
	}
	changed := map[string]bool{}
	for _, file := range replaced { // it may well be damaged
		newer, _ := store.ReadReplacedRows(dlm.Policies, file)
		deleted, _ := dlm.Policies.ReadTombstones(file)
		for _, p := range policies {
			if !changed[p.ID] && (newer[p.ID].Modified.After(p.Modified) || slices.Contains(deleted, p.ID)) {
				changed[p.ID], names = true, append(names, describePolicy(p))
			}
		}
	}
	for _, b := range records {
		if !changed[b.Policy] {
			continue
		}
		if err := dlm.Backups.Delete(ctx, tx, b); err != nil {
			return nil, err
		}
	}
	return names, nil
}

func describePolicy(p dlm.Policy) string {
	return "lifecycle policy " + p.ID + " of account " + p.AccountID
}
