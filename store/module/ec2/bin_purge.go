package ec2

import (
	"context"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/deletion"
	"eucad/store/module/outbox"
	"eucad/store/module/rbin"
)

// BinEntriesDue returns the IDs for which ExpireBinEntry has something to do.
func BinEntriesDue(ctx context.Context, rx store.Rx) (ids []string, err error) {
	gate, err := deletion.Load(ctx, rx)
	if err != nil {
		return nil, err
	}
	condition, args := "bin_due <= ?", []any{rx.Now().UnixMilli()}
	if !gate.SetBack.IsZero() { // entries that a fast clock has stamped are due before their dates
		condition = "(bin_due <= ? OR body ->> '$.Recycled.Entered' > ?)"
		args = append(args, rx.Now().Format(time.RFC3339))
	}
	all, err := binEntries(ctx, rx, BinKinds, condition, args...)
	for _, e := range all {
		if due, err := e.isDue(ctx, rx); err != nil {
			return nil, err
		} else if due {
			ids = append(ids, e.ID)
		}
	}
	return ids, err
}

func (e *BinEntry) isDue(ctx context.Context, rx store.Rx) (bool, error) {
	if e.Purged() || e.Recycled.Unconfirmed && e.Recycled.InSafetyNet() {
		return false, nil
	}
	at, held, err := e.deadline(ctx, rx, e.Recycled.Due())
	return err == nil && !held && !at.After(rx.Now()), err
}

// ExpireBinEntry purges an entry whose time is up. If only its rule's period has ended, the safety net takes it over.
func ExpireBinEntry(ctx context.Context, tx store.Tx, id string) error {
	e, err := FindBinEntry(ctx, tx.Rx, id)
	if e == nil {
		return err
	}
	if due, err := e.isDue(ctx, tx.Rx); !due {
		return err
	}
	e.Recycled.RuleUntil = time.Time{}
	purge, err := e.isDue(ctx, tx.Rx)
	if err != nil {
		return err
	}
	return e.put(ctx, tx, &e.Recycled, purge)
}

// Evictable reports whether the entry may be purged early for lack of space.
func (e *BinEntry) Evictable() bool {
	return e.Recycled.InSafetyNet() && !e.Recycled.Unconfirmed && !e.Purged()
}

// EvictBinEntry purges an entry if it is still Evictable, and records the cause for the operator.
func EvictBinEntry(ctx context.Context, tx store.Tx, id, cause string) (evicted bool, err error) {
	e, err := FindBinEntry(ctx, tx.Rx, id)
	if e == nil || !e.Evictable() {
		return false, err
	}
	if err := e.purgeEarly(ctx, tx, "low-space"); err != nil {
		return false, err
	}
	return true, rbin.UpdateSafetyNet(ctx, tx, func(n *rbin.SafetyNet) {
		n.Evictions = rbin.Evictions{Count: n.Evictions.Count + 1, Last: tx.Now(), Cause: cause}
	})
}

// PurgeBinEntry purges an entry of the safety net for the operator.
func PurgeBinEntry(ctx context.Context, tx store.Tx, id string) error {
	switch e, err := FindBinEntry(ctx, tx.Rx, id); {
	case err != nil:
		return err
	case e == nil:
		return cloud.Faultf("InvalidParameterValue", "%s is not in the Recycle Bin.", cloud.Clip(id))
	case !e.Recycled.InSafetyNet():
		return cloud.Faultf("OperationNotPermitted", "A retention rule of the account %s keeps %s until at least %s. To "+
			"override it, run: eucad account lift-locks %[1]s %[2]s",
			e.AccountID, id, e.Recycled.RuleUntil.Format(time.RFC3339))
	case e.Purged():
		return nil
	default:
		return e.purgeEarly(ctx, tx, "operator")
	}
}

// purgeEarly also sends the owner an event. AWS has none for this, because it never purges early.
func (e *BinEntry) purgeEarly(ctx context.Context, tx store.Tx, cause string) error {
	if err := e.put(ctx, tx, &e.Recycled, true); err != nil {
		return err
	}
	return outbox.Emit(ctx, tx, outbox.Event{Account: e.AccountID, Source: outbox.BinSource,
		DetailType: "Recycle Bin Resource Purged", Resources: []string{resourceARN(region, e.AccountID, e.ID)},
		Detail: detail{"resource-id": e.ID, "cause": cause}})
}
