package cloud

import (
	"time"
)

// A ServiceGuest is what makes an instance one that eucad runs for a service. It belongs to its tenant's companion
// account, and boots from packs. Unless it is Durable, it has only a scratch disk, and is replaced rather than moved.
type ServiceGuest struct {
	Tenant   string // the account that it works for
	Service  string // "lambda", "rds"
	Resource string `json:",omitempty"` // the ARN of what it serves; "" while it is a spare

	// Durable says that it has a volume. It then migrates and fails over like any instance, and outlives front ends.
	Durable bool `json:",omitempty"`

	Pack  string        `json:",omitempty"` // its runtime; "" if it needs only BasePack
	Disks []ServiceDisk `json:",omitempty"`
}

// Disposable reports whether i is a service guest that holds no data.
func (i *Instance) Disposable() bool { return i.Service != nil && !i.Service.Durable }

// ServiceGuestType is the instance type of all service guests, whatever their size.
const ServiceGuestType = "service"

// A ServiceDisk is a read-only disk of a service guest.
type ServiceDisk struct {
	Serial string // by which the guest finds it
	Hash   string
}

// The packs that every service guest has. Only the front end makes SupervisorPack, of its own binary.
const (
	BasePack       = "base"
	SupervisorPack = "supervisor"
)

// A Pack is read-only software for service guests. Its files are images that no account can see.
type Pack struct {
	Name    string // "python3.13"
	Version string // "3.13.5"
	Built   time.Time

	Image          PackFile // a file system
	Kernel, Initrd PackFile `json:",omitzero"` // of BasePack
}

// A PackFile is one of the files of a Pack.
type PackFile struct {
	Hash      string
	SizeBytes int64
}

// companionSuffix has a character that no tenant's name can have.
const companionSuffix = "+services"

// CompanionName returns the name of the account that owns a tenant's service guests.
func CompanionName(tenant string) string { return tenant + companionSuffix }

// OfServiceGuest reports whether the interface is a tenant's, and attached to a guest of its companion.
func (n *Interface) OfServiceGuest() bool { return n.Manager != "" && n.InstanceID != "" }
