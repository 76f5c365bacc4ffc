package ec2

import (
	"context"

	"eucad/store"
	"eucad/store/cloud"
)

// markRestoredInstances sets Restored where a shutdown since the backup would end the instance or its next start.
func markRestoredInstances(ctx context.Context, tx store.Tx) error {
	all, err := Instances.Query(ctx, tx, Instances.Where(living))
	for _, i := range all {
		stoppable := i.CheckStop() == nil && (!i.IsSpot() || i.Spot.Stops)
		if stoppable && !i.Ending() && (i.ShutdownTerminates || i.State != cloud.Running) {
			i.Restored = true
			if err := Instances.Put(ctx, tx, i); err != nil {
				return err
			}
		}
	}
	return err
}
