package cloud

import "time"

// A RootReplacement gives an instance another root volume: that is made, the instance is shut
// down, has it in place of the old one, and starts again. EC2 calls it a task.
type RootReplacement struct {
	ID         string
	AccountID  string
	InstanceID string
	State      string // ReplacePending, …
	ImageID    string `json:",omitempty"` // that the new volume is of; "": SnapshotID alone says it
	SnapshotID string
	UEFI       bool   `json:",omitempty"` // how ImageID boots
	EnaSupport bool   `json:",omitempty"` // what it says
	NoCloud    bool   `json:",omitempty"` // likewise
	VolumeID   string // the new volume
	Existing   bool   `json:",omitempty"` // the owner brought VolumeID, so it stays if this fails
	Old        string // the volume that the instance had
	OldOf      string `json:",omitempty"` // the snapshot that Old was made of
	DeleteOld  bool   `json:",omitempty"`
	Started    time.Time
	Ended      time.Time `json:",omitzero"`

	Hardware Hardware `json:",omitzero"` // of ImageID
}

// States of a RootReplacement, in EC2's words.
const (
	ReplacePending    = "pending"     // the new volume is being made
	ReplaceInProgress = "in-progress" // the instance is shut down for it, or starts again
	ReplaceSucceeded  = "succeeded"
	ReplaceFailed     = "failed" // the instance, or the new volume, was ended meanwhile
)

// AtWork reports whether there is yet something to do.
func (r *RootReplacement) AtWork() bool {
	return r.State == ReplacePending || r.State == ReplaceInProgress
}
