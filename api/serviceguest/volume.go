package serviceguest

import (
	"cmp"
	"context"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// The codes of Faults about a volume.
const (
	WrongState       = "IncorrectState"
	TooManySnapshots = "ConcurrentSnapshotLimitExceeded" // until a pending one completes
)

// A Disk describes the volume of a durable guest.
type Disk struct {
	cloud.VolumeKind
	Snapshot string // of the companion, and complete; "" for a blank volume
	KMSKey   string // the ARN of a key that the tenant may use; "" for no encryption

	Existing string // a volume that has lost its guest, in place of all that
}

// reachableFrom returns the subnets in which a guest can have the disk.
func (d *Disk) reachableFrom(ctx context.Context, rx store.Rx, subnets []cloud.Subnet) ([]cloud.Subnet, error) {
	v, ok, err := ec2.Volumes.Find(ctx, rx, d.Existing)
	if !ok {
		return subnets, err
	}
	if subnets = slices.DeleteFunc(subnets, func(s cloud.Subnet) bool { return s.Zone != v.Zone }); len(subnets) == 0 {
		return nil, cloud.Faultf("InvalidVolume.ZoneMismatch", "None of the subnets is in %s, where the data is.", v.Zone)
	}
	return subnets, nil
}

// addVolume gives a new guest a volume that outlives it, unless Remove ends it.
func addVolume(ctx context.Context, tx store.Tx, i *cloud.Instance, d Disk) error {
	v := cloud.Volume{ID: cloud.NewID("vol"), AccountID: i.AccountID, Service: i.Service.Service, Type: d.Type,
		SizeGiB: d.SizeGiB, IOPS: d.IOPS, Throughput: d.Throughput, Zone: i.Zone, Pool: cloud.PoolNetwork,
		Created: tx.Now(), SnapshotID: d.Snapshot, Encrypted: d.KMSKey != "", KMSKey: d.KMSKey}
	if d.Existing != "" {
		var err error
		if v, _, err = ec2.Volumes.Find(ctx, tx, d.Existing); v.State != cloud.VolumeAvailable {
			return cmp.Or(err, error(cloud.Faultf(WrongState, "The volume %s is not available.", d.Existing)))
		}
	}
	v.State, v.VolumeAttachment = cloud.VolumeInUse, cloud.VolumeAttachment{InstanceID: i.ID, Device: i.RootDevice,
		Attached: tx.Now(), Holder: i.Node, Epoch: v.NextEpoch()}
	i.Volumes = []cloud.Mapping{{Device: v.Device, VolumeID: v.ID, Attached: v.Attached}}
	i.SetVolumeSlots()
	if d.Existing != "" {
		return ec2.Volumes.Put(ctx, tx, v)
	}
	return ec2.AddVolume(ctx, tx, &v)
}

// Resizing reports whether an earlier Resize is still at work, or the volume does not exist yet.
func (m *Machine) Resizing() bool {
	absent := m.Volume.MayCreate() && m.Instance.State == cloud.Pending // simulated nodes do not report its creation
	return absent || m.Volume.Change != nil && m.Volume.Change.State != cloud.Modified
}

// Resize makes the volume larger, or changes its type.
func (m *Machine) Resize(ctx context.Context, tx store.Tx, to cloud.VolumeKind) error {
	v := m.Volume
	v.Change = &cloud.VolumeChange{State: cloud.Modifying, Start: tx.Now(), From: v.Kind(), To: to}
	v.SizeGiB, v.Type, v.IOPS, v.Throughput = to.SizeGiB, to.Type, to.IOPS, to.Throughput
	if err := ec2.CheckVolumeSize(ctx, tx.Rx, &v); err != nil {
		return err
	}
	m.Volume = v
	return ec2.Volumes.Put(ctx, tx, v)
}

// Snapshot begins one of the volume.
func (m *Machine) Snapshot(ctx context.Context, tx store.Tx, description string) (cloud.Snapshot, error) {
	return ec2.AddSnapshot(ctx, tx, m.Volume, description, "")
}

// FindSnapshot returns a companion's snapshot, which is in the state error if it no longer exists.
func FindSnapshot(ctx context.Context, rx store.Rx, id string) (cloud.Snapshot, error) {
	s, ok, err := ec2.Snapshots.Find(ctx, rx, id)
	if !ok || s.Recycled != nil {
		s.State, s.Why = cloud.SnapshotError, "it has been deleted"
	}
	return s, err
}

// DeleteSnapshot moves a companion's snapshot to the Recycle Bin, or with forGood deletes it. id may be "".
func DeleteSnapshot(ctx context.Context, tx store.Tx, id string, forGood bool) error {
	s, ok, err := ec2.Snapshots.Find(ctx, tx, id)
	switch {
	case !ok || s.Recycled != nil:
		return err
	case forGood:
		return ec2.Snapshots.Delete(ctx, tx, s)
	}
	return ec2.EndSnapshot(ctx, tx, s)
}

// CheckKey returns a Fault unless a KMS key is enabled, or is "".
func CheckKey(ctx context.Context, rx store.Rx, arn string) error {
	return ec2.CheckKMSKey(ctx, rx, arn)
}
