package kms

import (
	"context"

	"eucad/store"
)

// Aliases return, because secrets and queues name their keys by them. They grant nothing while the keys are disabled.
var revival = store.RevivalPolicy{Rules: []store.RevivalRule{store.ReviveIf(keys, reviveKey), store.Revive(aliases)}}

func reviveKey(k *Key) bool {
	_ = k.CancelDeletion() // it fails only if none is pending
	if k.State == Enabled && !k.Managed() {
		k.State = Disabled
	}
	return true
}

// CheckExists returns nil if a key exists. Otherwise the error is ErrDeleted, or says that the key is lost.
func CheckExists(ctx context.Context, rx store.Rx, id string) error {
	if _, ok, err := keys.Find(ctx, rx, id); ok || err != nil {
		return err
	}
	return whyAbsent(ctx, rx, id)
}
