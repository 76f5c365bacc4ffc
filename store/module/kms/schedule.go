package kms

import (
	"context"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/deletion"
)

// afterRestore is how long no key is deleted after a restore. Its owner may have cancelled the deletion
// after the backup was made, and needs time to do so again.
const afterRestore = 7 * day

// ScheduleDeletion makes k unusable, and due for deletion in so many days.
func (k *Key) ScheduleDeletion(days int, now time.Time) error {
	if err := k.CheckNotPending(); err != nil {
		return err
	}
	k.State, k.Deletion = PendingDeletion, now.Add(time.Duration(days)*day)
	return nil
}

// CancelDeletion leaves k disabled.
func (k *Key) CancelDeletion() error {
	if k.State != PendingDeletion {
		return cloud.Faultf("KMSInvalidStateException", "%s is not pending deletion.", k.ARN)
	}
	k.State, k.Deletion = Disabled, time.Time{}
	return nil
}

// due returns when Advance next has work for k, in Unix seconds, or 0. A disabled key does not rotate.
func (k *Key) due() int64 {
	switch {
	case k.State == PendingDeletion:
		return k.Deletion.Unix()
	case k.State == Enabled && k.RotationDays != 0:
		return k.NextRotation.Unix()
	}
	return 0
}

// Due lists the keys whose rotation or deletion is due, and the next one, for a controller.
func Due(ctx context.Context, rx store.Rx) ([]store.Due, error) {
	return rx.Due(ctx, `SELECT id, account_id, due * 1000 FROM kms_key
		WHERE due BETWEEN 1 AND COALESCE((SELECT MIN(due) FROM kms_key WHERE due > ?1), ?1) ORDER BY due, id`,
		rx.Now().Unix())
}

// Advance rotates or deletes a key if that is still due, and reports whether it deleted it.
func Advance(ctx context.Context, tx store.Tx, id string) (deleted bool, err error) {
	k, ok, err := keys.Find(ctx, tx, id)
	if due := k.due(); !ok || due == 0 || due > tx.Now().Unix() {
		return false, err
	}
	if k.State == PendingDeletion {
		restored, err := tx.RestoredAt(ctx)
		if err != nil {
			return false, err
		}
		date := k.Deletion
		if k.Deletion = restored.Add(afterRestore); k.Deletion.After(tx.Now()) {
			return false, k.Save(ctx, tx)
		}
		if now, err := deletion.Horizon(ctx, tx.Rx, k.AccountID); date.Unix() > now.Unix() {
			return false, err
		}
		return true, k.destroy(ctx, tx)
	}
	k.addMaterial(tx.Rx, false)
	k.NextRotation = tx.Now().Add(time.Duration(k.RotationDays) * day)
	return false, k.Save(ctx, tx)
}

// destroy deletes k with its material, aliases and grants.
func (k *Key) destroy(ctx context.Context, tx store.Tx) error {
	named, err := k.Aliases(ctx, tx)
	if err != nil {
		return err
	}
	for _, a := range named {
		if err := a.Delete(ctx, tx); err != nil {
			return err
		}
	}
	granted, err := k.Grants(ctx, tx, "", "", NoLimit)
	if err != nil {
		return err
	}
	for _, g := range granted {
		if err := g.Delete(ctx, tx); err != nil {
			return err
		}
	}
	return keys.Delete(ctx, tx, *k)
}

// Replan brings back the rotations that were planned while the clock was ahead.
func Replan(ctx context.Context, tx store.Tx) error {
	all, err := keys.All(ctx, tx)
	for _, k := range all {
		latest := tx.Now().Add(time.Duration(k.RotationDays) * day)
		if err == nil && k.RotationDays != 0 && k.NextRotation.After(latest) {
			k.NextRotation = latest
			err = k.Save(ctx, tx)
		}
	}
	return err
}
