package control

import (
	"context"
	"time"

	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// noteCheck takes the result of the guest's status check. A node without one, as after a restart, changes nothing.
func noteCheck(i *cloud.Instance, s *plan.Status, now time.Time) {
	if s != nil && s.Check != "" && s.Boot == i.Boot && i.State == cloud.Running {
		i.SetResponsive(s.Check == plan.CheckPassed, now)
	}
}

// excuseStalledDisks takes back a new failure of a guest that may only be waiting for a volume, as one does that is
// booting. Its node's routine reports repeat the failure if it outlasts the stall.
func excuseStalledDisks(ctx context.Context, tx store.Tx, was, next *cloud.Instance) error {
	if next.FailedBoot == 0 || next.FailedBoot == was.FailedBoot {
		return nil
	}
	var ids []string
	for _, m := range next.Volumes {
		ids = append(ids, m.VolumeID)
	}
	impaired, err := ec2.ImpairedVolumes(ctx, tx.Rx, ids)
	if len(impaired) > 0 {
		next.FailedBoot, next.StatusSince = was.FailedBoot, was.StatusSince
	}
	return err
}
