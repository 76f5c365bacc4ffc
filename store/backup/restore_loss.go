package backup

import (
	"cmp"
	"context"
	"slices"

	"eucad/store"
	"eucad/store/backup/identity"
	"eucad/store/module/ec2"
)

// keepLosses tells db, the restored store in tmp, about lost data. Rolling back the records does not bring that back.
func (out *Restored) keepLosses(ctx context.Context, db *store.DB, tmp string, o RestoreOptions) error {
	var repaired []string
	mended := false
	// Damage to the index is reported after the store is restored. An earlier release's index has no repairs.
	if index, _ := openIndex(cmp.Or(firstWith(indexFile, tmp, o.current), tmp)); index != nil {
		defer index.Close()
		var damage error
		repaired, damage = index.RepairedDisks()
		mended = damage == nil && out.Full
	}
	return db.Write(ctx, func(tx store.Tx) error {
		if err := MarkRepaired(ctx, tx, repaired); err != nil {
			return err
		}
		if mended {
			if err := unmarkMended(ctx, tx, repaired); err != nil {
				return err
			}
		}
		if o.Partial || !out.keptAllStorage() {
			return identity.RecordLoss(ctx, tx)
		}
		return identity.KeepLoss(ctx, tx, Databases(o.current).Store)
	})
}

// keptAllStorage reports whether the cloud continues with the data that it had before the restore.
func (out *Restored) keptAllStorage() bool {
	return !out.Store.Blind && !out.OtherCloud && out.RefusedStorage == "" && out.Index <= IndexKept &&
		!slices.ContainsFunc(out.Traffic, func(t RestoredTraffic) bool { return !t.Kept })
}

const repairedMessage = "the operator has replaced damaged blocks with zeros"

// unmarkMended undoes MarkRepaired for the snapshots whose blocks a backup has brought back.
func unmarkMended(ctx context.Context, tx store.Tx, stillRepaired []string) error {
	all, err := ec2.Snapshots.All(ctx, tx)
	for _, s := range all {
		if err == nil && s.Why == repairedMessage && !slices.Contains(stillRepaired, s.ID) {
			s.Why = ""
			err = ec2.Snapshots.Put(ctx, tx, s)
		}
	}
	return err
}

// MarkRepaired sets the StateMessage of snapshots that have lost blocks, also in the Recycle Bin.
func MarkRepaired(ctx context.Context, tx store.Tx, snapshots []string) error {
	for _, id := range snapshots {
		s, found, err := ec2.Snapshots.Find(ctx, tx, id)
		if found && s.Why == "" {
			s.Why = repairedMessage
			err = ec2.Snapshots.Put(ctx, tx, s)
		}
		if err != nil && !store.Damaged(err) {
			return err
		}
	}
	return nil
}
