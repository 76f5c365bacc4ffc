package ec2

import (
	"context"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
)

// repairSetting is set by a migration in stores that may have empty copies of snapshots.
const repairSetting = "repair-copies"

// CopyRepairDue reports whether empty copies of snapshots have yet to be repaired. Until then no
// content may be collected, because it may be the only source of a copy.
func CopyRepairDue(ctx context.Context, rx store.Rx) (bool, error) {
	due, err := rx.Setting(ctx, repairSetting)
	return due != "", err
}

// EndCopyRepair lets content be collected from now on.
func EndCopyRepair(ctx context.Context, tx store.Tx) error {
	return tx.Exec(ctx, `DELETE FROM setting WHERE key = ?`, repairSetting)
}

// FailSnapshot records that a snapshot's content is lost. The images that map it fail, and so do
// the volumes that still wait to be created from it. The snapshot itself may be deleted already.
func FailSnapshot(ctx context.Context, tx store.Tx, id, why string) error {
	s, ok, err := Snapshots.Find(ctx, tx, id)
	if err != nil {
		return err
	}
	if ok {
		s.State, s.Why = cloud.SnapshotError, why
		if err := Snapshots.Put(ctx, tx, s); err != nil {
			return err
		}
	}
	why = "the snapshot " + id + " has no content: " + why
	images, err := Images.Query(ctx, tx.Rx, Images.Where("instr(body, ?) > 0"), id)
	if err != nil {
		return err
	}
	for _, m := range images {
		if !slices.ContainsFunc(m.Mappings, func(im cloud.ImageMapping) bool { return im.SnapshotID == id }) {
			continue
		}
		m.State, m.Why = cloud.ImageFailed, why
		if err := Images.Put(ctx, tx, m); err != nil {
			return err
		}
	}
	volumes, err := VolumesOfSnapshot(ctx, tx.Rx, id)
	if err != nil {
		return err
	}
	for _, v := range volumes {
		if v.State != cloud.VolumeCreating {
			continue
		}
		v.State, v.Late = cloud.VolumeError, why
		if err := Volumes.Put(ctx, tx, v); err != nil {
			return err
		}
	}
	return nil
}
