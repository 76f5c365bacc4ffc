package ec2

import (
	"context"

	"eucad/store"
)

var restoreRules = []store.RestoreRule{
	keepNewerTPMs, keepNewerGuestCA, keepSnapshotLocks, keepUnknownImages, outdateHostState, isolateFromHosts,
	skipUsedVNIs, skipUsedAddresses, revokeTokensInDoubt, cancelMoves, keepSiteNetworks, awaitLocations,
}

var heldRules = []store.RestoreRule{protectKeptVolumes, keepUnconfirmedEntries}

var refillRules = []store.RestoreRule{returnSavedSnapshots, failLostSnapshots, setFallbacks}

// keepSnapshotLocks keeps a restore from lifting a lock, and from reviving one that was lifted in its cooling-off
// period and would now be irrevocable.
func keepSnapshotLocks(ctx context.Context, r *store.Restoration) error {
	newest, _ := store.ReadReplacedRows(Snapshots, r.Newest) // the restore reports damage
	all, err := Snapshots.All(ctx, r)
	for _, s := range all {
		if n, known := newest[s.ID]; err == nil && known && (s.Lock != nil || n.Lock != nil) {
			s.Lock = n.Lock
			err = Snapshots.Put(ctx, r.Tx, s)
		}
	}
	return err
}

// keepSiteNetworks keeps their newest ranges, which also limit the accounts that are not held.
func keepSiteNetworks(ctx context.Context, r *store.Restoration) error {
	newest, _ := store.ReadReplacedRows(SiteNetworks, r.Newest) // the restore reports damage
	all, err := SiteNetworks.All(ctx, r)
	for _, n := range all {
		if err == nil && newest[n.ID].ID != "" {
			err = SiteNetworks.Put(ctx, r.Tx, newest[n.ID])
		}
	}
	return err
}
