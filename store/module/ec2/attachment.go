package ec2

import (
	"context"
	"errors"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
)

// AttachInterface gives an instance, which runs or is stopped, another interface.
func AttachInterface(
	ctx context.Context, tx store.Tx, i *cloud.Instance, n *cloud.Interface, index int64, most int,
) error {
	switch {
	case n.InstanceID != "":
		return cloud.Faultf("InvalidNetworkInterface.InUse", "Interface: [%s] in use.", n.ID)
	case n.VpcID != i.VpcID || n.Zone != i.Zone:
		return cloud.Faultf("InvalidParameterCombination",
			"You may not attach a network interface to an instance if they are not in the same VPC and "+
				"availability zone: '%s' is in %s and %s, '%s' in %s and %s",
			n.ID, n.VpcID, n.Zone, i.ID, i.VpcID, i.Zone)
	case i.State != cloud.Running && i.State != cloud.Stopped:
		return cloud.Faultf("IncorrectState", "The instance '%s' is %s; it must be running or stopped.", i.ID, i.State)
	case len(i.Interfaces) >= most:
		return cloud.Faultf("AttachmentLimitExceeded", "Interface count %d exceeds the limit for %s, which is %d.",
			len(i.Interfaces)+1, i.Type, most)
	}
	have, err := InterfacesOfInstance(ctx, tx.Rx, i.ID)
	if err != nil {
		return err
	}
	for _, o := range have {
		if o.DeviceIndex == index {
			return cloud.Faultf("InvalidParameterValue",
				"Instance '%s' already has an interface attached at device index '%d'.", i.ID, index)
		}
	}
	n.InstanceID, n.DeviceIndex, n.AttachmentID = i.ID, index, cloud.NewID("eni-attach")
	n.Attached, n.DeleteOnTermination = tx.Now(), false
	i.Interfaces = append(i.Interfaces, n.ID)
	return errors.Join(MoveInterface(ctx, tx, n), Instances.Put(ctx, tx, *i))
}

// DetachInterface takes an interface, but for the first one, from its instance.
func DetachInterface(ctx context.Context, tx store.Tx, n *cloud.Interface) error {
	if n.DeviceIndex == 0 {
		return cloud.Faultf("OperationNotPermitted",
			"The network interface at device index 0 and networkCard index 0 cannot be detached.")
	}
	i, err := Instances.Get(ctx, tx, n.AccountID, n.InstanceID)
	if err != nil {
		return err
	}
	if i.State != cloud.Running && i.State != cloud.Stopped {
		return cloud.Faultf("IncorrectState", "The instance '%s' is %s; it must be running or stopped.", i.ID, i.State)
	}
	if err := giveBackPublic(ctx, tx, n.ID); err != nil {
		return err
	}
	i.Interfaces = slices.DeleteFunc(i.Interfaces, func(id string) bool { return id == n.ID })
	n.Detached = &cloud.Detachment{AttachmentID: n.AttachmentID, InstanceID: i.ID, DeviceIndex: n.DeviceIndex,
		At: tx.Now()}
	n.InstanceID, n.AttachmentID, n.DeviceIndex = "", "", 0
	return errors.Join(MoveInterface(ctx, tx, n), Instances.Put(ctx, tx, i))
}

// MoveInterface stores an interface that has another instance now, or none. Its Elastic IPs go with it.
func MoveInterface(ctx context.Context, tx store.Tx, n *cloud.Interface) error {
	as, err := AddressesOfInterface(ctx, tx.Rx, n.ID)
	if err != nil {
		return err
	}
	for _, a := range as {
		a.InstanceID = n.InstanceID
		if err := Addresses.Put(ctx, tx, a); err != nil {
			return err
		}
	}
	return Interfaces.Put(ctx, tx, *n)
}
