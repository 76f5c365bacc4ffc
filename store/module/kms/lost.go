package kms

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
)

// ErrDeleted says that the owner of a key has deleted it.
var ErrDeleted = errors.New("was deleted")

// Check returns nil if a stored ciphertext can be decrypted once its key is enabled. Otherwise the error is
// ErrDeleted, or describes loss or damage to an operator.
func Check(ctx context.Context, rx store.Rx, ciphertext []byte, c Context) error {
	k, m, err := KeyOf(ctx, rx, ciphertext)
	if Unavailable(err) {
		return whyAbsent(ctx, rx, m.KeyID)
	}
	if err != nil {
		return err
	}
	if _, err := k.open(rx, m, c); err != nil {
		return fmt.Errorf("the material of rotation %d of the KMS key %s is lost, or the ciphertext is damaged",
			m.rotation, k.ID)
	}
	return nil
}

// CheckDiskKey is Check for the data key of a volume or snapshot.
func CheckDiskKey(ctx context.Context, rx store.Rx, k cloud.DiskKey) error {
	if k.KMSKey == "" { // the store's own key wraps it
		return nil
	}
	return Check(ctx, rx, k.Wrapped, diskContext)
}

func whyAbsent(ctx context.Context, rx store.Rx, id string) error {
	deleted, err1 := keys.HasTombstone(ctx, rx, id)
	restored, err2 := rx.RestoredAt(ctx)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	if deleted || restored.IsZero() { // 0.10.0 left no tombstones, but only a restore loses keys
		return fmt.Errorf("the KMS key %s %w", id, ErrDeleted)
	}
	return fmt.Errorf("the KMS key %s is missing", id)
}

// RecordDeletion leaves a tombstone for a key.
func RecordDeletion(ctx context.Context, tx store.Tx, id string) error {
	return keys.PutTombstone(ctx, tx, id)
}

// Inactive returns the keys of all accounts that are disabled or pending deletion.
func Inactive(ctx context.Context, rx store.Rx) ([]Key, error) {
	all, err := keys.All(ctx, rx)
	return slices.DeleteFunc(all, func(k Key) bool { return k.State == Enabled }), err
}
