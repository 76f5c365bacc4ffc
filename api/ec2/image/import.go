package image

import (
	"cmp"
	"fmt"
	"slices"

	"eucad/api/ec2/action"
	"eucad/api/ec2/volume"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store/cloud"
)

// EC2 has no parameters for these choices, because it inspects a disk and installs its own drivers. They are therefore
// tags of the ImportImage or RegisterImage request.
const (
	hardwareTag = "eucad:hardware"
	platformTag = "eucad:platform"
)

const importRoot = "/dev/sda1"

// chooseHardware reads the platform and the hardware profile of a request.
func chooseHardware(platform *string, specs []wire.TagSpecification) (cloud.HardwareChoice, error) {
	tags := map[string]string{}
	for _, spec := range specs {
		for _, t := range spec.Tags {
			tags[query.Val(t.Key)] = query.Val(t.Value)
		}
	}
	return cloud.ParseHardware(cmp.Or(query.Val(platform), tags[platformTag]), tags[hardwareTag])
}

// readContainers sets the objects that t imports. The first is the root disk, an OVA or an installer.
func readContainers(t *cloud.Transfer, containers []wire.ImageDiskContainer) error {
	switch {
	case len(containers) == 0:
		return action.Missing("DiskContainers")
	case len(containers) > cloud.MaxImportedDisks:
		return action.Invalid("DiskContainers", fmt.Sprint(len(containers), " disks"),
			fmt.Sprintf("An import can have at most %d.", cloud.MaxImportedDisks))
	case cmp.Or(query.Val(containers[0].DeviceName), importRoot) != importRoot:
		return action.Invalid("DiskContainer.1.DeviceName", *containers[0].DeviceName,
			"The root device of an imported image is "+importRoot+".")
	}
	for n, c := range containers {
		if query.Val(c.SnapshotId) != "" {
			return action.Unsupported("A snapshot as the source of an import (use RegisterImage)")
		}
		d, err := source(c.UserBucket, c.Url, c.Format)
		switch {
		case err != nil:
			return err
		case d.Format == "OVA" && len(containers) > 1:
			return cloud.Faultf("InvalidParameterCombination", "An OVA must be the only disk container.")
		case n == 0:
			t.Bucket, t.Key, t.Format = d.Bucket, d.Key, d.Format
		default:
			d.Device = query.Val(c.DeviceName)
			t.More = append(t.More, d)
		}
	}
	return nameDevices(t)
}

// nameDevices checks the device names of t's further disks, and gives free ones to those without.
func nameDevices(t *cloud.Transfer) error {
	used := []string{importRoot}
	if t.Format == "ISO" {
		used = append(used, cloud.CDROMDevices[0])
	}
	free := func(name string) bool {
		return !slices.ContainsFunc(used, func(u string) bool { return volume.SameDevice(u, name) })
	}
	var dataDevices []string
	for n, d := range t.More {
		dataDevices = append(dataDevices, cloud.DataDevice(n))
		if d.Device == "" {
			continue
		}
		if err := volume.CheckDevice(d.Device); err != nil {
			return err
		}
		if !free(d.Device) {
			return volume.BadMapping("%s: device name already in use", d.Device)
		}
		used = append(used, d.Device)
	}
	for n, d := range t.More {
		if d.Device != "" {
			continue
		}
		names := dataDevices
		if d.Format == "ISO" {
			names = cloud.CDROMDevices
		}
		at := slices.IndexFunc(names, free)
		if at < 0 {
			return volume.BadMapping("An image can have at most %d CD-ROMs.", len(names))
		}
		t.More[n].Device, used = names[at], append(used, names[at])
	}
	return nil
}

func snapshotDetails(t *cloud.Transfer) (details []wire.SnapshotDetail) {
	root := cloud.TransferDisk{Bucket: t.Bucket, Key: t.Key, Format: t.Format, SizeBytes: t.SizeBytes,
		SnapshotID: t.SnapshotID}
	if t.SnapshotID != "" {
		root.Device = importRoot
	}
	for _, d := range append([]cloud.TransferDisk{root}, t.More...) {
		details = append(details, wire.SnapshotDetail{DeviceName: action.Opt(d.Device), Format: action.Opt(d.Format),
			DiskImageSize: action.Opt(float64(d.SizeBytes)), SnapshotId: action.Opt(d.SnapshotID), Status: &t.State,
			UserBucket: &wire.UserBucketDetails{S3Bucket: &d.Bucket, S3Key: &d.Key}})
	}
	return details
}

func taskPlatform(t *cloud.Transfer) string {
	if t.Hardware.Platform == "windows" {
		return "Windows"
	}
	return "Linux"
}
