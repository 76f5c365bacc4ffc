package ec2

import (
	"context"
	"time"

	"eucad/store"
	"eucad/store/cloud"
)

// LiftLock ends, for the operator, what keeps a resource of an account from being deleted: a snapshot's lock in any
// mode, or a retention rule's hold on an entry of the Recycle Bin. The safety net takes such an entry over.
func LiftLock(ctx context.Context, tx store.Tx, account, id string) error {
	e, err := FindBinEntry(ctx, tx.Rx, id)
	if err != nil {
		return err
	}
	if e != nil && e.AccountID == account && !e.Recycled.InSafetyNet() {
		e.Recycled.RuleUntil = time.Time{}
		return e.put(ctx, tx, &e.Recycled, false)
	}
	s, _, err := Snapshots.Find(ctx, tx, id)
	if err != nil {
		return err
	}
	if s.AccountID != account || s.Lock == nil {
		return cloud.Faultf("IncorrectState", "The account %s has no lock on %s.", account, cloud.Clip(id))
	}
	s.Lock = nil
	return Snapshots.Put(ctx, tx, s)
}
