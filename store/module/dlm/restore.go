package dlm

import (
	"context"
	"maps"
	"slices"

	"eucad/store"
)

var restorePolicies = []store.RestorePolicy{
	store.Follow(Policies).Ignoring("Next", "Run", "Review", "Retry", "Due", "Planned", "RunError", "ReviewError"),
	store.Bookkeeping(KindBackup),
}

var restoreRules = []store.RestoreRule{releaseSnapshots}

// releaseSnapshots exempts the existing snapshots and images of a changed policy from retention. Their records follow
// the former rules, which could delete what the owner chose to keep. And the change may be the mistake that the restore
// is to undo.
func releaseSnapshots(ctx context.Context, r *store.Restoration) error {
	changed := map[string]bool{}
	for c := range store.ChangesOf(r, Policies) {
		if c.Deleted() || c.Modified() && !c.Newest.Modified.Equal(c.Backup.Modified) {
			changed[c.ID] = true
		}
	}
	r.NoteList("Warning: these lifecycle policies were changed or deleted after the backup, so their existing snapshots "+
		"and images no longer expire", slices.Collect(maps.Keys(changed)))
	records, err := Backups.All(ctx, r)
	for _, b := range records {
		if err == nil && changed[b.Policy] {
			err = Backups.Delete(ctx, r.Tx, b)
		}
	}
	return err
}
