package store

import (
	"context"
	"errors"
)

// A KeyWrapper encrypts the data keys of disks with KMS keys, which it finds by ARN.
type KeyWrapper interface {
	// State reports whether a key exists and whether it is enabled.
	State(ctx context.Context, rx Rx, arn string) (exists, enabled bool, err error)

	// Wrap encrypts a data key.
	Wrap(ctx context.Context, rx Rx, arn string, key []byte) ([]byte, error)

	// Unwrap decrypts what Wrap returned, even if the key is not enabled.
	Unwrap(ctx context.Context, rx Rx, arn string, wrapped []byte) ([]byte, error)
}

// KeyWrapper returns that of the module that holds KMS keys.
func (rx Rx) KeyWrapper() (KeyWrapper, error) {
	for i := range rx.c.modules {
		if w := rx.c.modules[i].KeyWrapper; w != nil {
			return w, nil
		}
	}
	return nil, errors.New("the store was opened without its KMS module")
}
