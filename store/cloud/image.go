package cloud

import (
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"eucad/store/base/lazy"
)

// An Image is an AMI, or a kernel (AKI) or ramdisk (ARI) for one.
type Image struct {
	ID          string
	AccountID   string // "" if the operator published it
	Vendor      Vendor `json:",omitzero"`
	Name        string
	Description string `json:",omitempty"`
	Type        string // "machine", "kernel", "ramdisk"
	Arch        string // "x86_64"
	State       string // ImagePending, …
	RootDevice  string // "/dev/sda1"
	KernelID    string `json:",omitempty"`
	RamdiskID   string `json:",omitempty"`
	UEFI        bool   `json:",omitempty"`
	Paravirtual bool   `json:",omitempty"` // made for Xen, and runs nowhere else
	Hash        string // of the content: names the file in the object store

	TPM      bool   `json:",omitempty"` // each of its instances gets a new TPM 2.0
	UEFIData []byte `json:",omitempty"` // their first UEFI variables; see uefi.Decode

	// InstanceStore has instances boot from the disks of their nodes, by Hash, and not from a
	// volume of a snapshot.
	InstanceStore bool `json:",omitempty"`

	SizeBytes   int64  // virtual
	Source      string `json:",omitempty"` // ImageLocation
	Mappings    []ImageMapping
	Public      bool     `json:",omitempty"`
	LaunchTo    []string `json:",omitempty"` // accounts that may launch it
	EnaSupport  bool     `json:",omitempty"`
	ImdsSupport string   `json:",omitempty"` // "v2.0" demands tokens
	Created     time.Time

	SriovNetSupport bool   `json:",omitempty"` // a label for clients
	BootMode        string `json:",omitempty"` // as registered, if UEFI does not tell: BootModeUnset or "uefi-preferred"
	SourceImageID   string `json:",omitempty"` // what it was copied from, or what its instance was launched from

	NoCloud bool   `json:",omitempty"` // its cloud-init ignores the metadata service, and needs a seed disk
	SSHUser string `json:",omitempty"` // as its catalog entry says

	Hardware Hardware `json:",omitzero"`

	// Only a published image has these.
	Origin          string `json:",omitempty"` // catalog entry and checksum of the file that was pulled
	PublicParameter string `json:",omitempty"` // a public SSM parameter that names it

	Instance   string    `json:",omitempty"` // that it is made of
	Restart    bool      `json:",omitempty"` // that was shut down for it, and is to start again
	SnapTags   []Tag     `json:",omitempty"` // of the snapshots that are yet to be made
	Why        string    `json:",omitempty"` // it has failed
	Deprecated time.Time `json:",omitzero"`
	Protected  bool      `json:",omitempty"` // it can't be deregistered

	Cooldown       bool      `json:",omitempty"` // disabling Protected sets ProtectedUntil
	ProtectedUntil time.Time `json:",omitzero"`

	Recycled *Recycled `json:",omitempty"` // set while it is in the Recycle Bin

	Pack *Pack `json:",omitempty"` // if it is the file system of one
}

// PackFilePrefix begins the names of the images that are files of packs. No other image can have it.
const PackFilePrefix = "pack:"

// OfPack reports whether the image is a file of a pack.
func (m *Image) OfPack() bool { return strings.HasPrefix(m.Name, PackFilePrefix) }

// States of an image, in EC2's words.
const (
	ImagePending   = "pending"
	ImageAvailable = "available"
	ImageDisabled  = "disabled"
	ImageFailed    = "failed"
)

// BootModeUnset is the BootMode of an image that was registered without one. It boots by BIOS.
const BootModeUnset = "unset"

// An ImageMapping is a block device that an image brings.
type ImageMapping struct {
	Device              string
	SnapshotID          string `json:",omitempty"`
	VolumeID            string `json:",omitempty"` // that the snapshot has yet to be made of
	SizeGiB             int64
	DeleteOnTermination bool
	VolumeType          string
	IOPS                int64  `json:",omitempty"`
	Throughput          int64  `json:",omitempty"`
	NoDevice            bool   `json:",omitempty"`
	Virtual             string `json:",omitempty"` // "ephemeral0"
	Encrypted           bool   `json:",omitempty"`
	KMSKey              string `json:",omitempty"` // of a blank volume: an ARN, alias/aws/ebs, or "" for the default
}

// imagePrefixes are those of ids, by an image's type.
var imagePrefixes = map[string]string{"machine": "ami", "kernel": "aki", "ramdisk": "ari"}

// ImagePrefix returns how ids of images of that type begin; "": there is no such type.
func ImagePrefix(kind string) string { return imagePrefixes[kind] }

// Boots returns the content of m for one that boots with it as its kernel or ramdisk.
func (m *Image) Boots(kind string) (hash string, err error) {
	if m.Type != kind || m.State != "available" {
		return "", Faultf("InvalidAMIID.Unavailable", "The image ID '%s' is not an available %s image.", m.ID, kind)
	}
	return m.Hash, nil
}

// imageName is what EC2 allows as an AMI's name (RegisterImage in its API reference).
var imageName = lazy.Regexp(`^[A-Za-z0-9()\[\] ./\-'@_]{3,128}$`)

const maxImageText = 255 // characters of a description, as on EC2

// Check returns a Fault when name, boot mode or description are not what EC2 allows.
func (m *Image) Check() error {
	if !imageName.MatchString(m.Name) {
		return Faultf("InvalidAMIName.Malformed",
			"AMI names must be between 3 and 128 characters long, and may contain letters, numbers, '(', ')', "+
				"'.', '-', '/' and '_'")
	}
	if err := m.CheckFirmware(m.KernelID); err != nil {
		return err
	}
	if m.Paravirtual && m.Hardware != (Hardware{}) {
		return Faultf("InvalidParameterCombination", "Windows and emulated hardware require an hvm image.")
	}
	if m.Paravirtual && m.UEFI {
		return Faultf("InvalidParameterCombination",
			"The boot mode uefi requires an hvm image: a paravirtual image has no firmware.")
	}
	if IsCDROM(m.RootDevice) {
		return Faultf("InvalidParameterValue", "The root device cannot be the CD-ROM %s.", m.RootDevice)
	}
	return m.Describe(m.Description)
}

// Describe sets the description, or returns a Fault when it is too long.
func (m *Image) Describe(text string) error {
	if utf8.RuneCountInString(text) > maxImageText {
		return Faultf("InvalidParameterValue", "The description is longer than %d characters.", maxImageText)
	}
	m.Description = text
	return nil
}

// MatchFirmware sets UEFI for a disk that only UEFI can boot, unless a boot mode was requested.
// It returns a sentence for the importer if it did so, or if the disk cannot boot as requested.
func (m *Image) MatchFirmware(noBIOS, noUEFI, requested bool) (notice string) {
	switch {
	case m.KernelID != "" || m.Paravirtual: // no firmware reads the disk
	case m.UEFI && noUEFI:
		return "The boot mode is uefi, but the disk has no EFI system partition: instances will probably not boot."
	case m.UEFI || !noBIOS:
	case noUEFI:
		return "The disk has neither BIOS boot code nor an EFI system partition: instances need a kernel image to boot."
	case requested:
		return "The boot mode is legacy-bios, but the disk boots only with UEFI: instances will probably not boot."
	default:
		m.UEFI = true
		return "The disk boots only with UEFI, so the boot mode is uefi."
	}
	return ""
}

// Owner returns the owner that EC2 reports.
func (m *Image) Owner() Vendor { return OwnerOf(m.AccountID, m.Vendor) }

// VisibleTo reports whether account may see and launch the image.
func (m *Image) VisibleTo(account string) bool {
	return m.Recycled == nil && (m.AccountID == account || m.Public || slices.Contains(m.LaunchTo, account))
}

// NeedsSnapshot reports whether a snapshot has yet to be made of the image's content.
func (m *Image) NeedsSnapshot() bool {
	return m.Type == "machine" && !m.InstanceStore && len(m.Mappings) == 0
}
