package cloud

import (
	"cmp"
	"slices"
	"time"
)

// A VolumeState is where a volume is in its life, in EC2's words.
type VolumeState string

const (
	VolumeCreating  VolumeState = "creating"
	VolumeAvailable VolumeState = "available"
	VolumeInUse     VolumeState = "in-use"
	VolumeDeleting  VolumeState = "deleting"
	VolumeDeleted   VolumeState = "deleted" // there is no row of it any more
	VolumeError     VolumeState = "error"   // it could not be made; Late says why
)

// SharersMost is how many instances may have one volume at once, as on EC2.
const SharersMost = 16

// States of a volume's attachment, in EC2's words; "" stands for Attached.
const (
	Attaching = "attaching"
	Attached  = "attached"
	Detaching = "detaching"
)

// Pools of volumes: where their data is.
const (
	PoolNode    = "node"    // on the disk of the node that runs its instance: it dies with that node
	PoolNetwork = "network" // at a volume server, which any node may reach
)

// InstanceStore is the type of what is on the disk of an instance's node, by EC2's design and
// not by that of an earlier version: nobody sees such a volume, and it ends with its instance.
const InstanceStore = "instance-store"

// A VolumeAttachment is what an instance has of a volume.
//
// With one of PoolNetwork that is a lease: Holder is the only node that may open
// it, and Epoch grows with each change of holder. Its server refuses any other
// node and any older epoch, so that one who lost the lease without knowing it
// can do no harm.
type VolumeAttachment struct {
	InstanceID          string `json:",omitempty"` // "": no instance has the volume
	Device              string `json:",omitempty"`
	Attached            time.Time
	Attachment          string `json:",omitempty"` // its state
	DeleteOnTermination bool
	Forced              bool   `json:",omitempty"` // it ends though its guest may not have let go of the volume
	Holder              string `json:",omitempty"` // "": nobody
	Epoch               uint64 `json:",omitempty"` // of Holder
}

// A Volume is a block device.
type Volume struct {
	ID         string
	AccountID  string
	State      VolumeState
	SizeGiB    int64
	Type       string // "gp3", or InstanceStore
	IOPS       int64
	Throughput int64 // MiB/s, gp3 only
	Zone       string
	Pool       string // PoolNode or PoolNetwork
	Node       string // of PoolNode; after a migration to PoolNetwork, until the node has deleted its file
	SnapshotID string `json:",omitempty"`
	Hash       string `json:",omitempty"` // content of that image or snapshot
	Created    time.Time
	Late       string `json:",omitempty"` // what it waits for, once that takes longer than usual

	Service string `json:",omitempty"` // of a service guest's volume: "rds", which charges the tenant for it

	// InitializationRate is what the owner asked for, in MiB/s. Blocks arrive as fast as they can.
	InitializationRate int64 `json:",omitempty"`

	VolumeAttachment

	// Server is the host that serves a volume of a shared pool; see VolumePool.ServerOf. ServerEpoch grows with each
	// change of server. NextServer is set while Server is asked to release the volume.
	Server      string `json:",omitempty"`
	ServerEpoch uint64 `json:",omitempty"`
	NextServer  string `json:",omitempty"`

	// PoolID is where its server has last found it, in a zone with several pools. Only the pools themselves are certain.
	PoolID string      `json:",omitempty"`
	Move   *VolumeMove `json:",omitempty"`

	// MultiAttach lets several instances have it, each by a lease of its own: Others are the
	// attachments beside the first.
	MultiAttach bool               `json:",omitempty"`
	Others      []VolumeAttachment `json:",omitempty"`
	LastEpoch   uint64             `json:",omitempty"` // of leases that are over

	// Encrypted has its server encrypt it by Key, which is sealed. PlainBase says that what it
	// is made of is not encrypted.
	Encrypted bool   `json:",omitempty"`
	Key       []byte `json:",omitempty"`
	KMSKey    string `json:",omitempty"` // the ARN of the KMS key that wraps Key; "" if the store's key seals it
	PlainBase bool   `json:",omitempty"`

	KeyByAlias bool `json:",omitempty"` // see DiskKey

	Change *VolumeChange `json:",omitempty"` // the last modification
	HoldIO bool          `json:",omitempty"` // AutoEnableIO was switched off

	Stalled time.Time `json:",omitzero"` // since when its server says that its requests wait

	// Unconfirmed says that DeleteOnTermination comes from a backup, and that the owner may have cleared it since.
	// Terminating the instance keeps such a volume.
	Unconfirmed bool `json:",omitempty"`

	// Unprovisioned says that its server has yet to create it. Any other volume that is past
	// VolumeCreating has existed, and is never created again.
	Unprovisioned bool `json:",omitempty"`

	// Missing is when its server was found to have no usable data for it.
	Missing time.Time `json:",omitzero"`

	// Refused is when its server was found to have a later lease than its attachment, which it therefore refuses.
	Refused time.Time `json:",omitzero"`

	// RestoreFrom is the snapshot that replaces its data if that is missing after a restore, and
	// Replaced says that this has happened: guests that had the old data open must restart.
	RestoreFrom string `json:",omitempty"`
	Replaced    bool   `json:",omitempty"`

	// Recreated is when its lost data was replaced, and RolledBackTo the time of the snapshot that replaced it.
	Recreated    time.Time `json:",omitzero"`
	RolledBackTo time.Time `json:",omitzero"`

	Recycled *Recycled `json:",omitempty"` // set while it is in the Recycle Bin

	// WasRecycled says that a restore of 0.11.0 has taken it out of the bin, to which it returns with its termination.
	WasRecycled bool `json:",omitempty"`
}

// MayCreate reports whether the volume's server may create it.
func (v *Volume) MayCreate() bool { return v.State == VolumeCreating || v.Unprovisioned }

// NeedsMigration reports whether the volume is an EBS volume in a file on its node, as the first release made them.
func (v *Volume) NeedsMigration() bool { return v.Pool != PoolNetwork && v.Type != InstanceStore }

// CheckOnServer returns a Fault unless the volume is on a volume server, which snapshots, modifications and
// changes of attachment need.
func (v *Volume) CheckOnServer() error {
	if v.Pool == PoolNetwork {
		return nil
	}
	if !v.NeedsMigration() {
		return Faultf("UnsupportedOperation", "The volume '%s' is an instance store volume.", v.ID)
	}
	return Faultf("UnsupportedOperation", "The volume '%s' is still on a node's local disk. It moves to the volume "+
		"server when no instance runs on it: stop its instance, and try again.", v.ID)
}

// Attachments returns what instances have of the volume.
func (v *Volume) Attachments() []VolumeAttachment {
	if v.InstanceID == "" {
		return nil
	}
	return append([]VolumeAttachment{v.VolumeAttachment}, v.Others...)
}

// Turn has the first attachment for which is holds be the volume's own, and reports whether
// there is one. What is done to the volume is done to that.
func (v *Volume) Turn(is func(*VolumeAttachment) bool) bool {
	all := v.Attachments()
	for n := range all {
		if is(&all[n]) {
			v.VolumeAttachment = all[n]
			v.Others = slices.Delete(all, n, n+1)
			return true
		}
	}
	return false
}

// TurnTo has the attachment to an instance be the volume's own; see Turn.
func (v *Volume) TurnTo(instance string) bool {
	return v.Turn(func(a *VolumeAttachment) bool { return a.InstanceID == instance })
}

// Free ends the volume's own attachment. If there are others the first of them takes its place.
func (v *Volume) Free() {
	last := v.NextEpoch() - 1
	v.Refused = time.Time{}
	if len(v.Others) > 0 {
		v.VolumeAttachment, v.Others, v.LastEpoch = v.Others[0], v.Others[1:], last
		return
	}
	v.State, v.VolumeAttachment, v.LastEpoch = VolumeAvailable, VolumeAttachment{Epoch: last}, 0
}

// NextEpoch returns one that is above those of all leases on the volume.
func (v *Volume) NextEpoch() uint64 {
	last := max(v.LastEpoch, v.Epoch)
	for _, a := range v.Others {
		last = max(last, a.Epoch)
	}
	return last + 1
}

// Lend gives the lease of the volume's own attachment to a node ("": to nobody).
func (v *Volume) Lend(node string) {
	v.Holder, v.Epoch, v.Refused = node, v.NextEpoch(), time.Time{}
}

// Lease names the lease of the volume's own attachment at its server: of a volume that several
// instances may have, each has one.
func (v *Volume) Lease() string {
	if v.MultiAttach && v.InstanceID != "" {
		return v.ID + "/" + v.InstanceID
	}
	return v.ID
}

// States of a modification, in EC2's words.
const (
	Modifying  = "modifying"
	Optimizing = "optimizing" // its data moves to the pool of its new type
	Modified   = "completed"
)

// A VolumeChange is what ModifyVolume has made of a volume.
type VolumeChange struct {
	State      string
	Start, End time.Time
	From, To   VolumeKind
	SeenBy     []string `json:",omitempty"` // instances whose guests have the new size
}

// A VolumeKind is what can be modified of a volume.
type VolumeKind struct {
	SizeGiB          int64
	Type             string
	IOPS, Throughput int64
	MultiAttach      bool `json:",omitempty"`
}

// Kind returns what the volume is now.
func (v *Volume) Kind() VolumeKind {
	return VolumeKind{v.SizeGiB, v.Type, v.IOPS, v.Throughput, v.MultiAttach}
}

// AtWork reports whether the volume's server has yet to do something for it.
func (v *Volume) AtWork() bool {
	return v.Pool == PoolNetwork && (v.State == VolumeCreating || v.State == VolumeDeleting ||
		slices.ContainsFunc(v.Attachments(), func(a VolumeAttachment) bool { return a.Forced }) ||
		v.Change != nil && v.Change.State == Modifying)
}

// Content returns what a volume server makes the volume of, "" for a blank one: an image,
// by the hash of its content, or a snapshot.
func (v *Volume) Content() string { return cmp.Or(v.Hash, v.SnapshotID) }

// Paces returns how many bytes a volume may read and write in a second, and how often
// ("Amazon EBS volume types"). 0 bounds nothing.
func (v *Volume) Paces() (bytes, ops Pace) {
	const mib, burst = 1 << 20, 3000 // a second, of gp2's smaller ones
	size := uint64(v.SizeGiB)
	switch v.Type {
	case "gp3":
		return Pace{Steady: uint64(v.Throughput) * mib}, Pace{Steady: uint64(v.IOPS)}
	case "gp2":
		return Pace{Steady: 250 * mib}, Pace{Steady: uint64(v.IOPS), Best: max(uint64(v.IOPS), burst)}
	case "io1", "io2":
		return Pace{Steady: 1000 * mib}, Pace{Steady: uint64(v.IOPS)}
	case "st1":
		return Pace{Steady: min(size*40*mib/1024, 500*mib), Best: min(size*250*mib/1024, 500*mib)}, Pace{}
	case "sc1":
		return Pace{Steady: min(size*12*mib/1024, 250*mib), Best: min(size*80*mib/1024, 250*mib)}, Pace{}
	}
	return Pace{}, Pace{}
}

// OnNetwork reports whether an instance with these volumes has no data on its
// node: it may then run on any other.
func OnNetwork(all []Volume) bool {
	for _, v := range all {
		if v.Pool != PoolNetwork {
			return false
		}
	}
	return len(all) > 0
}

// SetSize changes the size, and with it the baseline IOPS of a gp2 volume.
func (v *Volume) SetSize(gib int64) {
	if v.SizeGiB = gib; v.Type == "gp2" {
		v.IOPS = min(max(3*gib, 100), 16000)
	}
}
