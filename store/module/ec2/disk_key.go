package ec2

import (
	"context"
	"crypto/rand"
	"fmt"

	"eucad/store"
	"eucad/store/cloud"
)

// diskKey is the label of data keys that the store's key seals. Snapshots share it with their volumes.
const diskKey = "the key of a volume"

const diskKeySize = 64 // bytes: AES-256 in XTS mode has two keys

// KMSKeyDeleted is the code of the Fault about a KMS key that no longer exists.
const KMSKeyDeleted = "InvalidKMSKey.NotFound"

// wrapper returns the KeyWrapper of a KMS key, or a Fault if the key is deleted.
func wrapper(ctx context.Context, rx store.Rx, arn string) (w store.KeyWrapper, enabled bool, err error) {
	if w, err = rx.KeyWrapper(); err != nil {
		return nil, false, err
	}
	exists, enabled, err := w.State(ctx, rx, arn)
	if err == nil && !exists {
		err = cloud.Faultf("InvalidKMSKey.NotFound", "The KMS key %s does not exist.", arn)
	}
	return w, enabled, err
}

// CheckKMSKey returns a Fault unless a disk's KMS key is enabled, or is "".
func CheckKMSKey(ctx context.Context, rx store.Rx, arn string) error {
	if arn == "" {
		return nil
	}
	_, enabled, err := wrapper(ctx, rx, arn)
	if err == nil && !enabled {
		err = cloud.Faultf("InvalidKMSKey.InvalidState",
			"The KMS key provided is in an incorrect state: %s is disabled or pending deletion.", arn)
	}
	return err
}

// OpenDiskKey decrypts a data key. It returns a Fault unless the KMS key is enabled.
func OpenDiskKey(ctx context.Context, rx store.Rx, k cloud.DiskKey) ([]byte, error) {
	if err := CheckKMSKey(ctx, rx, k.KMSKey); err != nil {
		return nil, err
	}
	return UnwrapDiskKey(ctx, rx, k)
}

// UnwrapDiskKey decrypts a data key for as long as its KMS key exists. It is for volume servers, checks and
// recovery, which must keep data intact while the key is disabled. Use OpenDiskKey to give a tenant access.
func UnwrapDiskKey(ctx context.Context, rx store.Rx, k cloud.DiskKey) ([]byte, error) {
	if k.KMSKey == "" {
		return rx.Unseal(k.Wrapped, diskKey)
	}
	w, _, err := wrapper(ctx, rx, k.KMSKey)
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
func WrapDiskKey(ctx context.Context, rx store.Rx, arn string, key []byte) ([]byte, error) {
	if arn == "" {
		return rx.Seal(key, diskKey), nil
	}
	w, _, err := wrapper(ctx, rx, arn)
	if err != nil {
		return nil, err
	}
	return w.Wrap(ctx, rx, arn, key)
}

// deriveDiskKey returns the data key of a new disk, wrapped by the KMS key arn. The disk shares the encrypted
// blocks of its source, and therefore its data key. If the source has none, it gets a new one.
func deriveDiskKey(ctx context.Context, rx store.Rx, source cloud.DiskKey, arn string) (wrapped []byte, err error) {
	if err := CheckKMSKey(ctx, rx, arn); err != nil {
		return nil, err
	}
	key := make([]byte, diskKeySize)
	switch {
	case source.Wrapped == nil:
		rand.Read(key)
	case source.KMSKey == arn:
		return source.Wrapped, nil
	default:
		if key, err = OpenDiskKey(ctx, rx, source); err != nil {
			return nil, err
		}
	}
	return WrapDiskKey(ctx, rx, arn, key)
}

// checkDiskKey returns an error if a data key is damaged. Deleting its KMS key was the owner's decision.
func checkDiskKey(ctx context.Context, rx store.Rx, id string, k cloud.DiskKey) error {
	if _, err := UnwrapDiskKey(ctx, rx, k); err != nil && cloud.FaultCode(err) != KMSKeyDeleted {
		return fmt.Errorf("%s: %w", id, err)
	}
	return nil
}

// KMSKeyIsDeleted reports whether a disk's KMS key no longer exists, so that its data cannot be decrypted again.
func KMSKeyIsDeleted(ctx context.Context, rx store.Rx, arn string) (bool, error) {
	switch err := CheckKMSKey(ctx, rx, arn); cloud.FaultCode(err) {
	case "":
		return false, err
	case KMSKeyDeleted:
		return true, nil
	}
	return false, nil
}

// AddVolume adds a volume. One from an encrypted snapshot is always encrypted. v.KMSKey wraps its data key,
// whichever key the snapshot has.
func AddVolume(ctx context.Context, tx store.Tx, v *cloud.Volume) (err error) {
	var source cloud.Snapshot
	if v.SnapshotID != "" && v.Hash == "" {
		if source, _, err = Snapshots.Find(ctx, tx, v.SnapshotID); err != nil {
			return err
		}
	}
	if v.Encrypted = v.Encrypted || source.Encrypted(); v.Encrypted {
		if v.Key, err = deriveDiskKey(ctx, tx.Rx, source.DiskKey(), v.KMSKey); err != nil {
			return err
		}
		v.PlainBase = v.Content() != "" && !source.Encrypted()
	}
	if err := CheckVolumeSize(ctx, tx.Rx, v); err != nil {
		return err
	}
	// That of a launch is in use at once, and is created when its node asks for it.
	v.Unprovisioned = v.Unprovisioned || v.Pool == cloud.PoolNetwork && v.State == cloud.VolumeInUse
	return Volumes.Add(ctx, tx, *v)
}
