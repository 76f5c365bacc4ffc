package ec2

import (
	"context"
	"errors"
	"slices"
	"strings"

	"eucad/store"
	"eucad/store/cloud"
)

// keptSetting holds the contents of images that Renew keeps.
const keptSetting = "kept-contents"

// Renew begins another life of a store that is an older copy of the one that hosts
// know. Of what came since it knows nothing, so nothing is removed for that: the
// contents of images, of which there are those with these hashes, are kept, and so
// is what was left of instances on nodes that they were taken from, for they may be
// back there. It returns the contents that nothing in the copy needs.
func Renew(ctx context.Context, db *store.DB, contents []string) (unknown []string, err error) {
	return unknown, db.Write(ctx, func(tx store.Tx) error {
		unknown = nil
		for _, hash := range contents {
			used, err := HashUsed(ctx, tx.Rx, hash)
			if err != nil {
				return err
			}
			if !used {
				unknown = append(unknown, hash)
			}
		}
		before, err := tx.Setting(ctx, keptSetting) // by an earlier restore; HashUsed counts those as used
		if err != nil {
			return err
		}
		kept := append(strings.Fields(before), unknown...)
		if err := tx.PutSetting(ctx, keptSetting, strings.Join(kept, " ")); err != nil {
			return err
		}
		if err := tx.RaiseEpoch(ctx); err != nil {
			return err
		}
		next, err := tx.Epoch(ctx)
		if err != nil {
			return err
		}
		err = errors.Join(discardMemoryImages(ctx, tx), markRestoredInstances(ctx, tx), outdateLeases(ctx, tx, next))
		if err != nil {
			return err
		}
		return tx.Exec(ctx, `DELETE FROM stray`)
	})
}

// outdateLeases has the next lease on each volume come after an epoch. Its server may know later
// ones than a copy of the store does, and would refuse to have it attached, moved or deleted.
func outdateLeases(ctx context.Context, tx store.Tx, epoch uint64) error {
	all, err := Volumes.All(ctx, tx)
	for _, v := range all {
		if err == nil && v.Pool == cloud.PoolNetwork {
			v.LastEpoch = max(v.LastEpoch, epoch)
			err = Volumes.Put(ctx, tx, v)
		}
	}
	return err
}

// A Renewal describes what MarkRestored found in a restored store.
type Renewal struct {
	FailedSnapshots []string         // were pending when the backup was made
	Fallbacks       []cloud.Snapshot // each replaces its volume's data if that is lost
	Unprotected     []string         // volumes that have no such snapshot
	Hosts           []string         // see store.Rx.IsolatedFrom
}

// MarkRestored settles what a backup caught in progress, names the snapshot from which
// each volume is recreated if it is lost, and isolates the store from its hosts.
// haveSnapshots says that the content of snapshots is available.
func MarkRestored(ctx context.Context, db *store.DB, haveSnapshots bool) (out Renewal, err error) {
	err = db.Write(ctx, func(tx store.Tx) (err error) {
		out = Renewal{}
		if out.FailedSnapshots, err = failPendingSnapshots(ctx, tx); err != nil {
			return err
		}
		if err := setFallbacks(ctx, tx, haveSnapshots, &out); err != nil {
			return err
		}
		out.Hosts, err = tx.Column(ctx, `SELECT id FROM node WHERE body ->> '$.Net.Addr' <> ''
			UNION SELECT body ->> 'Head' FROM cluster WHERE body ->> 'Head' <> '' ORDER BY 1`)
		if err != nil {
			return err
		}
		return tx.SetRestored(ctx, out.Hosts)
	})
	return out, err
}

func failPendingSnapshots(ctx context.Context, tx store.Tx) (ids []string, err error) {
	pending, err := SnapshotsAtWork(ctx, tx.Rx)
	for _, s := range pending {
		if err == nil {
			s.State, s.Why = cloud.SnapshotError, "the cloud was restored from a backup in which the snapshot was "+
				"still pending"
			ids, err = append(ids, s.ID), Snapshots.Put(ctx, tx, s)
		}
	}
	return ids, err
}

func setFallbacks(ctx context.Context, tx store.Tx, haveSnapshots bool, out *Renewal) error {
	newest, _, err := backupSnapshots(ctx, tx.Rx)
	if err != nil {
		return err
	}
	all, err := Volumes.All(ctx, tx)
	if err != nil {
		return err
	}
	for _, v := range slices.DeleteFunc(all, func(v cloud.Volume) bool { return !holdsData(v) }) {
		s, ok := newest[v.ID]
		if !ok || !haveSnapshots {
			out.Unprotected = append(out.Unprotected, v.ID)
			continue
		}
		v.RestoreFrom, out.Fallbacks = s.ID, append(out.Fallbacks, s)
		if err := Volumes.Put(ctx, tx, v); err != nil {
			return err
		}
	}
	return nil
}
