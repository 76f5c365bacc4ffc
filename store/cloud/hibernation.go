package cloud

import (
	"strings"
	"time"
)

// MemoryVolume is the type of a volume that holds a memory image. It is attached to its instance without a Mapping, so
// it is leased, fenced and moved with the instance's other volumes, but neither the guest nor the API sees it.
const MemoryVolume = "hibernation"

// Hidden reports whether a volume is no EBS volume, which the API shows and snapshots copy.
func (v *Volume) Hidden() bool {
	return v.Type == InstanceStore || v.Type == MemoryVolume || v.Recycled != nil
}

// Hibernation is the part of an Instance that concerns hibernation.
type Hibernation struct {
	Configured bool        `json:",omitempty"`
	Image      MemoryImage `json:",omitzero"`

	// Failure tells the owner why the latest hibernation lost the memory or the time. It lasts until the next stop.
	Failure string `json:",omitempty"`
}

// A MemoryImage is the memory of a guest from the request to hibernate until the guest runs again.
type MemoryImage struct {
	VolumeID string
	Saved    bool   `json:",omitempty"`
	Hardware string // a digest of the devices and volumes that the guest knows
	Refused  string `json:",omitempty"` // the nodes that could not load it, separated by spaces
}

// Exists reports whether there is an image, complete or not.
func (m MemoryImage) Exists() bool { return m.VolumeID != "" }

// RefusedBy returns the nodes that could not load the image.
func (m MemoryImage) RefusedBy() []string { return strings.Fields(m.Refused) }

// UserHibernated is the reason of an instance that its owner has hibernated.
var UserHibernated = StateReason{
	Code: "Client.UserInitiatedHibernate", Message: "Client.UserInitiatedHibernate: User initiated hibernate",
}

// ByUser reports whether the owner asked for the state. r may be nil.
func (r *StateReason) ByUser() bool {
	return r != nil && (r.Code == UserInitiated.Code || r.Code == UserHibernated.Code)
}

// maxHibernationMiB is EC2's limit for Linux.
const maxHibernationMiB = 150 << 10

// HibernationObstacle returns why instances of the type cannot hibernate, or "".
func (t Type) HibernationObstacle() string {
	switch {
	case t.MemoryMiB > maxHibernationMiB:
		return "it has more than 150 GiB of memory"
	case t.AutoDisks:
		return "it has instance store volumes"
	case t.Devices.Count > 0:
		return "the state of its PCI devices cannot be saved"
	case t.Hypervisor == Xen:
		return "it runs on Xen"
	}
	return ""
}

// Hibernates reports whether instances of the type can hibernate.
func (t Type) Hibernates() bool { return t.HibernationObstacle() == "" }

// SavingMemory reports whether the instance's node is to save its memory.
func (i *Instance) SavingMemory() bool {
	return i.State == Stopping && i.Hibernation.Image.Exists() && !i.Hibernation.Image.Saved
}

// Resuming reports whether the instance's node is to load its memory.
func (i *Instance) Resuming() bool { return i.State == Pending && i.Hibernation.Image.Saved }

// MemoryTime returns by how much saving or loading its memory extends the deadline of the instance's state.
func (i *Instance) MemoryTime() time.Duration {
	const slowestMiBPerSecond = 20
	d := time.Duration(i.MemoryMiB/slowestMiBPerSecond) * time.Second
	switch {
	case i.SavingMemory() && i.Spot.Interrupted(): // another instance may be waiting for its capacity
		return min(d, SpotNotice)
	case i.SavingMemory(), i.Resuming():
		return d
	}
	return 0
}

// explain adds a failure to a state reason, which may be nil.
func (h Hibernation) explain(r *StateReason) *StateReason {
	const code = "Server.HibernationFailed"
	switch {
	case h.Failure == "":
		return r
	case r == nil:
		return &StateReason{Code: code, Message: code + ": " + h.Failure}
	}
	return &StateReason{Code: r.Code, Message: strings.TrimSuffix(r.Message, ".") + ". " + h.Failure}
}
