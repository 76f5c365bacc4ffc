package instance

import (
	"context"
	"slices"

	"eucad/api/ec2/action"
	"eucad/api/ec2/address"
	"eucad/api/ec2/group"
	"eucad/api/ec2/image"
	"eucad/api/ec2/volume"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// An attributeChange changes the row of an instance, and others with it.
type attributeChange func(context.Context, store.Tx, *cloud.Instance) error

// attributeChanges returns what a request asks to change.
func (s *Server) attributeChanges(in *wire.ModifyInstanceAttributeInput) []attributeChange {
	var out []attributeChange
	add := func(asked bool, c attributeChange) {
		if asked {
			out = append(out, c)
		}
	}
	truth := func(v *wire.AttributeBooleanValue, to func(*cloud.Instance) *bool) {
		add(v != nil && v.Value != nil, func(_ context.Context, _ store.Tx, i *cloud.Instance) error {
			*to(i) = *v.Value
			return nil
		})
	}
	truth(in.DisableApiTermination, func(i *cloud.Instance) *bool { return &i.TerminationProtected })
	truth(in.DisableApiStop, func(i *cloud.Instance) *bool { return &i.StopProtected })
	add(in.EbsOptimized != nil && in.EbsOptimized.Value != nil,
		stopped("ebsOptimized", func(_ context.Context, _ store.Tx, i *cloud.Instance) error {
			i.EbsOptimized = *in.EbsOptimized.Value
			return nil
		}))
	add(in.EnaSupport != nil && in.EnaSupport.Value != nil,
		stopped("enaSupport", func(_ context.Context, _ store.Tx, i *cloud.Instance) error {
			i.EnaSupport = *in.EnaSupport.Value
			return nil
		}))
	add(in.InstanceInitiatedShutdownBehavior != nil, func(_ context.Context, _ store.Tx, i *cloud.Instance) error {
		v := query.Val(in.InstanceInitiatedShutdownBehavior.Value)
		if v != "stop" && v != "terminate" {
			return action.Invalid("instanceInitiatedShutdownBehavior", v, "It must be stop or terminate.")
		}
		if i.ShutdownTerminates = v == "terminate"; i.ShutdownTerminates {
			return nil
		}
		return i.CheckStop()
	})
	add(in.InstanceType != nil, stopped("instanceType", s.changeType(in)))
	add(in.Kernel != nil, stopped("kernel", func(ctx context.Context, tx store.Tx, i *cloud.Instance) (err error) {
		i.KernelID = query.Val(in.Kernel.Value)
		i.KernelHash, err = image.BootHash(ctx, tx, "kernel", i.KernelID)
		return err
	}))
	add(in.Ramdisk != nil, stopped("ramdisk", func(ctx context.Context, tx store.Tx, i *cloud.Instance) (err error) {
		i.RamdiskID = query.Val(in.Ramdisk.Value)
		i.RamdiskHash, err = image.BootHash(ctx, tx, "ramdisk", i.RamdiskID)
		return err
	}))
	add(in.UserData != nil, stopped("userData", func(_ context.Context, _ store.Tx, i *cloud.Instance) error {
		if len(in.UserData.Value) > action.MaxUserData {
			return cloud.Faultf("InvalidParameterValue", "User data is limited to %d bytes; the request has %d.",
				action.MaxUserData, len(in.UserData.Value))
		}
		i.UserData = append([]byte{}, in.UserData.Value...) // also none is to replace what there is
		return nil
	}))
	add(len(in.BlockDeviceMappings) > 0, changeMappings(in.BlockDeviceMappings))
	add(in.SourceDestCheck != nil &&
		in.SourceDestCheck.Value != nil, changeInterface(func(_ context.Context, _ store.Tx, n *cloud.Interface) error {
		n.NoSourceDestCheck = !*in.SourceDestCheck.Value
		return nil
	}))
	add(len(in.Groups) > 0, changeInterface(func(ctx context.Context, tx store.Tx, n *cloud.Interface) (err error) {
		n.Groups, err = group.Resolve(ctx, tx, n.VpcID, in.Groups, nil)
		return err
	}))
	add(in.SriovNetSupport != nil,
		stopped("sriovNetSupport", func(_ context.Context, _ store.Tx, i *cloud.Instance) error {
			if v := query.Val(in.SriovNetSupport.Value); v != "simple" {
				return action.Invalid("sriovNetSupport", v, "The valid value is simple.")
			}
			i.SriovNetSupport = true
			return nil
		}))
	add(in.EnclaveOptions != nil, func(context.Context, store.Tx, *cloud.Instance) error {
		if query.Val(in.EnclaveOptions.Enabled) {
			return action.Unsupported("The attribute enclaveOptions")
		}
		return nil
	})
	return out
}

// stopped makes a change that needs a stopped instance.
func stopped(what string, c attributeChange) attributeChange {
	return func(ctx context.Context, tx store.Tx, i *cloud.Instance) error {
		if state := shownState(i); state != cloud.Stopped {
			return cloud.Faultf("IncorrectInstanceState",
				"The instance '%s' must be in the 'stopped' state to change its %s; it is %s.", i.ID, what, state)
		}
		if err := checkNotHibernated(i, what); err != nil {
			return err
		}
		return c(ctx, tx, i)
	}
}

// changeType gives a stopped instance another type; whether its node has room
// shows when it starts.
func (s *Server) changeType(in *wire.ModifyInstanceAttributeInput) attributeChange {
	return func(_ context.Context, _ store.Tx, i *cloud.Instance) (err error) {
		if i.IsSpot() {
			return cloud.Faultf("UnsupportedOperation", "The instance type of the Spot Instance '%s' cannot be changed.",
				i.ID)
		}
		name := query.Val(in.InstanceType.Value)
		t, ok := s.Cfg.Types.Get(name)
		if !ok {
			// the API reference has this code
			return cloud.Faultf("InvalidInstanceAttributeValue", "Invalid value '%s' for InstanceType.", cloud.Clip(name))
		}
		if err := t.RunsOn(i.Hypervisor); err != nil {
			return err
		}
		if i.Hibernation.Configured && !t.Hibernates() {
			return checkHibernationType(t)
		}
		if !t.Runs(i.Arch) {
			return cloud.Faultf("InvalidParameterCombination", "'%s' is not a valid instance type for instance '%s' of "+
				"architecture '%s'.", name, i.ID, i.Arch)
		}
		if most := t.MaxInterfaces(); len(i.Interfaces) > most {
			return cloud.Faultf("AttachmentLimitExceeded",
				"The instance has %d network interfaces; a %s supports at most %d.", len(i.Interfaces), name, most)
		}
		if limit := t.MaxVolumes(); len(i.Volumes) > limit {
			return cloud.Faultf("AttachmentLimitExceeded",
				"The instance has %d volumes; a %s supports at most %d.", len(i.Volumes), name, limit)
		}
		was, _ := s.Cfg.Types.Get(i.Type)
		if was.AutoDisks != t.AutoDisks || t.AutoDisks && !slices.Equal(was.DisksGiB, t.DisksGiB) {
			return action.Unsupported("Changing to an instance type with a different instance store")
		}
		if !was.Burstable || !t.Burstable {
			if i.CreditSpec, err = creditSpec(nil, t); err != nil {
				return err
			}
		}
		i.Type, i.CPUs, i.MemoryMiB, i.Devices = t.Name, t.CPUs, t.MemoryMiB, t.Devices
		if !t.Fits(i.CPUOptions) { // EC2 keeps them if it can
			i.CPUOptions = cloud.CPUOptions{}
		}
		return nil
	}
}

// changeInterface makes a change of the only interface. Which of several is
// meant EC2 does not guess: they are changed by ModifyNetworkInterfaceAttribute.
func changeInterface(change func(context.Context, store.Tx, *cloud.Interface) error) attributeChange {
	return func(ctx context.Context, tx store.Tx, i *cloud.Instance) error {
		n, err := address.OnlyInterface(ctx, tx.Rx, i.ID)
		if err != nil {
			return err
		}
		if err := change(ctx, tx, &n); err != nil {
			return err
		}
		return ec2.Interfaces.Put(ctx, tx, n)
	}
}

// changeMappings sets which volumes go with their instance; one for which the
// request does not say does (EC2 docs: "ModifyInstanceAttribute").
func changeMappings(in []wire.InstanceBlockDeviceMappingSpecification) attributeChange {
	return func(ctx context.Context, tx store.Tx, i *cloud.Instance) error {
		for _, m := range in {
			device := query.Val(m.DeviceName)
			at := slices.IndexFunc(i.Volumes, func(v cloud.Mapping) bool {
				return v.Virtual == "" && volume.SameDevice(v.Device, device)
			})
			switch {
			case m.NoDevice != nil || query.Val(m.VirtualName) != "":
				return action.Unsupported("A change of BlockDeviceMapping other than DeleteOnTermination")
			case device == "":
				return action.Missing("BlockDeviceMapping.DeviceName")
			case m.Ebs == nil:
				return action.Missing("BlockDeviceMapping.Ebs")
			case at < 0:
				return cloud.Faultf("InvalidInstanceAttributeValue", "No device is currently mapped at %s", cloud.Clip(device))
			case query.Val(m.Ebs.VolumeId) != "" && *m.Ebs.VolumeId != i.Volumes[at].VolumeID:
				return cloud.Faultf("InvalidInstanceAttributeValue",
					"The volume '%s' is not attached at %s on instance '%s'.",
					cloud.Clip(*m.Ebs.VolumeId), cloud.Clip(device), i.ID)
			}
			keep := m.Ebs.DeleteOnTermination != nil && !*m.Ebs.DeleteOnTermination
			if err := ec2.KeepVolume(ctx, tx, i, at, keep); err != nil {
				return err
			}
		}
		return nil
	}
}

// resetInstanceAttribute has an attribute of an instance be what its image says, or what
// EC2 begins with.
func (s *Server) resetInstanceAttribute(
	ctx context.Context, tx store.Tx, in *wire.ResetInstanceAttributeInput,
) (*wire.ResetInstanceAttributeOutput, error) {
	i, err := getInstance(ctx, tx.Rx, in.InstanceId)
	if err != nil {
		return nil, err
	}
	ask := &wire.ModifyInstanceAttributeInput{InstanceId: in.InstanceId}
	switch *in.Attribute {
	case "sourceDestCheck":
		ask.SourceDestCheck = &wire.AttributeBooleanValue{Value: new(true)}
	case "kernel", "ramdisk":
		m, err := action.Get(ctx, tx, ec2.Images, i.ImageID)
		if err != nil {
			return nil, err
		}
		if *in.Attribute == "kernel" {
			ask.Kernel = &wire.AttributeValue{Value: &m.KernelID}
		} else {
			ask.Ramdisk = &wire.AttributeValue{Value: &m.RamdiskID}
		}
	default:
		return nil, action.Invalid("attribute", *in.Attribute, "It must be kernel, ramdisk or sourceDestCheck.")
	}
	_, err = s.modifyInstanceAttribute(ctx, tx, ask)
	return nil, err
}
