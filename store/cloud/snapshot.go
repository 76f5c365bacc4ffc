package cloud

import (
	"cmp"
	"slices"
	"time"
)

// States of a snapshot, in EC2's words.
const (
	SnapshotPending   = "pending"
	SnapshotCompleted = "completed"
	SnapshotError     = "error"
)

// A Snapshot is the content of a disk at one time. Importing a disk makes one, of which
// Hash names the file; those of volumes are kept in blocks, by their id.
type Snapshot struct {
	ID          string
	AccountID   string
	State       string
	Hash        string   `json:",omitempty"`
	VolumeID    string   `json:",omitempty"`
	CopyOf      string   `json:",omitempty"` // what a pending copy is of; see Content
	Zone        string   `json:",omitempty"` // of the volume
	Group       string   `json:",omitempty"` // of snapshots that have one instant
	Frozen      bool     `json:",omitempty"` // it has its instant: what is written now is not in it
	Percent     int64    `json:",omitempty"` // of a pending one
	Public      bool     `json:",omitempty"` // everybody may make volumes of it
	Hidden      bool     `json:",omitempty"` // Public has no effect, because the account blocks all sharing
	ShareWith   []string `json:",omitempty"` // accounts that may
	Why         string   `json:",omitempty"` // it is in the state SnapshotError
	SizeGiB     int64    // rounded up
	SizeBytes   int64    // virtual
	Description string   `json:",omitempty"`
	Created     time.Time

	Key       []byte `json:",omitempty"` // sealed; what it has is encrypted by that
	KMSKey    string `json:",omitempty"` // the ARN of the KMS key that wraps Key; "" if the store's key seals it
	PlainCopy bool   `json:",omitempty"` // what CopyOf names is not

	KeyByAlias bool `json:",omitempty"` // see DiskKey

	Service string `json:",omitempty"` // as its volume's

	Vendor Vendor `json:",omitzero"` // of one that the operator published

	Direct *DirectWrite `json:",omitempty"` // of one that EBS's direct APIs write

	Lock     *SnapshotLock `json:",omitempty"`
	Recycled *Recycled     `json:",omitempty"` // set while it is in the Recycle Bin
}

// A DirectWrite is how a snapshot comes about that clients write block by block.
type DirectWrite struct {
	Parent  string        `json:",omitempty"` // a snapshot, which it begins with
	Timeout time.Duration // since the last block; then it is given up
	Until   time.Time

	// Recorded is set if the store lists the blocks that were put. With a parent or encryption, the content cannot.
	Recorded bool `json:",omitempty"`
}

// Encrypted reports whether what the snapshot has is encrypted.
func (s *Snapshot) Encrypted() bool { return s.Key != nil }

// Owner returns the owner that EC2 reports.
func (s *Snapshot) Owner() Vendor { return OwnerOf(s.AccountID, s.Vendor) }

// IsPublic reports whether every account may use the snapshot.
func (s *Snapshot) IsPublic() bool { return s.Public && !s.Hidden }

// VisibleTo reports whether account may see the snapshot, and make volumes of it.
func (s *Snapshot) VisibleTo(account string) bool {
	return s.Recycled == nil && (s.AccountID == account || s.IsPublic() || slices.Contains(s.ShareWith, account))
}

// AtWork reports whether it is still being made.
func (s *Snapshot) AtWork() bool { return s.State == SnapshotPending }

// IsCopy reports whether the snapshot's blocks were copied from another snapshot or from an
// imported file.
func (s *Snapshot) IsCopy() bool { return s.Frozen && s.VolumeID == "" && s.Hash == "" }

// Needs returns the hash of the file that the snapshot's content is in, or is being made of.
func (s *Snapshot) Needs() string {
	if s.PlainCopy && s.AtWork() {
		return s.CopyOf
	}
	return s.Hash
}

// Content returns what names the snapshot's content.
func (s *Snapshot) Content() string { return cmp.Or(s.Hash, s.ID) }
