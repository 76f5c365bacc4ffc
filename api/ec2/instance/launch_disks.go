package instance

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"eucad/api/ec2/action"
	"eucad/api/ec2/volume"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
)

// imageDisks returns the volumes that an image maps, the root first.
func imageDisks(ctx context.Context, tx store.Tx, m cloud.Image) ([]volume.Disk, error) {
	root := volume.Disk{Device: m.RootDevice, Volume: cloud.Volume{SizeGiB: giB(m.SizeBytes), Type: "gp3", Hash: m.Hash,
		VolumeAttachment: cloud.VolumeAttachment{DeleteOnTermination: true}}}
	if m.InstanceStore {
		root.Virtual, root.Volume.Type = "ami", cloud.InstanceStore
	}
	disks := []volume.Disk{root}
	for _, im := range m.Mappings {
		if im.VolumeType == "gp2" { // CreateImage may have recorded the baseline, which a launch cannot set
			im.IOPS = 0
		}
		switch {
		case im.Device == m.RootDevice:
			disks[0].Volume.SizeGiB = max(im.SizeGiB, root.Volume.SizeGiB)
			disks[0].Volume.SnapshotID = im.SnapshotID
			disks[0].Volume.Encrypted = im.Encrypted
			disks[0].Volume.DeleteOnTermination = im.DeleteOnTermination
			if im.VolumeType != "" {
				disks[0].Volume.Type = im.VolumeType
				disks[0].Volume.IOPS = im.IOPS
				disks[0].Volume.Throughput = im.Throughput
			}
			continue
		case im.NoDevice:
			continue
		case im.Virtual != "":
			disks = append(disks, volume.Disk{Device: im.Device, Virtual: im.Virtual})
			continue
		}
		if m.AccountID != action.Account(ctx) { // the image's owner could revoke its key, and with it the new volume
			im.KMSKey = ""
		}
		d, err := volume.PlanDisk(volume.Of(ctx, tx, &m), im.Device,
			cloud.Volume{SizeGiB: im.SizeGiB, SnapshotID: im.SnapshotID,
				Type: im.VolumeType, IOPS: im.IOPS, Throughput: im.Throughput, Encrypted: im.Encrypted, KMSKey: im.KMSKey,
				VolumeAttachment: cloud.VolumeAttachment{DeleteOnTermination: im.DeleteOnTermination}})
		if err != nil {
			return nil, err
		}
		disks = append(disks, d)
	}
	return disks, nil
}

// planDisks returns the volumes of an instance, the root first: those of the
// image, changed by what the request maps.
func (l *launch) planDisks(ctx context.Context, tx store.Tx, ofImage []volume.Disk) ([]volume.Disk, error) {
	disks := slices.Clone(ofImage)
	seen := map[string]bool{}
	for i := range l.disks {
		in := &l.disks[i]
		device := query.Val(in.DeviceName)
		if err := volume.CheckDevice(device); err != nil {
			return nil, err
		}
		if seen[device] {
			return nil, volume.BadMapping("%s: device name already in use", device)
		}
		seen[device] = true
		var err error
		if disks, err = mapDisk(ctx, tx, disks, in); err != nil {
			return nil, err
		}
	}
	disks, err := l.useStorage(l.mapAutoDisks(disks))
	if err != nil {
		return nil, err
	}
	if len(disks) > l.typ.MaxVolumes() {
		return nil, cloud.Faultf("AttachmentLimitExceeded", "An instance can have at most %d volumes; you requested %d.",
			l.typ.MaxVolumes(), len(disks))
	}
	for i := range disks {
		if disks[i].Virtual != "" {
			continue
		}
		if err := volume.Check(disks[i].Device, disks[0].Device, &disks[i].Volume); err != nil {
			return nil, err
		}
	}
	orderDisks(disks)
	return disks, l.checkHibernation(disks)
}

// orderDisks puts disks in the order in which the guest names them: the root, then instance store,
// then volumes. Attaching and detaching volumes therefore never renames an instance-store disk,
// which guests find by its name in the metadata and may format.
func orderDisks(disks []volume.Disk) {
	slices.SortFunc(disks[1:], func(a, b volume.Disk) int {
		switch {
		case a.Virtual != "" && b.Virtual == "":
			return -1
		case a.Virtual == "" && b.Virtual != "":
			return 1
		}
		return strings.Compare(a.Device, b.Device)
	})
}

// mapAutoDisks maps the disks that the type always has, unless they are mapped. On EC2 they take no device name, so
// they get names that clients do not choose for volumes: /dev/xvdca and up.
func (l *launch) mapAutoDisks(disks []volume.Disk) []volume.Disk {
	for n, next := 0, 0; l.typ.AutoDisks && n < len(l.typ.DisksGiB); n++ {
		name := fmt.Sprint("ephemeral", n)
		for ; !slices.ContainsFunc(disks, func(d volume.Disk) bool { return d.Virtual == name }); next++ {
			device := fmt.Sprintf("/dev/xvdc%c", 'a'+next)
			if !slices.ContainsFunc(disks, func(d volume.Disk) bool { return volume.SameDevice(d.Device, device) }) {
				disks = append(disks, volume.Disk{Device: device, Virtual: name})
			}
		}
	}
	return disks
}

// useStorage gives disks of instance store what the instance's type has of that. Where it has
// none a mapping is for nothing, as on EC2.
func (l *launch) useStorage(disks []volume.Disk) (out []volume.Disk, err error) {
	for _, d := range disks {
		if name, ok := strings.CutPrefix(d.Virtual, "ephemeral"); ok {
			n, err := strconv.Atoi(name)
			if err != nil || n >= len(l.typ.DisksGiB) {
				continue
			}
			if slices.ContainsFunc(out, func(o volume.Disk) bool { return o.Virtual == d.Virtual }) {
				return nil, volume.BadMapping("%s is mapped more than once", d.Virtual)
			}
			d.Volume = cloud.Volume{Type: cloud.InstanceStore, SizeGiB: l.typ.DisksGiB[n],
				VolumeAttachment: cloud.VolumeAttachment{DeleteOnTermination: true}}
		}
		out = append(out, d)
	}
	return out, nil
}

// mapDisk applies one BlockDeviceMapping of a request to disks.
func mapDisk(
	ctx context.Context, tx store.Tx, disks []volume.Disk, in *wire.BlockDeviceMapping,
) ([]volume.Disk, error) {
	device := *in.DeviceName
	at := slices.IndexFunc(disks, func(d volume.Disk) bool { return volume.SameDevice(d.Device, device) })
	switch {
	case in.NoDevice != nil && at == 0:
		return nil, volume.BadMapping("%s: the root device cannot be excluded", device)
	case in.NoDevice != nil:
		return slices.DeleteFunc(disks, func(d volume.Disk) bool { return volume.SameDevice(d.Device, device) }), nil
	}
	ebs, err := volume.EBS(in)
	switch {
	case err != nil:
		return nil, err
	case at == 0 && (ebs == nil || disks[0].Virtual != ""):
		return nil, volume.BadMapping("the root device %s is defined by the image and cannot be remapped", device)
	case ebs == nil:
		disks = slices.DeleteFunc(disks, func(d volume.Disk) bool { return volume.SameDevice(d.Device, device) })
		return append(disks, volume.Disk{Device: device, Virtual: query.Val(in.VirtualName)}), nil
	case at > 0 && disks[at].Virtual != "":
		disks, at = slices.Delete(disks, at, at+1), -1
	}
	vol := cloud.Volume{VolumeAttachment: cloud.VolumeAttachment{DeleteOnTermination: true}}
	if at >= 0 {
		vol = disks[at].Volume
	}
	if snap := query.Val(ebs.SnapshotId); snap != "" && snap != vol.SnapshotID {
		if at == 0 {
			return nil, volume.BadMapping(
				"the snapshotId of the root device %s is defined by the image and cannot be changed", device,
			)
		}
		vol.SnapshotID, vol.Hash, vol.SizeGiB = snap, "", 0
	}
	least := vol.SizeGiB
	volume.Overlay(&vol, ebs)
	if at >= 0 && vol.SnapshotID == disks[at].Volume.SnapshotID {
		if vol.SizeGiB < least {
			return nil, volume.BadMapping("Volume of size %dGB is smaller than the image's, expect size >= %dGB",
				vol.SizeGiB, least)
		}
		disks[at].Volume = vol
		return disks, nil
	}
	d, err := volume.PlanDisk(volume.Own(ctx, tx), device, vol)
	switch {
	case err != nil:
		return nil, err
	case at >= 0:
		disks[at] = d
		return disks, nil
	}
	return append(disks, d), nil
}

// giB returns bytes in GiB, rounded up, at least 1.
func giB(bytes int64) int64 { return max((bytes+1<<30-1)>>30, 1) }
