package spot

import (
	"context"
	"errors"
	"slices"

	"eucad/api/ec2/action"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

const (
	maxLaunchGroup     = 100 // requests, which one transaction launches while other writes wait
	maxLaunchGroupName = 255
)

// checkLaunchGroup returns a Fault unless count requests like r can join its launch group.
func checkLaunchGroup(ctx context.Context, rx store.Rx, r *cloud.SpotRequest, count int) error {
	switch {
	case r.LaunchGroup == "":
		return nil
	case len(r.LaunchGroup) > maxLaunchGroupName:
		return action.Invalid("launchGroup", r.LaunchGroup, "It can have at most 255 characters.")
	case r.Stops:
		return cloud.Faultf("InvalidParameterCombination", "A launch group needs the interruption behavior 'terminate'.")
	}
	group, err := ec2.LaunchGroup(ctx, rx, r)
	if err == nil && len(group)+count > maxLaunchGroup {
		return cloud.Faultf("ResourceCountExceeded", "A launch group can have at most %d Spot requests.", maxLaunchGroup)
	}
	return err
}

// launchGroup fulfils all open requests that are valid now in the launch group of r, or none.
func (p *pass) launchGroup(ctx context.Context, tx store.Tx, r cloud.SpotRequest) error {
	key := [2]string{r.AccountID, r.LaunchGroup}
	if p.triedGroups[key] {
		return nil
	}
	p.triedGroups[key] = true
	group, err := ec2.LaunchGroup(ctx, tx.Rx, &r)
	if err != nil || slices.ContainsFunc(group, func(m cloud.SpotRequest) bool { return m.GroupInterrupted }) {
		return err // persistent requests launch again together, once all their instances have ended
	}
	now := tx.Now()
	group = slices.DeleteFunc(group, func(m cloud.SpotRequest) bool {
		return m.ID != r.ID &&
			(m.State != cloud.SpotOpen || m.ValidFrom.After(now) || m.Expires() && !m.ValidUntil.After(now))
	})
	if len(group) == 1 { // HTCondor makes a group for each request
		return p.launch(ctx, tx, r)
	}
	var last string
	err = tx.Try(ctx, func() error {
		for _, m := range group {
			last = m.ID
			err := p.try(ctx, tx, &m, func(ctx context.Context) error { return p.instances.FulfilSpot(ctx, tx, m) })
			if err != nil {
				return err
			}
		}
		return nil
	})
	fault, ok := errors.AsType[*cloud.Fault](err)
	if !ok {
		return err
	}
	for _, m := range group {
		state, status := afterFailure(fault)
		if m.ID != last || state == cloud.SpotOpen {
			state, status = cloud.SpotOpen, cloud.SpotLaunchGroupWaits
		}
		if err := record(ctx, tx, m, state, status, fault); err != nil {
			return err
		}
	}
	return nil
}
