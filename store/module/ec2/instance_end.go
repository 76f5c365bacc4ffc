package ec2

import (
	"context"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/deletion"
)

// EndInstance has i shut down and terminate, whatever its state, and stores
// that. A running guest is asked to shut down first. One that is ending already
// goes on as it is, with the reason it has.
func EndInstance(ctx context.Context, tx store.Tx, i *cloud.Instance, why *cloud.StateReason) error {
	graceful := i.State == cloud.Running || i.State == cloud.Stopping && !i.Cut
	return endInstance(ctx, tx, i, graceful, why)
}

// EndInstanceNow is EndInstance without the guest's shutdown. It also ends the
// wait of an earlier EndInstance.
func EndInstanceNow(ctx context.Context, tx store.Tx, i *cloud.Instance, why *cloud.StateReason) error {
	if i.Graceful {
		i.Graceful = false
		return Instances.Put(ctx, tx, *i)
	}
	return endInstance(ctx, tx, i, false, why)
}

func endInstance(ctx context.Context, tx store.Tx, i *cloud.Instance, graceful bool, why *cloud.StateReason) error {
	if i.Ending() {
		return nil
	}
	if err := deletion.CheckInstance(ctx, tx.Rx, i); err != nil {
		return err
	}
	if err := i.Move(cloud.ShuttingDown, tx.Now()); err != nil {
		return err
	}
	i.Reason, i.Graceful, i.EndedByClient = why, graceful, byClient(ctx)
	return Instances.Put(ctx, tx, *i)
}

// StopInstance has i shut down, or with cut be cut off, and stores that. One that
// is stopped, or stopping as hard already, stays as it is. It is a Fault when i
// ends, or has not run yet.
func StopInstance(ctx context.Context, tx store.Tx, i *cloud.Instance, cut bool, why *cloud.StateReason) error {
	if i.Restarts() && i.State != cloud.Running { // whoever asks now wants it to stay so
		i.Relocation = nil
		if err := Release(ctx, tx, i); err != nil {
			return err
		}
		if err := Instances.Put(ctx, tx, *i); err != nil {
			return err
		}
	}
	switch {
	case i.State == cloud.Stopped, i.State == cloud.Stopping && (i.Cut || !cut):
		return nil
	case i.CheckStop() != nil:
		return i.CheckStop()
	case i.State == cloud.Stopping: // a second, harder push
		i.Cut = true
		return Instances.Put(ctx, tx, *i)
	case i.Ending():
		return cloud.Faultf("IncorrectInstanceState",
			"This instance '%s' is not in a state from which it can be stopped: %s.", i.ID, i.State)
	case i.State == cloud.Pending && i.Boot == 1:
		return cloud.Faultf("IncorrectInstanceState",
			"Instance '%s' cannot be stopped as it has never reached the 'running' state.", i.ID)
	}
	if i.Resuming() {
		if err := DiscardMemory(ctx, tx, i, ""); err != nil {
			return err
		}
	}
	i.Cut, i.Reason = cut, why
	if err := i.Move(cloud.Stopping, tx.Now()); err != nil {
		return err
	}
	return Instances.Put(ctx, tx, *i)
}

// KeepVolume says whether the n-th volume of i is to outlive it. The caller stores i.
func KeepVolume(ctx context.Context, tx store.Tx, i *cloud.Instance, n int, keep bool) error {
	i.Volumes[n].DeleteOnTermination = !keep // for the node, which is told of mappings
	v, ok, err := Volumes.Find(ctx, tx, i.Volumes[n].VolumeID)
	if err != nil || !ok || !v.TurnTo(i.ID) || v.DeleteOnTermination == !keep && !v.Unconfirmed {
		return err
	}
	v.DeleteOnTermination, v.Unconfirmed = !keep, false
	return Volumes.Put(ctx, tx, v)
}

// Release gives back what i no longer has in its state: a stopped one the
// public addresses that it got by itself, a terminated one all that it held.
// The caller stores i.
func Release(ctx context.Context, tx store.Tx, i *cloud.Instance) error {
	if i.State != cloud.Stopped && i.State != cloud.Terminated {
		return nil
	}
	enis, err := InterfacesOfInstance(ctx, tx.Rx, i.ID)
	if err != nil {
		return err
	}
	for _, n := range enis {
		mayReturn := i.Reason != nil && *i.Reason == cloud.StoppedByStack
		if i.State == cloud.Stopped && (i.Imaging != "" || i.Restarts() || mayReturn) { // it goes on soon
			break
		}
		if err := giveBackPublic(ctx, tx, n.ID); err != nil {
			return err
		}
		if i.State != cloud.Terminated {
			continue
		}
		if err := releaseInterface(ctx, tx, n); err != nil {
			return err
		}
	}
	if i.State != cloud.Terminated {
		return SettleVolumes(ctx, tx, i, nil)
	}
	vols, err := VolumesOfInstance(ctx, tx.Rx, i.ID)
	if err != nil {
		return err
	}
	for _, v := range vols {
		if err := releaseVolume(ctx, tx, v, i.EndedByClient); err != nil {
			return err
		}
	}
	i.Interfaces, i.Volumes, i.UserData, i.SealedData = nil, nil, nil, nil
	return deleteTPM(ctx, tx, i)
}

// releaseInterface takes n from its instance, and deletes it unless it is to
// stay. Elastic IPs are their owner's, and stay at an interface that stays.
func releaseInterface(ctx context.Context, tx store.Tx, n cloud.Interface) error {
	as, err := AddressesOfInterface(ctx, tx.Rx, n.ID)
	if err != nil {
		return err
	}
	for _, a := range as {
		a.InstanceID = ""
		if n.DeleteOnTermination {
			a.Disassociate()
		}
		if err := Addresses.Put(ctx, tx, a); err != nil {
			return err
		}
	}
	if n.DeleteOnTermination {
		return Interfaces.Delete(ctx, tx, n)
	}
	n.InstanceID, n.AttachmentID = "", ""
	return Interfaces.Put(ctx, tx, n)
}

// releaseVolume takes v from its instance, and deletes it unless it is to stay:
// then nobody holds it, and it can be attached anew. Of one that several instances
// have, the last of them decides.
func releaseVolume(ctx context.Context, tx store.Tx, v cloud.Volume, client bool) error {
	ends := v.DeleteOnTermination && !v.Unconfirmed && v.Attachment != cloud.Detaching && len(v.Others) == 0
	if ends && v.Pool != cloud.PoolNetwork { // its node has deleted it
		return Volumes.Delete(ctx, tx, v)
	}
	instance := v.InstanceID
	v.Free()
	if ends {
		return endVolume(ctx, tx, v, instance, client)
	}
	return Volumes.Put(ctx, tx, v)
}

// SuspensionReason is that of instances that the operator stopped with their account. Their groups start them again.
var SuspensionReason = cloud.StateReason{Code: "Server.ScheduledStop",
	Message: "Server.ScheduledStop: Stopped because its account is suspended"}
