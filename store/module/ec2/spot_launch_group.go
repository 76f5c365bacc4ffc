package ec2

import (
	"context"

	"eucad/store"
	"eucad/store/cloud"
)

func launchGroupColumn(r *cloud.SpotRequest) any {
	if r.LaunchGroup == "" || r.Ended() && !r.HasInstance() {
		return nil
	}
	return r.LaunchGroup
}

var inLaunchGroup = SpotRequests.Where("account_id = ? AND launch_group = ?")

// LaunchGroup returns the requests in the launch group of r that are open or have an instance.
func LaunchGroup(ctx context.Context, rx store.Rx, r *cloud.SpotRequest) ([]cloud.SpotRequest, error) {
	if r.LaunchGroup == "" {
		return nil, nil
	}
	return SpotRequests.Query(ctx, rx, inLaunchGroup, r.AccountID, r.LaunchGroup)
}

// interruptLaunchGroup marks the requests of the instances that must end with i. The Spot loop gives those their
// notice, because the caller may hold copies of them that it is about to write.
func interruptLaunchGroup(ctx context.Context, tx store.Tx, i *cloud.Instance) error {
	r, ok, err := SpotRequests.Find(ctx, tx, i.Spot.RequestID)
	if err != nil || !ok || r.GroupInterrupted {
		return err
	}
	group, err := LaunchGroup(ctx, tx.Rx, &r)
	if err != nil {
		return err
	}
	for _, member := range group {
		if member.InstanceState != cloud.Running {
			continue
		}
		member.GroupInterrupted = true
		if err := SpotRequests.Put(ctx, tx, member); err != nil {
			return err
		}
	}
	return nil
}
