package ec2

import (
	"context"

	"eucad/store"
	"eucad/store/cloud"
)

// RecoverInstance lets an instance fail over from its unreachable node, even if its automatic recovery is disabled.
func RecoverInstance(ctx context.Context, tx store.Tx, i cloud.Instance) error {
	volumes, err := VolumesOfInstance(ctx, tx.Rx, i.ID)
	switch {
	case err != nil:
		return err
	case i.State != cloud.Running || !i.Impaired:
		return cloud.Faultf("IncorrectInstanceState", "The instance '%s' is not failing its system status check.", i.ID)
	case !cloud.OnNetwork(volumes):
		return cloud.Faultf("UnsupportedOperation", "The instance '%s' cannot leave its host, which holds its disks.", i.ID)
	}
	i.RecoverFrom = i.StatusSince
	return Instances.Put(ctx, tx, i)
}
