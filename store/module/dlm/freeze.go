package dlm

import (
	"context"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// FrozenTag is a system tag of scheduled snapshots, which users can read but not change. Its value is FreezePending,
// then "true", or "false: " and the reason.
const FrozenTag = "aws:dlm:frozen"

// FreezePending asks the storage controller to freeze the guest's file systems for a snapshot.
const FreezePending = "pending"

// RequestFreeze gives a new snapshot FreezePending.
func RequestFreeze(ctx context.Context, tx store.Tx, s cloud.Snapshot) error {
	return tx.PutTag(ctx, s.AccountID, cloud.Tag{ResourceID: s.ID, Key: FrozenTag, Value: FreezePending})
}

// AwaitsFreeze reports whether a snapshot asks for a freeze that nobody has attempted.
func AwaitsFreeze(ctx context.Context, rx store.Rx, s cloud.Snapshot) (bool, error) {
	tags, err := rx.Tags(ctx, s.AccountID, "", s.ID)
	return slices.Contains(tags, cloud.Tag{ResourceID: s.ID, Key: FrozenTag, Value: FreezePending}), err
}

// RecordFreeze sets the FrozenTag of a snapshot, unless that was deleted. whyNot is "" if the guest was frozen.
func RecordFreeze(ctx context.Context, tx store.Tx, snapshot, whyNot string) error {
	s, ok, err := ec2.Snapshots.Find(ctx, tx, snapshot)
	if !ok {
		return err
	}
	t := cloud.Tag{ResourceID: s.ID, Key: FrozenTag, Value: "true"}
	if whyNot != "" {
		t.Value = "false: " + cloud.Clip(whyNot)
	}
	return tx.PutTag(ctx, s.AccountID, t)
}
