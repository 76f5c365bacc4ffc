package ec2

import (
	"context"
	"errors"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
)

// AttachVolume gives a volume to an instance, which may have so many. A guest that runs
// has it once its node says so; see SettleVolumes. v is turned to the new attachment then.
func AttachVolume(ctx context.Context, tx store.Tx, i *cloud.Instance, v *cloud.Volume, device string, most int) error {
	have := v.Attachments()
	switch {
	case len(have) > 0 && !v.MultiAttach:
		return cloud.Faultf("VolumeInUse", "%s is already attached to an instance", v.ID)
	case slices.ContainsFunc(have, func(a cloud.VolumeAttachment) bool { return a.InstanceID == i.ID }):
		return cloud.Faultf("VolumeInUse", "%s is already attached to the instance '%s'", v.ID, i.ID)
	case len(have) >= cloud.SharersMost:
		return cloud.Faultf("AttachmentLimitExceeded", "%s is attached to %d instances, and no more can have it.", v.ID,
			len(have))
	case v.State != cloud.VolumeAvailable && v.State != cloud.VolumeInUse:
		return cloud.Faultf("IncorrectState", "The volume '%s' is %s, not available.", v.ID, v.State)
	case v.Zone != i.Zone:
		return cloud.Faultf("InvalidVolume.ZoneMismatch",
			"The volume '%s' is not in the same availability zone as instance '%s': it is in %s, and that in %s.", v.ID, i.ID,
			v.Zone, i.Zone)
	case v.Pool != cloud.PoolNetwork:
		return v.CheckOnServer()
	case v.MultiAttach && device == i.RootDevice:
		return cloud.Faultf("UnsupportedOperation",
			"The volume '%s' can be attached to several instances, and none can boot from it.", v.ID)
	case i.State != cloud.Running && i.State != cloud.Stopped:
		return cloud.Faultf("IncorrectState", "Instance '%s' is %s; it must be running or stopped.", i.ID, i.State)
	case cloud.IsCDROM(device) && i.Hypervisor == cloud.Xen:
		return cloud.Faultf("UnsupportedOperation", "The instance '%s' runs on Xen, which has no CD-ROMs.", i.ID)
	case len(i.Volumes) >= most:
		return cloud.Faultf("AttachmentLimitExceeded", "An instance has up to %d volumes.", most)
	}
	used := map[int]bool{}
	for n := range i.Volumes {
		m := &i.Volumes[n]
		if m.Device == device {
			return cloud.Faultf("InvalidParameterValue",
				"Invalid value '%s' for unixDevice. Attachment point %s is already in use", device, device)
		}
		m.Slot = m.At(n) + 1 // others may go before it
		used[m.Slot] = true
	}
	slot := 1
	for used[slot] {
		slot++
	}
	m := cloud.Mapping{Device: device, VolumeID: v.ID, Attached: tx.Now(), Slot: slot}
	m.Virtio = i.Emulated() && i.State != cloud.Stopped
	if err := i.CheckHotPlug(m); err != nil {
		return err
	}
	attach(i, v, m)
	if i.State != cloud.Stopped {
		v.Attachment = cloud.Attaching
	}
	return errors.Join(Volumes.Put(ctx, tx, *v), Instances.Put(ctx, tx, *i))
}

// attach adds a mapping to i, and turns v to its new attachment. The caller stores both.
func attach(i *cloud.Instance, v *cloud.Volume, m cloud.Mapping) {
	epoch := v.NextEpoch()
	v.State, v.Others = cloud.VolumeInUse, v.Attachments()
	v.VolumeAttachment = cloud.VolumeAttachment{InstanceID: i.ID, Device: m.Device, Attached: m.Attached,
		Holder: i.Node, Epoch: epoch}
	if m.Device == i.RootDevice { // which comes first
		i.Volumes = slices.Insert(i.Volumes, 0, m)
	} else {
		i.Volumes = append(i.Volumes, m)
	}
}

// DetachVolume takes a volume from the instance that it is turned to. A guest that runs has to let go of it, or
// with force is refused at the volume's server. See also cloud.WithoutHotUnplug.
func DetachVolume(ctx context.Context, tx store.Tx, v *cloud.Volume, force bool) error {
	i, ok, err := Instances.Find(ctx, tx, v.InstanceID)
	if err != nil {
		return err
	}
	root := ok && v.Device == i.RootDevice
	switch {
	case !ok:
		return cloud.Faultf("IncorrectState", "Volume '%s' is in the '%s' state.", v.ID, v.State)
	case root && i.State != cloud.Stopped:
		return cloud.Faultf("OperationNotPermitted", "Unable to detach root volume '%s' from instance '%s'", v.ID, i.ID)
	case v.Pool != cloud.PoolNetwork:
		return v.CheckOnServer()
	case i.State == cloud.Stopped:
		return detached(ctx, tx, &i, v)
	}
	at := slices.IndexFunc(i.Volumes, func(m cloud.Mapping) bool { return m.VolumeID == v.ID })
	switch {
	case cloud.HotUnplugs(ctx):
		if at >= 0 {
			if err := i.CheckHotPlug(i.Volumes[at]); err != nil {
				return err
			}
		}
	case i.State == cloud.Pending, i.Next() != "":
		return cloud.Faultf("IncorrectInstanceState", "The instance '%s' is starting or migrating.", i.ID)
	case i.State == cloud.Running:
		i.Boot++ // in the same plan, so its node changes the disks only once the guest is off
	}
	v.Attachment, v.Forced = cloud.Detaching, v.Forced || force
	return errors.Join(Volumes.Put(ctx, tx, *v), Instances.Put(ctx, tx, i)) // its node is told by the latter
}

// detached notes that no instance has v any more.
func detached(ctx context.Context, tx store.Tx, i *cloud.Instance, v *cloud.Volume) error {
	for n := range i.Volumes {
		i.Volumes[n].Slot = i.Volumes[n].At(n) + 1
	}
	i.Volumes = slices.DeleteFunc(i.Volumes, func(m cloud.Mapping) bool { return m.VolumeID == v.ID })
	v.Free()
	return errors.Join(Volumes.Put(ctx, tx, *v), Instances.Put(ctx, tx, *i))
}

// FencedVolume notes that the server refuses whoever has the attachment of a volume, turned to
// that, which is ended by force.
func FencedVolume(ctx context.Context, tx store.Tx, v cloud.Volume) error {
	i, ok, err := Instances.Find(ctx, tx, v.InstanceID)
	if err != nil {
		return err
	}
	if !ok {
		v.Free()
		return Volumes.Put(ctx, tx, v)
	}
	return detached(ctx, tx, &i, &v)
}

// SettleVolumes notes which disks the guest of i has, as its node says (nil for one that is
// over): what it was to get is attached, and what it was to lose is free. The caller stores i.
func SettleVolumes(ctx context.Context, tx store.Tx, i *cloud.Instance, disks []string) error {
	vols, err := VolumesOfInstance(ctx, tx.Rx, i.ID)
	if err != nil {
		return err
	}
	for _, v := range vols {
		has := slices.Contains(disks, v.ID)
		switch {
		case v.Attachment == cloud.Attaching && (has || disks == nil):
			v.Attachment = ""
			err = Volumes.Put(ctx, tx, v)
		case v.Attachment == cloud.Detaching && !has && !v.Forced:
			err = detached(ctx, tx, i, &v)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
