package ec2

import (
	"context"
	"errors"

	"eucad/store"
	"eucad/store/cloud"
)

// outdateHostState gives up what hosts may have moved on from. What was left of instances on their former nodes is no
// longer removed, because the instances may be back there.
func outdateHostState(ctx context.Context, r *store.Restoration) error {
	epoch, err := r.Epoch(ctx)
	if err != nil {
		return err
	}
	return errors.Join(discardMemoryImages(ctx, r.Tx), markRestoredInstances(ctx, r.Tx), outdateLeases(ctx, r.Tx, epoch),
		r.Exec(ctx, `DELETE FROM stray`))
}

func isolateFromHosts(ctx context.Context, r *store.Restoration) error {
	hosts, err := r.Column(ctx, `SELECT id FROM node WHERE body ->> '$.Net.Addr' <> ''
		UNION SELECT body ->> 'Head' FROM cluster WHERE body ->> 'Head' <> '' ORDER BY 1`)
	if err != nil {
		return err
	}
	return r.Isolate(ctx, hosts)
}

// outdateLeases has the next lease on each volume come after an epoch. Its server may know later
// ones than a copy of the store does, and would refuse to have it attached, moved or deleted.
func outdateLeases(ctx context.Context, tx store.Tx, epoch uint64) error {
	all, err := Volumes.All(ctx, tx)
	for _, v := range all {
		if err == nil && v.Pool == cloud.PoolNetwork {
			v.LastEpoch = max(v.LastEpoch, epoch)
			err = Volumes.Put(ctx, tx, v)
		}
	}
	return err
}
