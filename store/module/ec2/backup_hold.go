package ec2

import (
	"context"
	"fmt"
	"time"

	"eucad/store"
	"eucad/store/cloud"
)

// backupHoldSetting has the epoch of a hold and its end. The backup copies it with the store; the epoch keeps it from
// binding the restored cloud.
const backupHoldSetting = "backup-hold"

// HoldBackupSnapshots keeps owners from deleting the snapshots of eucad backup for some time. 0 releases them.
func HoldBackupSnapshots(ctx context.Context, tx store.Tx, d time.Duration) error {
	if d == 0 {
		return tx.PutSetting(ctx, backupHoldSetting, "")
	}
	epoch, err := tx.Epoch(ctx)
	if err != nil {
		return err
	}
	return tx.PutSetting(ctx, backupHoldSetting, fmt.Sprint(epoch, tx.Now().Add(d).Unix()))
}

// CheckBackupHold returns a fault if a running backup needs the snapshot.
func CheckBackupHold(ctx context.Context, tx store.Tx, s cloud.Snapshot) error {
	if !IsBackupSnapshot(&s) {
		return nil
	}
	text, err := tx.Setting(ctx, backupHoldSetting)
	if text == "" {
		return err
	}
	var heldIn uint64
	var until int64
	if _, err := fmt.Sscan(text, &heldIn, &until); err != nil {
		return fmt.Errorf("setting %s: %w", backupHoldSetting, err)
	}
	if epoch, err := tx.Epoch(ctx); err != nil || epoch != heldIn || tx.Now().Unix() >= until {
		return err
	}
	return cloud.Faultf("InvalidSnapshot.InUse", "The snapshot %s is currently in use by a backup of the cloud. "+
		"Try again later.", s.ID)
}

// VolumesWithoutBackupSnapshot returns the volumes that a restore of this store could not recreate.
func VolumesWithoutBackupSnapshot(ctx context.Context, rx store.Rx) (ids []string, err error) {
	newest, _, err := backupSnapshots(ctx, rx)
	if err != nil {
		return nil, err
	}
	all, err := backupVolumes(ctx, rx)
	for _, v := range all {
		if _, ok := newest[v.ID]; !ok {
			ids = append(ids, v.ID)
		}
	}
	return ids, err
}
