package plan

import "eucad/hyper"

// A MemoryImage is where a machine's memory is saved if its Power is Off, and loaded from if that is On. While the plan
// has one, the node neither shuts the guest down nor boots it. It reports a failure, and the front end decides.
type MemoryImage struct {
	Disk hyper.Disk
	Key  []byte // nil if it cannot be decrypted

	// KeyOmitted is set in the plan that a node saves. The full plan that begins its next session has the key.
	KeyOmitted bool `json:",omitempty"`
}

// A MemoryOutcome is what became of a MemoryImage. A guest that has resumed is simply reported as running.
type MemoryOutcome string

// The outcomes. The front end takes one that it does not know for MemoryFailed.
const (
	MemorySaved        MemoryOutcome = "saved"
	MemoryNoGuest      MemoryOutcome = "no-guest"     // the guest had ended, or was rebooting
	MemoryStalled      MemoryOutcome = "stalled"      // the volume server does not answer, as when it is full
	MemoryFrozen       MemoryOutcome = "frozen"       // the guest agent does not thaw the file systems
	MemoryUsed         MemoryOutcome = "used"         // the volume has no image any more
	MemoryDamaged      MemoryOutcome = "damaged"      // the image is missing, or fails authentication
	MemoryIncompatible MemoryOutcome = "incompatible" // the image is intact, and another node may be able to load it
	MemoryFailed       MemoryOutcome = "failed"
)

// A MemoryStatus reports the outcome for the image in a volume.
type MemoryStatus struct {
	VolumeID string
	Outcome  MemoryOutcome
	Err      string `json:",omitempty"` // for operators
}

// memoryImage returns the image that the instance's node works on, without its key, or nil.
func memoryImage(r InstanceRows) *MemoryImage {
	i := &r.Instance
	if !i.SavingMemory() && !i.Resuming() {
		return nil
	}
	image := &MemoryImage{Disk: hyper.Disk{ID: i.Hibernation.Image.VolumeID}} // even if the volume's row is damaged
	for _, v := range r.Volumes {
		if v.ID == image.Disk.ID {
			image.Disk = disk("", v)
		}
	}
	return image
}
