package cloud

import (
	"strings"
	"time"
)

// States of a Transfer, in EC2's words.
const (
	TransferActive    = "active"
	TransferCompleted = "completed"
	TransferDeleted   = "deleted" // it failed, or was cancelled: Message says which
)

// Prefixes of a Transfer's id, which say what it does.
const (
	ImportSnapshot = "import-snap"
	ImportImage    = "import-ami"
	ExportImage    = "export-ami"
)

// A Transfer makes a snapshot or an image of an object in S3, or an object of an image.
type Transfer struct {
	ID          string
	AccountID   string
	State       string
	Percent     int64
	Message     string    `json:",omitempty"` // what it does just now, or why it ended
	Description string    `json:",omitempty"`
	Bucket, Key string    // of the object
	Format      string    `json:",omitempty"` // RAW, VMDK, …
	Began       time.Time `json:",omitzero"`  // its first try
	Ended       time.Time `json:",omitzero"`

	Encrypt    bool   `json:",omitempty"`
	KMSKey     string `json:",omitempty"` // as in DiskKey
	SizeBytes  int64  `json:",omitempty"` // of the object that came
	SnapshotID string `json:",omitempty"` // that was made
	ImageID    string `json:",omitempty"` // that was made, that waits for its content, or that goes out
	Arch       string `json:",omitempty"` // of an image
	UEFI       bool   `json:",omitempty"`
	BIOS       bool   `json:",omitempty"` // the request named legacy-bios

	Hardware HardwareChoice `json:",omitzero"`
	More     []TransferDisk `json:",omitempty"` // the further disk containers; at the end, all disks but the root
	Hashes   []string       `json:",omitempty"` // of the files that an active import has stored so far
}

// A TransferDisk is a disk of an imported image.
type TransferDisk struct {
	Bucket, Key string
	Format      string `json:",omitempty"`
	Device      string
	SizeBytes   int64  `json:",omitempty"` // of the object
	SnapshotID  string `json:",omitempty"`
}

// Is reports whether the transfer does what a prefix says.
func (t *Transfer) Is(prefix string) bool { return strings.HasPrefix(t.ID, prefix+"-") }
