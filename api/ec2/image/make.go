package image

import (
	"cmp"
	"context"
	"slices"
	"time"

	"eucad/api/diskkey"
	"eucad/api/ec2/action"
	"eucad/api/ec2/volume"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

var makeActions = action.Table[*Server]{
	"CopyImage":                            action.Write((*Server).copyImage),
	"CreateImage":                          service.Then(action.Write((*Server).createImage), (*Server).awaitImage),
	"DisableImage":                         action.Write((*Server).disableImage),
	"DisableImageDeprecation":              action.Write((*Server).disableImageDeprecation),
	"DisableImageDeregistrationProtection": action.Write((*Server).disableImageDeregistrationProtection),
	"EnableImage":                          action.Write((*Server).enableImage),
	"EnableImageDeprecation":               action.Write((*Server).enableImageDeprecation),
	"EnableImageDeregistrationProtection":  action.Write((*Server).enableImageDeregistrationProtection),
}

// createImage makes an image of an instance: of snapshots of its volumes, which have one
// instant. One that runs is shut down for that, and starts again, unless NoReboot.
func (s *Server) createImage(
	ctx context.Context, tx store.Tx, in *wire.CreateImageInput,
) (*wire.CreateImageOutput, error) {
	if query.Val(in.SnapshotLocation) != "" && *in.SnapshotLocation != "regional" {
		return nil, action.Unsupported("An image whose snapshots are in a zone")
	}
	tags, err := action.ReadTagSpecifications(ctx, in.TagSpecifications, "image", "snapshot")
	if err != nil {
		return nil, err
	}
	i, err := action.Get(ctx, tx, ec2.Instances, *in.InstanceId)
	if err != nil {
		return nil, err
	}
	switch {
	case i.Imaging != "":
		return nil, cloud.Faultf("IncorrectState", "Instance '%s' is temporarily shut down for %s.", i.ID, i.Imaging)
	case i.InstanceStore:
		return nil, cloud.Faultf("InvalidParameterValue",
			"Instance does not have a volume attached at root (%s): it is instance store-backed.", i.RootDevice)
	case i.State != cloud.Running && i.State != cloud.Stopped:
		return nil, cloud.Faultf("IncorrectState", "Instance '%s' is %s; it must be running or stopped.", i.ID, i.State)
	case in.BootModeOverride != nil && (*in.BootModeOverride != "uefi" || !i.UEFI):
		return nil, action.Invalid("BootModeOverride", *in.BootModeOverride,
			"The valid value is uefi, for an instance that boots by UEFI.")
	}
	m := cloud.Image{AccountID: i.AccountID, Name: *in.Name, Description: query.Val(in.Description), Type: "machine",
		Arch: i.Arch, State: cloud.ImagePending, RootDevice: i.RootDevice, KernelID: i.KernelID, RamdiskID: i.RamdiskID,
		UEFI: i.UEFI, Paravirtual: i.Paravirtual, EnaSupport: i.EnaSupport, Instance: i.ID, SnapTags: tags["snapshot"],
		SriovNetSupport: i.SriovNetSupport, SourceImageID: i.ImageID, TPM: i.TPM, NoCloud: i.NoCloud, Hardware: i.Hardware}
	if m.Mappings, err = s.mapInstance(ctx, tx, &i, in.BlockDeviceMappings); err != nil {
		return nil, err
	}
	for _, im := range m.Mappings {
		if im.Device == m.RootDevice {
			m.SizeBytes = im.SizeGiB << 30
		}
	}
	if err := ec2.AddImage(ctx, tx, &m); err != nil {
		return nil, err
	}
	if i.State == cloud.Running && !query.Val(in.NoReboot) {
		i.Imaging, m.Restart = m.ID, true
		err = ec2.StopInstance(ctx, tx, &i, false, nil)
	} else {
		err = ec2.SnapImage(ctx, tx, &m)
	}
	if err == nil {
		err = ec2.Images.Put(ctx, tx, m)
	}
	if err == nil {
		err = tags.Put(ctx, tx, "image", m.ID)
	}
	return &wire.CreateImageOutput{ImageId: &m.ID}, err
}

// mapInstance returns what an image of an instance maps: its volumes except CDs, and what the request
// changes of that.
func (s *Server) mapInstance(
	ctx context.Context, tx store.Tx, i *cloud.Instance, changes []wire.BlockDeviceMapping,
) (out []cloud.ImageMapping, err error) {
	volumes, err := ec2.VolumesOfInstance(ctx, tx.Rx, i.ID)
	if err != nil {
		return nil, err
	}
	for _, m := range i.Volumes {
		if m.Virtual != "" {
			out = append(out, cloud.ImageMapping{Device: m.Device, Virtual: m.Virtual})
			continue
		}
		at := slices.IndexFunc(volumes, func(v cloud.Volume) bool { return v.ID == m.VolumeID })
		if at < 0 || volumes[at].Attachment == cloud.Detaching || cloud.IsCDROM(m.Device) {
			continue
		}
		v := volumes[at]
		if err := v.CheckOnServer(); err != nil {
			return nil, err
		}
		if v.Type == "gp2" {
			v.IOPS = 0 // they follow from the size
		}
		out = append(out, cloud.ImageMapping{Device: v.Device, VolumeID: v.ID, SizeGiB: v.SizeGiB, VolumeType: v.Type,
			IOPS: v.IOPS, Throughput: v.Throughput, DeleteOnTermination: v.Device == i.RootDevice || v.DeleteOnTermination,
			Encrypted: v.Encrypted})
	}
	for n := range changes {
		change := &changes[n]
		device := query.Val(change.DeviceName)
		at := slices.IndexFunc(out, func(im cloud.ImageMapping) bool { return volume.SameDevice(im.Device, device) })
		switch {
		case change.NoDevice != nil && at >= 0 && out[at].Device == i.RootDevice:
			return nil, volume.BadMapping("%s: the root device cannot be excluded", device)
		case change.NoDevice != nil && at >= 0:
			out = slices.Delete(out, at, at+1)
			continue
		case at >= 0 && out[at].VolumeID == "": // only a mapping, which the request replaces
			out = slices.Delete(out, at, at+1)
			fallthrough
		case at < 0:
			im, _, err := s.imageMapping(ctx, tx, i.RootDevice, change)
			if err != nil {
				return nil, err
			}
			out = append(out, im)
			continue
		}
		ebs, err := volume.EBS(change)
		if err != nil {
			return nil, err
		}
		if ebs == nil {
			return nil, volume.BadMapping("%s has a volume, so it cannot be instance store", device)
		}
		im := &out[at]
		if err := s.checkSameKey(ctx, tx.Rx, im, query.Val(ebs.KmsKeyId)); err != nil {
			return nil, err
		}
		v := cloud.Volume{SizeGiB: im.SizeGiB, Type: im.VolumeType, IOPS: im.IOPS, Throughput: im.Throughput,
			VolumeAttachment: cloud.VolumeAttachment{DeleteOnTermination: im.DeleteOnTermination}}
		volume.Overlay(&v, ebs)
		switch {
		case query.Val(ebs.SnapshotId) != "":
			return nil, volume.BadMapping("%s: a snapshot cannot be specified for a device that has an attached volume",
				device)
		case v.Encrypted && !im.Encrypted:
			return nil, volume.BadMapping("%s: the volume is not encrypted; use CopyImage to encrypt the image", device)
		case v.SizeGiB < im.SizeGiB:
			return nil, volume.BadMapping("%s: a volume of %d GiB is smaller than the instance's, which has %d", device,
				v.SizeGiB, im.SizeGiB)
		}
		if err := volume.Check(device, i.RootDevice, &v); err != nil {
			return nil, err
		}
		im.SizeGiB, im.VolumeType, im.IOPS, im.Throughput = v.SizeGiB, v.Type, v.IOPS, v.Throughput
		im.DeleteOnTermination = v.DeleteOnTermination
	}
	return out, nil
}

// awaitImage waits for the instant that the image has, unless its instance is shut down for it.
func (s *Server) awaitImage(ctx context.Context, out *wire.CreateImageOutput) error {
	var ids []string
	err := s.DB.Read(ctx, func(rx store.Rx) error {
		m, err := action.Get(ctx, rx, ec2.Images, *out.ImageId)
		for _, im := range m.Mappings {
			if im.SnapshotID != "" {
				ids = append(ids, im.SnapshotID)
			}
		}
		return err
	})
	if err != nil {
		return err
	}
	return volume.AwaitInstants(ctx, s.Env, ids...)
}

// copyImage makes an image of the caller's that has what another one has.
func (s *Server) copyImage(
	ctx context.Context, tx store.Tx, in *wire.CopyImageInput,
) (*wire.CopyImageOutput, error) {
	switch {
	case *in.SourceRegion != s.Cfg.Region:
		return nil, cloud.Faultf("InvalidRegion", "The SourceRegion must be %s, the only region.", s.Cfg.Region)
	case query.Val(in.DestinationOutpostArn)+query.Val(in.DestinationAvailabilityZone)+
		query.Val(in.DestinationAvailabilityZoneId) != "":
		return nil, action.Unsupported("An image in a zone or on an Outpost")
	}
	err := cmp.Or(volume.CheckKey(in.Encrypted, in.KmsKeyId),
		volume.CheckCopyDuration(in.SnapshotCopyCompletionDurationMinutes))
	if err != nil {
		return nil, err
	}
	tags, err := action.ReadTagSpecifications(ctx, in.TagSpecifications, "image", "snapshot")
	if err != nil {
		return nil, err
	}
	from, err := action.Get(ctx, tx, ec2.Images, *in.SourceImageId)
	if err != nil {
		return nil, err
	}
	if from.State != cloud.ImageAvailable || from.Type != "machine" {
		return nil, cloud.Faultf("InvalidAMIID.Unavailable", "The image ID '%s' is not an available machine image.", from.ID)
	}
	if from.InstanceStore && query.Val(in.Encrypted) {
		return nil, action.Unsupported("Encryption of an instance store-backed image")
	}
	acct := action.Account(ctx)
	if acct != from.AccountID && from.KernelID+from.RamdiskID != "" {
		return nil, action.Unsupported("Copying another account's image that has a separate kernel")
	}
	m := from
	m.AccountID, m.Name, m.Description, m.Source = acct, *in.Name, query.Val(in.Description), ""
	m.State, m.Public, m.LaunchTo, m.Instance, m.Deprecated, m.Protected = cloud.ImagePending, false, nil, "", time.Time{},
		false
	m.Cooldown, m.ProtectedUntil = false, time.Time{}
	m.Mappings, m.SourceImageID = slices.Clone(from.Mappings), from.ID
	for n := range m.Mappings {
		im := &m.Mappings[n]
		if im.SnapshotID == "" {
			if acct != from.AccountID { // the key of a blank volume is the other account's choice
				im.KMSKey = ""
			}
			continue
		}
		snap, err := volume.Of(ctx, tx, &from)(im.SnapshotID)
		if err != nil {
			return nil, err
		}
		e, err := diskkey.Use(ctx, tx, s.Keys, diskkey.Request{Account: acct, DiskID: snap.ID,
			Encrypt: query.Val(in.Encrypted), Key: query.Val(in.KmsKeyId), Source: snap})
		if err != nil {
			return nil, err
		}
		c, err := ec2.CopySnapshot(ctx, tx, snap, acct, "Copied for "+m.Name+" from "+from.ID+" of "+s.Cfg.Region, e)
		if err != nil {
			return nil, err
		}
		im.SnapshotID, im.Encrypted = c.ID, c.Encrypted()
		if im.Device == m.RootDevice {
			m.Hash = c.Hash
		}
		if err := tags.Put(ctx, tx, "snapshot", c.ID); err != nil {
			return nil, err
		}
	}
	if err := ec2.AddImage(ctx, tx, &m); err != nil {
		return nil, err
	}
	all := tags["image"]
	if query.Val(in.CopyImageTags) {
		have, err := action.Tags(ctx, tx.Rx, "ami", from.ID)
		if err == nil {
			have, err = action.WithSharedTags(ctx, tx.Rx, &from, have)
		}
		if err != nil {
			return nil, err
		}
		all = volume.WithTags(all, have)
	}
	return &wire.CopyImageOutput{ImageId: &m.ID}, (action.TagSpecifications{"image": all}).Put(ctx, tx, "image", m.ID)
}

// change changes an image of the caller's.
func change(ctx context.Context, tx store.Tx, id string, f func(*cloud.Image) error) error {
	m, err := action.Own(ctx, tx, ec2.Images, id)
	if err == nil {
		err = f(&m)
	}
	if err != nil {
		return err
	}
	return ec2.Images.Put(ctx, tx, m)
}

// disableImage has nobody launch an image any more. Whom it was shared with loses it.
func (s *Server) disableImage(
	ctx context.Context, tx store.Tx, in *wire.DisableImageInput,
) (*wire.DisableImageOutput, error) {
	err := change(ctx, tx, *in.ImageId, func(m *cloud.Image) error {
		if m.State != cloud.ImageAvailable && m.State != cloud.ImageDisabled {
			return cloud.Faultf("IncorrectState", "The image '%s' is %s, not available.", m.ID, m.State)
		}
		m.State, m.Public, m.LaunchTo = cloud.ImageDisabled, false, nil
		return nil
	})
	return &wire.DisableImageOutput{Return: new(true)}, err
}

func (s *Server) enableImage(
	ctx context.Context, tx store.Tx, in *wire.EnableImageInput,
) (*wire.EnableImageOutput, error) {
	err := change(ctx, tx, *in.ImageId, func(m *cloud.Image) error {
		if m.State != cloud.ImageAvailable && m.State != cloud.ImageDisabled {
			return cloud.Faultf("IncorrectState", "The image '%s' is %s, not disabled.", m.ID, m.State)
		}
		m.State = cloud.ImageAvailable
		return nil
	})
	return &wire.EnableImageOutput{Return: new(true)}, err
}

const deprecateMost = 10 // years ahead, as on EC2

// enableImageDeprecation has others than its owner not find an image from some time on.
func (s *Server) enableImageDeprecation(
	ctx context.Context, tx store.Tx, in *wire.EnableImageDeprecationInput,
) (*wire.EnableImageDeprecationOutput, error) {
	at := in.DeprecateAt.Round(time.Minute)
	if at.Before(tx.Now().Truncate(time.Minute)) || at.After(tx.Now().AddDate(deprecateMost, 0, 0)) {
		return nil, action.Invalid("DeprecateAt", in.DeprecateAt.UTC().Format(query.TimeFormat),
			"It must be in the future, by at most 10 years.")
	}
	err := change(ctx, tx, *in.ImageId, func(m *cloud.Image) error {
		if m.Public && at.After(m.Created.AddDate(2, 0, 0)) {
			return action.Invalid("DeprecateAt", action.Instant(at)[0], "A public image's limit is 2 years after its creation.")
		}
		m.Deprecated = at
		return nil
	})
	return &wire.EnableImageDeprecationOutput{Return: new(true)}, err
}

func (s *Server) disableImageDeprecation(
	ctx context.Context, tx store.Tx, in *wire.DisableImageDeprecationInput,
) (*wire.DisableImageDeprecationOutput, error) {
	err := change(ctx, tx, *in.ImageId, func(m *cloud.Image) error { m.Deprecated = time.Time{}; return nil })
	return &wire.DisableImageDeprecationOutput{Return: new(true)}, err
}

func (s *Server) enableImageDeregistrationProtection(
	ctx context.Context, tx store.Tx, in *wire.EnableImageDeregistrationProtectionInput,
) (*wire.EnableImageDeregistrationProtectionOutput, error) {
	out := &wire.EnableImageDeregistrationProtectionOutput{}
	return out, change(ctx, tx, *in.ImageId, func(m *cloud.Image) error {
		// Enabling it again does not cancel a cooldown.
		m.Protected, m.Cooldown = true, query.Val(in.WithCooldown) || m.Cooldown
		out.Return = new(protectionAt(m, tx.Now()))
		return nil
	})
}

// cooldown is how long a protection with a cooldown lasts after it was disabled.
const cooldown = 24 * time.Hour

func (s *Server) disableImageDeregistrationProtection(
	ctx context.Context, tx store.Tx, in *wire.DisableImageDeregistrationProtectionInput,
) (*wire.DisableImageDeregistrationProtectionOutput, error) {
	out := &wire.DisableImageDeregistrationProtectionOutput{}
	return out, change(ctx, tx, *in.ImageId, func(m *cloud.Image) error {
		if m.Cooldown {
			m.ProtectedUntil = tx.Now().Add(cooldown)
		}
		m.Protected, m.Cooldown = false, false
		out.Return = new(protectionAt(m, tx.Now()))
		return nil
	})
}

// protectionAt returns EC2's text for an image's deregistration protection.
func protectionAt(m *cloud.Image, now time.Time) string {
	switch {
	case m.Cooldown:
		return "enabled-with-cooldown"
	case m.Protected:
		return "enabled-without-cooldown"
	case now.Before(m.ProtectedUntil):
		return "disabled-until " + action.Instant(m.ProtectedUntil)[0]
	}
	return "disabled"
}
