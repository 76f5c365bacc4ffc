package ec2

import (
	"context"
	"fmt"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
)

// NewInstanceID returns the ID for a new instance. Those of a scratch store are consecutive, so that a replay is
// repeatable although policies see them. Like real IDs they ascend, and they sort after those of a backup.
func NewInstanceID(tx store.Tx) string {
	if _, ok := tx.Scratch(); !ok {
		return cloud.NewID("i")
	}
	s := stateOf(tx)
	s.scratchIDs++
	return fmt.Sprintf("i-f%016x", s.scratchIDs)
}

// DeleteSpotPrices deletes the price history of a type that a replay no longer offers.
func DeleteSpotPrices(ctx context.Context, tx store.Tx, instanceType string) error {
	return tx.Exec(ctx, `DELETE FROM spot_price WHERE type = ?`, instanceType)
}

// copyFleet is ReadFleet for a scratch store, whose reads use the writer's connection and so can use its cache. A
// replay runs a pass after most VMs, and decoding every node each time would cost far more than the VMs do.
func copyFleet(ctx context.Context, tx store.Tx) (place.Fleet, error) {
	cached, err := Fleet(ctx, tx)
	f := slices.Clone(cached)
	for n := range f {
		f[n].Turn = 0
	}
	return f, err
}
