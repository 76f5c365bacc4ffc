package kms

import (
	"context"
	"time"

	"eucad/store"
)

// KeysRev returns a number that changes whenever a key does.
func KeysRev(db *store.DB) uint64 { return db.RevOf(keys.Kind) }

// NewestMaterial returns when each key, by ID, was created or last rotated.
func NewestMaterial(ctx context.Context, rx store.Rx) (map[string]time.Time, error) {
	all, err := keys.All(ctx, rx)
	newest := make(map[string]time.Time, len(all))
	for _, k := range all {
		if n := len(k.Materials); n > 0 {
			newest[k.ID] = k.Materials[n-1].Created
		}
	}
	return newest, err
}
