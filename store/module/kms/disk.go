package kms

import (
	"context"
	"path"
	"slices"

	"eucad/store"
)

// diskContext is the encryption context of all disks' data keys. It has no volume ID, so that a snapshot can take
// over its volume's wrapped key while the KMS key is disabled.
var diskContext = Context{"eucad:purpose": "disk"}

// diskWrapper implements store.KeyWrapper. The store decides which states permit what.
type diskWrapper struct{}

func (diskWrapper) State(ctx context.Context, rx store.Rx, arn string) (exists, enabled bool, err error) {
	k, exists, err := keys.Find(ctx, rx, path.Base(arn))
	return exists, k.State == Enabled, err
}

func (diskWrapper) Wrap(ctx context.Context, rx store.Rx, arn string, key []byte) ([]byte, error) {
	k, err := getKey(ctx, rx, path.Base(arn))
	if err != nil {
		return nil, err
	}
	k.State = Enabled // only in this copy
	return k.Encrypt(rx, key, diskContext)
}

func (diskWrapper) Unwrap(ctx context.Context, rx store.Rx, arn string, wrapped []byte) ([]byte, error) {
	m, err := ParseCiphertext(wrapped)
	if err != nil {
		return nil, err
	}
	k, err := getKey(ctx, rx, path.Base(arn))
	if err != nil {
		return nil, err
	}
	return k.open(rx, m, diskContext)
}

// UnwrapWithReplaced decrypts a disk's data key with the KMS key that one of the replaced store files has.
// It returns nil if none of them can decrypt it.
func UnwrapWithReplaced(rx store.Rx, wrapped []byte, files []string) []byte {
	m, err := ParseCiphertext(wrapped)
	if err != nil {
		return nil
	}
	// After several restores, each store may have different material for the same rotation.
	for _, file := range slices.Backward(files) {
		readable, _ := store.ReadReplacedRows(keys, store.ReplacedFile(file)) // the caller has other sources
		k := readable[m.KeyID]
		if key, err := k.open(rx, m, diskContext); err == nil {
			return key
		}
	}
	return nil
}
