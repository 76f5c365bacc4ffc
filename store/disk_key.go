package store

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"

	"eucad/store/cloud"
)

// diskKey is the label of data keys that the store's key seals. Snapshots share it with their volumes.
const diskKey = "the key of a volume"

const diskKeySize = 64 // bytes: AES-256 in XTS mode has two keys

// A KeyWrapper encrypts the data keys of disks with KMS keys, which it finds by ARN.
type KeyWrapper interface {
	// State reports whether a key exists and whether it is enabled.
	State(ctx context.Context, rx Rx, arn string) (exists, enabled bool, err error)

	// Wrap encrypts a data key.
	Wrap(ctx context.Context, rx Rx, arn string, key []byte) ([]byte, error)

	// Unwrap decrypts what Wrap returned, even if the key is not enabled.
	Unwrap(ctx context.Context, rx Rx, arn string, wrapped []byte) ([]byte, error)
}

// KMSKeyDeleted is the code of the Fault about a KMS key that no longer exists.
const KMSKeyDeleted = "InvalidKMSKey.NotFound"

// wrapper returns the KeyWrapper of a KMS key, or a Fault if the key is deleted.
func (rx Rx) wrapper(ctx context.Context, arn string) (w KeyWrapper, enabled bool, err error) {
	for _, m := range rx.c.modules {
		if m.KeyWrapper == nil {
			continue
		}
		exists, enabled, err := m.KeyWrapper.State(ctx, rx, arn)
		if err == nil && !exists {
			err = cloud.Faultf("InvalidKMSKey.NotFound", "The KMS key %s does not exist.", arn)
		}
		return m.KeyWrapper, enabled, err
	}
	return nil, false, errors.New("the store was opened without its KMS module")
}

// CheckKMSKey returns a Fault unless a disk's KMS key is enabled, or is "".
func (rx Rx) CheckKMSKey(ctx context.Context, arn string) error {
	if arn == "" {
		return nil
	}
	_, enabled, err := rx.wrapper(ctx, arn)
	if err == nil && !enabled {
		err = cloud.Faultf("InvalidKMSKey.InvalidState",
			"The KMS key provided is in an incorrect state: %s is disabled or pending deletion.", arn)
	}
	return err
}

// OpenDiskKey decrypts a data key. It returns a Fault unless the KMS key is enabled.
func (rx Rx) OpenDiskKey(ctx context.Context, k cloud.DiskKey) ([]byte, error) {
	if err := rx.CheckKMSKey(ctx, k.KMSKey); err != nil {
		return nil, err
	}
	return rx.UnwrapDiskKey(ctx, k)
}

// UnwrapDiskKey decrypts a data key for as long as its KMS key exists. It is for volume servers, checks and
// recovery, which must keep data intact while the key is disabled. Use OpenDiskKey to give a tenant access.
func (rx Rx) UnwrapDiskKey(ctx context.Context, k cloud.DiskKey) ([]byte, error) {
	if k.KMSKey == "" {
		return rx.c.seal.open(k.Wrapped, diskKey)
	}
	w, _, err := rx.wrapper(ctx, k.KMSKey)
	if err != nil {
		return nil, err
	}
	key, err := w.Unwrap(ctx, rx, k.KMSKey, k.Wrapped)
	if err != nil {
		return nil, fmt.Errorf("decrypt a data key with %s: %w", k.KMSKey, err)
	}
	return key, nil
}

// WrapDiskKey encrypts a data key with a KMS key in any state, or with the store's key if arn is "".
func (rx Rx) WrapDiskKey(ctx context.Context, arn string, key []byte) ([]byte, error) {
	if arn == "" {
		return rx.c.seal.seal(key, diskKey), nil
	}
	w, _, err := rx.wrapper(ctx, arn)
	if err != nil {
		return nil, err
	}
	return w.Wrap(ctx, rx, arn, key)
}

// deriveDiskKey returns the data key of a new disk, wrapped by the KMS key arn. The disk shares the encrypted
// blocks of its source, and therefore its data key. If the source has none, it gets a new one.
func (rx Rx) deriveDiskKey(ctx context.Context, source cloud.DiskKey, arn string) (wrapped []byte, err error) {
	if err := rx.CheckKMSKey(ctx, arn); err != nil {
		return nil, err
	}
	key := make([]byte, diskKeySize)
	switch {
	case source.Wrapped == nil:
		rand.Read(key)
	case source.KMSKey == arn:
		return source.Wrapped, nil
	default:
		if key, err = rx.OpenDiskKey(ctx, source); err != nil {
			return nil, err
		}
	}
	return rx.WrapDiskKey(ctx, arn, key)
}

// checkDiskKey returns an error if a data key is damaged. Deleting its KMS key was the owner's decision.
func (rx Rx) checkDiskKey(ctx context.Context, id string, k cloud.DiskKey) error {
	if _, err := rx.UnwrapDiskKey(ctx, k); err != nil && cloud.FaultCode(err) != KMSKeyDeleted {
		return fmt.Errorf("%s: %w", id, err)
	}
	return nil
}

// KMSKeyIsDeleted reports whether a disk's KMS key no longer exists, so that its data cannot be decrypted again.
func (rx Rx) KMSKeyIsDeleted(ctx context.Context, arn string) (bool, error) {
	switch err := rx.CheckKMSKey(ctx, arn); cloud.FaultCode(err) {
	case "":
		return false, err
	case KMSKeyDeleted:
		return true, nil
	}
	return false, nil
}

// AddVolume adds a volume. One from an encrypted snapshot is always encrypted. v.KMSKey wraps its data key,
// whichever key the snapshot has.
func (tx Tx) AddVolume(ctx context.Context, v *cloud.Volume) (err error) {
	var source cloud.Snapshot
	if v.SnapshotID != "" && v.Hash == "" {
		if source, _, err = Snapshots.Find(ctx, tx, v.SnapshotID); err != nil {
			return err
		}
	}
	if v.Encrypted = v.Encrypted || source.Encrypted(); v.Encrypted {
		if v.Key, err = tx.deriveDiskKey(ctx, source.DiskKey(), v.KMSKey); err != nil {
			return err
		}
		v.PlainBase = v.Content() != "" && !source.Encrypted()
	}
	if err := tx.CheckVolumeSize(ctx, v); err != nil {
		return err
	}
	// That of a launch is in use at once, and is created when its node asks for it.
	v.Unprovisioned = v.Unprovisioned || v.Pool == cloud.PoolNetwork && v.State == cloud.VolumeInUse
	return Volumes.Add(ctx, tx, *v)
}
