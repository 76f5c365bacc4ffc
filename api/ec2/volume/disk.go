package volume

import (
	"cmp"
	"context"
	"fmt"
	"regexp"

	"eucad/api/ec2/action"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// A Disk is a volume that each instance of a launch gets.
type Disk struct {
	Device  string
	Virtual string       // "" for a volume; else what cloud.Mapping says
	Volume  cloud.Volume // without ids and times; its KMSKey is as requested, until ChooseKey
}

// Defaults and bounds of EC2's volume types ("Amazon EBS volume types"): size
// in GiB, IOPS, IOPS for each GiB, throughput in MiB/s.
var volumeTypes = map[string]struct{ minGiB, maxGiB, minIOPS, maxIOPS, perGiB, minThroughput, maxThroughput int64 }{
	"gp3":      {1, 65536, 3000, 80000, 500, 125, 2000},
	"gp2":      {1, 16384, 0, 0, 0, 0, 0},
	"io1":      {4, 16384, 100, 64000, 50, 0, 0},
	"io2":      {4, 65536, 100, 256000, 1000, 0, 0},
	"st1":      {125, 16384, 0, 0, 0, 0, 0},
	"sc1":      {125, 16384, 0, 0, 0, 0, 0},
	"standard": {1, 1024, 0, 0, 0, 0, 0},
}

// throughputIOPS is how many IOPS a gp3 volume needs for each MiB/s.
const throughputIOPS = 4

// Overlay puts what an Ebs block says over vol.
func Overlay(vol *cloud.Volume, in *wire.EbsBlockDevice) {
	if in.VolumeSize != nil {
		vol.SizeGiB = *in.VolumeSize
	}
	if in.VolumeType != nil {
		vol.Type, vol.IOPS, vol.Throughput = *in.VolumeType, 0, 0
	}
	if in.Iops != nil {
		vol.IOPS = *in.Iops
	}
	if in.Throughput != nil {
		vol.Throughput = *in.Throughput
	}
	if in.VolumeInitializationRate != nil {
		vol.InitializationRate = *in.VolumeInitializationRate
	}
	vol.Encrypted = vol.Encrypted || query.Val(in.Encrypted)
	vol.KMSKey = cmp.Or(query.Val(in.KmsKeyId), vol.KMSKey)
	if in.DeleteOnTermination != nil {
		vol.DeleteOnTermination = *in.DeleteOnTermination
	}
}

// A Finder finds snapshots.
type Finder func(id string) (cloud.Snapshot, error)

// Own finds the caller's.
func Own(ctx context.Context, r store.Reader) Finder {
	return func(id string) (cloud.Snapshot, error) { return action.Get(ctx, r, ec2.Snapshots, id) }
}

// Of finds those that an image brings, which need not be the caller's.
func Of(ctx context.Context, r store.Reader, m *cloud.Image) Finder {
	return func(id string) (cloud.Snapshot, error) { return ec2.Snapshots.Get(ctx, r, m.AccountID, id) }
}

// PlanDisk returns a volume that is blank or made from a snapshot.
func PlanDisk(find Finder, device string, vol cloud.Volume) (Disk, error) {
	if vol.SnapshotID == "" {
		// EC2 tells a volume without a size from a mapping that says nothing
		// of one (hashicorp/packer#7802 and getmoto/moto#2949; hashicorp/packer#1500).
		switch {
		case vol.SizeGiB == 0 && vol.Type != "":
			return Disk{}, action.Missing("size or snapshotId")
		case vol.SizeGiB == 0:
			return Disk{}, BadMapping("Either snapshot ID or volume size must be provided for: %s", device)
		}
		return Disk{Device: device, Volume: vol}, nil
	}
	snap, err := find(vol.SnapshotID)
	switch {
	case err != nil:
		return Disk{}, err
	case snap.State != cloud.SnapshotCompleted:
		return Disk{}, cloud.Faultf("IncorrectState", "The snapshot '%s' is %s, not completed.", snap.ID, snap.State)
	case vol.SizeGiB == 0:
		vol.SizeGiB = snap.SizeGiB
	case vol.SizeGiB < snap.SizeGiB:
		return Disk{}, BadMapping("Volume of size %dGB is smaller than snapshot '%s', expect size >= %dGB",
			vol.SizeGiB, snap.ID, snap.SizeGiB)
	}
	vol.Hash = snap.Hash
	return Disk{Device: device, Volume: vol}, nil
}

// Check fills in defaults of the volume's type and checks its bounds. Instances
// boot from the one at the device root.
func Check(device, root string, v *cloud.Volume) error {
	if v.Type == "" {
		v.Type = "gp3"
	}
	t, ok := volumeTypes[v.Type]
	switch {
	case !ok:
		return cloud.Faultf("UnknownVolumeType", "Unsupported volume type '%s' for volume creation.", cloud.Clip(v.Type))
	case device == root && (v.Type == "st1" || v.Type == "sc1"): // EC2 docs: "Amazon EBS volume types"
		return cloud.Faultf("BootForVolumeTypeUnsupported",
			"A volume of type %s cannot be the root device %s; use gp3, gp2, io1, io2 or standard.", v.Type, device)
	case v.SizeGiB < t.minGiB || v.SizeGiB > t.maxGiB:
		return BadMapping("%s: the size of a %s volume must be from %d to %d GiB, not %d",
			device, v.Type, t.minGiB, t.maxGiB,
			v.SizeGiB)
	case v.MultiAttach && v.Type != "io1" && v.Type != "io2":
		return cloud.Faultf("InvalidParameterCombination",
			"The parameter MultiAttachEnabled is not supported for %s volumes; use io1 or io2.", v.Type)
	case v.InitializationRate != 0 && (v.InitializationRate < 100 || v.InitializationRate > 300):
		return cloud.Faultf("InvalidParameterValue", "The volume initialization rate must be 100 to 300 MiB/s, not %d.",
			v.InitializationRate)
	case v.InitializationRate != 0 && v.SnapshotID == "":
		return cloud.Faultf("InvalidParameterCombination", "A volume initialization rate requires a snapshot.")
	case v.Throughput != 0 && v.Type != "gp3":
		return cloud.Faultf("InvalidParameterCombination",
			"The parameter throughput is for gp3 volumes only; %s is %s.", device, v.Type)
	case v.IOPS != 0 && t.maxIOPS == 0:
		return cloud.Faultf("InvalidParameterCombination", "The parameter iops is not supported for %s volumes.", v.Type)
	case v.IOPS == 0 && (v.Type == "io1" || v.Type == "io2"):
		return action.Missing("Ebs.Iops")
	}
	switch {
	case v.Type == "gp2": // EC2 tells the baseline it gives by size
		v.IOPS = min(max(3*v.SizeGiB, 100), 16000)
	case v.IOPS == 0:
		v.IOPS = t.minIOPS
	case v.IOPS < t.minIOPS:
		return cloud.Faultf("InvalidParameterValue", "Volume iops of %d is too low; minimum is %d.", v.IOPS, t.minIOPS)
	// The EBS CSI driver reads the limits from the next two messages.
	case v.IOPS > t.maxIOPS && v.Type == "io2":
		return cloud.Faultf("InvalidParameterCombination", "io2 volumes configured with greater than %d TiB or %dK IOPS "+
			"or %d:1 IOPS:GB ratio are not supported.", t.maxGiB>>10, t.maxIOPS/1000, t.perGiB)
	case v.IOPS > t.maxIOPS:
		return cloud.Faultf("InvalidParameterValue", "Volume iops of %d is too high; maximum is %d.", v.IOPS, t.maxIOPS)
	case v.IOPS > max(t.perGiB*v.SizeGiB, t.minIOPS):
		return cloud.Faultf("InvalidParameterValue",
			"Iops to volume size ratio is too high for %s; %s volumes allow at most %d IOPS per GiB, which is %d for %d GiB.",
			device, v.Type, t.perGiB, t.perGiB*v.SizeGiB, v.SizeGiB)
	}
	if v.Throughput == 0 {
		v.Throughput = t.minThroughput
	}
	if v.Throughput < t.minThroughput || v.Throughput > t.maxThroughput {
		return cloud.Faultf("InvalidParameterValue", "The throughput of a %s volume must be from %d to %d MiB/s, not %d.",
			v.Type, t.minThroughput, t.maxThroughput, v.Throughput)
	}
	if v.Throughput*throughputIOPS > v.IOPS && v.Throughput > t.minThroughput {
		return cloud.Faultf("InvalidParameterValue",
			"Throughput (MiBps) to iops ratio is too high for %s; %d MiB/s need %d IOPS, and it has %d.", device,
			v.Throughput, v.Throughput*throughputIOPS, v.IOPS)
	}
	return nil
}

var ephemeral = regexp.MustCompile(`^ephemeral[0-9]+$`)

// EBS returns the Ebs block of a mapping, or nil when it is of instance store.
func EBS(in *wire.BlockDeviceMapping) (*wire.EbsBlockDevice, error) {
	virtual := query.Val(in.VirtualName)
	switch {
	case in.Ebs != nil && virtual != "" && !ephemeral.MatchString(virtual):
		return nil, BadMapping("Invalid virtual name %s; valid names are ephemeral0, ephemeral1 and so on.",
			cloud.Clip(virtual))
	case in.Ebs != nil:
		return in.Ebs, refuseEBS(in.Ebs)
	case ephemeral.MatchString(virtual):
		return nil, nil
	}
	return nil, action.Missing("ebs")
}

// refuseEBS returns a Fault for what an Ebs block asks for and this cloud does not do.
func refuseEBS(in *wire.EbsBlockDevice) error {
	if err := CheckKey(in.Encrypted, in.KmsKeyId); err != nil {
		return err
	}
	switch {
	case query.Val(in.OutpostArn) != "":
		return action.Unsupported("Ebs.OutpostArn")
	case query.Val(in.AvailabilityZone) != "" || query.Val(in.AvailabilityZoneId) != "":
		return action.Unsupported("Ebs.AvailabilityZone in a launch request")
	case query.Val(in.EbsCardIndex) != 0:
		return action.Unsupported("An Ebs.EbsCardIndex other than 0")
	}
	return nil
}

var deviceName = regexp.MustCompile(
	`^(/dev/)?(sd[a-z][0-9]{0,2}|xvd[a-z]{1,2}[0-9]{0,2}|hd[a-z][0-9]{0,2}|vd[a-z][0-9]{0,2})$`,
)

// CheckDevice returns a Fault unless name is one that a disk can have.
func CheckDevice(name string) error {
	if name == "" {
		return BadMapping("Missing device name")
	}
	if !deviceName.MatchString(name) && !cloud.IsCDROM(name) {
		return BadMapping("Invalid device name %s; /dev/sdf to /dev/sdp are recommended.", cloud.Clip(name))
	}
	return nil
}

// SameDevice reports whether two names mean one device: /dev/sda and /dev/sda1
// are both the whole disk here.
func SameDevice(a, b string) bool { return a == b || a == b+"1" || b == a+"1" }

const badMapping = "InvalidBlockDeviceMapping"

// BadMapping is the Fault of a block device mapping that cannot be.
func BadMapping(format string, args ...any) error {
	return cloud.Faultf(badMapping, "%s", fmt.Sprintf(format, args...))
}
