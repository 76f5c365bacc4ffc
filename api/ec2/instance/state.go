package instance

import (
	"context"
	"slices"

	"eucad/api/diskkey"
	"eucad/api/ec2/action"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

var stateActions = action.Table[*Server]{
	"RebootInstances":    action.Write((*Server).rebootInstances),
	"StartInstances":     action.Write((*Server).startInstances),
	"StopInstances":      action.Write((*Server).stopInstances),
	"TerminateInstances": action.Write((*Server).terminateInstances),
}

// changeStates changes each of the named instances: all or none. change works
// on the row and may write others; it returns whether the row is different.
func changeStates(ctx context.Context, tx store.Tx, ids []string,
	change func(i *cloud.Instance) (bool, error)) ([]wire.InstanceStateChange, error) {
	list, err := named(ctx, tx, ids)
	if err != nil {
		return nil, err
	}
	return changeEach(ctx, tx, list, change)
}

// named returns the instances that a request names to change their states.
func named(ctx context.Context, tx store.Tx, ids []string) ([]cloud.Instance, error) {
	if len(ids) == 0 {
		return nil, cloud.Faultf("InvalidParameterCombination", "No instances specified")
	}
	if len(ids) > maxLaunch {
		return nil, cloud.Faultf("InvalidParameterValue",
			"One request can specify at most %d instances; you specified %d.", maxLaunch, len(ids))
	}
	if err := action.CheckIDs("i", ids...); err != nil {
		return nil, err
	}
	return action.List(ctx, tx, ec2.Instances, ids...)
}

func changeEach(ctx context.Context, tx store.Tx, list []cloud.Instance,
	change func(i *cloud.Instance) (bool, error)) ([]wire.InstanceStateChange, error) {
	out := make([]wire.InstanceStateChange, 0, len(list))
	for n := range list {
		i := &list[n]
		was := i.State
		changed, err := change(i)
		if err != nil {
			return nil, err
		}
		if changed {
			if err := ec2.Instances.Put(ctx, tx, *i); err != nil {
				return nil, err
			}
		}
		out = append(out, stateChange(i.ID, was, i.State))
	}
	return out, nil
}

// terminateInstances ends instances whatever their state. It is idempotent. One
// that is protected saves those that are named with it in its zone, not others
// (API reference: "TerminateInstances").
func (s *Server) terminateInstances(
	ctx context.Context, tx store.Tx, in *wire.TerminateInstancesInput,
) (*wire.TerminateInstancesOutput, error) {
	list, err := named(ctx, tx, in.InstanceIds)
	if err != nil {
		return nil, err
	}
	var fault error
	saved := map[string]bool{} // zones
	for _, i := range list {
		if !i.TerminationProtected || i.Ending() {
			continue
		}
		if saved[i.Zone] = true; fault == nil {
			fault = cloud.Faultf(
				"OperationNotPermitted",
				"The instance '%s' may not be terminated. Modify its 'disableApiTermination' instance attribute and try again.",
				i.ID,
			)
		}
	}
	out, err := changeEach(ctx, tx, list, func(i *cloud.Instance) (bool, error) {
		if saved[i.Zone] {
			return false, nil
		}
		if query.Val(in.Force) || query.Val(in.SkipOsShutdown) {
			return false, ec2.EndInstanceNow(ctx, tx, i, new(cloud.UserInitiated))
		}
		return false, ec2.EndInstance(ctx, tx, i, new(cloud.UserInitiated))
	})
	if err == nil && fault != nil {
		err = action.Partial(fault)
	}
	return &wire.TerminateInstancesOutput{TerminatingInstances: out}, err
}

// stopInstances stops instances; their disks stay.
func (s *Server) stopInstances(
	ctx context.Context, tx store.Tx, in *wire.StopInstancesInput,
) (*wire.StopInstancesOutput, error) {
	cut := query.Val(in.Force) || query.Val(in.SkipOsShutdown)
	if query.Val(in.Hibernate) && cut {
		return nil, cloud.Faultf("InvalidParameterCombination", "Hibernate cannot be combined with Force or SkipOsShutdown.")
	}
	out, err := changeStates(ctx, tx, in.InstanceIds, func(i *cloud.Instance) (bool, error) {
		if i.StopProtected && (i.State == cloud.Running || i.State == cloud.Pending && i.Boot > 1) {
			return false, cloud.Faultf("OperationNotPermitted",
				"The instance '%s' may not be stopped. Modify its 'disableApiStop' instance attribute and try again.", i.ID)
		}
		if err := checkSpotStop(ctx, tx, i); err != nil {
			return false, err
		}
		if query.Val(in.Hibernate) {
			return false, hibernate(ctx, tx, i)
		}
		if !cloud.HotUnplugs(ctx) {
			return false, stopForStack(ctx, tx, i)
		}
		return false, ec2.StopInstance(ctx, tx, i, cut, new(cloud.UserInitiated))
	})
	return &wire.StopInstancesOutput{StoppingInstances: out}, err
}

// stopForStack stops an instance that a rollback may have to start again.
func stopForStack(ctx context.Context, tx store.Tx, i *cloud.Instance) error {
	if i.IsSpot() || slices.ContainsFunc(i.Volumes, func(m cloud.Mapping) bool { return m.Virtual != "" }) {
		return cloud.Faultf("UnsupportedOperation", "A stop would lose the Spot capacity or instance store of '%s'.", i.ID)
	}
	return ec2.StopInstance(ctx, tx, i, false, new(cloud.StoppedByStack))
}

// startInstances starts stopped instances: on the node that has their disks
// or, when these are on the network, where there is room.
func (s *Server) startInstances(
	ctx context.Context, tx store.Tx, in *wire.StartInstancesInput,
) (*wire.StartInstancesOutput, error) {
	out, err := changeStates(ctx, tx, in.InstanceIds, func(i *cloud.Instance) (bool, error) {
		switch {
		case i.State == cloud.Running || i.State == cloud.Pending || i.Imaging != "":
			return false, nil
		case i.State != cloud.Stopped:
			return false, cloud.Faultf("IncorrectInstanceState",
				"The instance '%s' is not in a state from which it can be started: %s.", i.ID, i.State)
		}
		if i.IsSpot() {
			return true, s.startSpotForOwner(ctx, tx, i)
		}
		err := s.start(ctx, tx, i, "", nil)
		s.DB.NoteRefusal(ctx, i.Type, i.Zone, err)
		return true, err
	})
	return &wire.StartInstancesOutput{StartingInstances: out}, err
}

// start moves a stopped instance to pending: capacity and public address are
// found again. why is empty when its owner asks, and price is nil unless it is a Spot instance.
func (s *Server) start(ctx context.Context, tx store.Tx, i *cloud.Instance, why string, price *cloud.Decision) error {
	if err := tx.CheckAccountActive(ctx, i.AccountID); err != nil {
		return err
	}
	if err := s.allowStart(ctx, tx, i); err != nil {
		return err
	}
	if err := diskkey.AllowStart(ctx, tx.Rx, s.Keys, i.ID); err != nil {
		return err
	}
	choice, err := ec2.PlaceAgain(ctx, tx, i, s.policy())
	if err != nil {
		return err
	}
	if _, err := ec2.Admit(ctx, tx, s.policy(), &choice); err != nil {
		return err
	}
	choice.Price = price
	enis, err := ec2.InterfacesOfInstance(ctx, tx.Rx, i.ID)
	if err != nil {
		return err
	}
	for n := range enis {
		if err := ec2.GivePublic(ctx, tx, &enis[n], s.Cfg.PublicRange); err != nil {
			return err
		}
	}
	return ec2.StartAgain(ctx, tx, i, choice, why)
}

// rebootInstances has the nodes shut guests down and start them again; the instances
// stay running. A terminated one is ignored (EC2 docs: "RebootInstances"), so that
// a race with the end of one fails no others.
func (s *Server) rebootInstances(
	ctx context.Context, tx store.Tx, in *wire.RebootInstancesInput,
) (*wire.RebootInstancesOutput, error) {
	_, err := changeStates(ctx, tx, in.InstanceIds, func(i *cloud.Instance) (bool, error) {
		switch i.State {
		case cloud.Running:
			i.Boot++
			return true, nil
		case cloud.Pending, cloud.ShuttingDown, cloud.Terminated: // it boots already, or never again
			return false, nil
		}
		if i.Imaging != "" { // shown as running, and being rebooted already
			return false, nil
		}
		return false, cloud.Faultf("IncorrectState", "Instance with id %s is %s and cannot be rebooted.", i.ID, i.State)
	})
	return nil, err
}

// stateChange returns a line of the answers of start, stop and terminate.
func stateChange(id string, was, is cloud.InstanceState) wire.InstanceStateChange {
	return wire.InstanceStateChange{InstanceId: &id, PreviousState: wireState(was), CurrentState: wireState(is)}
}
