package storage

import (
	"context"
	"time"

	"eucad/store"
	"eucad/store/block"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// isRefused compares a row with an older listing, so a lease that the cloud has just given does not count.
func isRefused(v *cloud.Volume, held block.Info) bool {
	return v.Holder != "" && !v.MultiAttach && v.Attachment != cloud.Detaching && held.Epoch > v.Epoch
}

// noteRefusals brings Volume.Refused up to date. Only records from a restore can be behind a server's leases.
func (k *Keeper) noteRefusals(ctx context.Context, ids []string, held map[string]block.Info) error {
	for _, id := range ids {
		err := k.db.Write(ctx, func(tx store.Tx) error {
			v, ok, err := ec2.Volumes.Find(ctx, tx, id)
			if !ok {
				return err
			}
			i, _, err := ec2.Instances.Find(ctx, tx, v.InstanceID)
			refused := isRefused(&v, held[id]) && i.Next() == "" // a migrating guest passes its lease on first
			if err != nil || refused != v.Refused.IsZero() {
				return err
			}
			if v.Refused = (time.Time{}); refused {
				v.Refused, v.LastEpoch = tx.Now(), max(v.LastEpoch, held[id].Epoch) // its next start gets a later lease
			}
			return ec2.Volumes.Put(ctx, tx, v)
		})
		if err != nil {
			return err
		}
	}
	return nil
}
