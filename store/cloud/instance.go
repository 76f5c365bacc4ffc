package cloud

import (
	"net/netip"
	"slices"
	"time"
)

// An InstanceState is where an instance is in its life, in EC2's words.
type InstanceState string

const (
	Pending      InstanceState = "pending"
	Running      InstanceState = "running"
	Stopping     InstanceState = "stopping"
	Stopped      InstanceState = "stopped"
	ShuttingDown InstanceState = "shutting-down"
	Terminated   InstanceState = "terminated"
)

// Code returns the state's number in the EC2 API.
func (s InstanceState) Code() int64 {
	return map[InstanceState]int64{Pending: 0, Running: 16, ShuttingDown: 32, Terminated: 48, Stopping: 64, Stopped: 80}[s]
}

// AtRest reports whether nothing needs to happen to an instance in this state.
func (s InstanceState) AtRest() bool { return s == Running || s == Stopped || s == Terminated }

var instanceMoves = map[InstanceState][]InstanceState{
	Pending:      {Running, Stopping, ShuttingDown},
	Running:      {Stopping, ShuttingDown, Pending}, // Pending: its node is lost, and it starts on another one
	Stopping:     {Stopped, ShuttingDown},
	Stopped:      {Pending, ShuttingDown},
	ShuttingDown: {Terminated},
}

// An Instance is a virtual machine as its owner sees it, and where it is kept.
type Instance struct {
	ID            string
	AccountID     string
	ReservationID string
	LaunchIndex   int64
	State         InstanceState
	Since         time.Time    // of State
	Reason        *StateReason `json:",omitempty"` // why it is where it is, when that was not asked for
	Late          string       `json:",omitempty"` // what State waits for, once that takes longer than usual
	Launched      time.Time    // the last start, as EC2's launchTime
	Created       time.Time

	ImageID     string
	KernelID    string `json:",omitempty"`
	RamdiskID   string `json:",omitempty"`
	Type        string
	CPUs        int
	MemoryMiB   int
	Arch        string // "x86_64"
	KeyName     string `json:",omitempty"`
	PublicKey   string `json:",omitempty"` // of KeyName, as it was at launch
	UserData    []byte `json:",omitempty"` // on its way into the store; see ec2.UserData
	SealedData  []byte `json:",omitempty"` // the user data of an instance that was stored
	KernelHash  string `json:",omitempty"` // content of KernelID
	RamdiskHash string `json:",omitempty"` // content of RamdiskID
	UEFI        bool   `json:",omitempty"`
	Paravirtual bool   `json:",omitempty"` // as its image
	NoCloud     bool   `json:",omitempty"` // likewise
	RootDevice  string // "/dev/sda1", from the image

	CPUOptions CPUOptions `json:",omitzero"`

	// NestedVirtualization is "enabled" or "disabled" if its owner has chosen either; see Nested.
	NestedVirtualization string `json:",omitempty"`

	// GuestCPU is the ID of the CPU that its node last reported for the guest, or ""; see ec2.CPUByID.
	GuestCPU string `json:",omitempty"`

	Hardware Hardware  `json:",omitzero"`
	Password *Password `json:",omitempty"`

	TPM        bool `json:",omitempty"` // as its image
	SecureBoot bool `json:",omitempty"` // likewise

	// Devices is copied from its type. While it holds a node, the store keeps their addresses there in PCI, with ""
	// for each that is not assigned yet.
	Devices Devices  `json:",omitzero"`
	PCI     []string `json:",omitempty"`

	// InstanceStore says that its root device is on the disk of its node: it runs there until
	// it ends, and can't be stopped.
	InstanceStore bool `json:",omitempty"`

	Service *ServiceGuest `json:",omitempty"` // nil for a tenant's own instance

	VpcID          string
	SubnetID       string
	Zone           string
	PlacementGroup *Membership `json:",omitempty"`           // nil for none
	Tenancy        Tenancy     `json:"HostTenancy,omitzero"` // rows of schema 5 have a string named Tenancy
	PrivateIP      netip.Addr  // of the primary interface
	Interfaces     []string    // ids, by device index
	Volumes        []Mapping   // by device name; the first is the root
	VolumeSlots    int         `json:",omitempty"` // see GuestVolumes

	Node string // where it is placed; "" for nowhere
	Boot uint64 // grows with each start and reboot; see hyper.Machine
	Cut  bool   `json:",omitempty"` // stop without asking the guest (StopInstances Force)

	// Graceful is set while a shutting-down instance waits for its guest to power off.
	// Until then it keeps its disks, network and metadata.
	Graceful bool `json:",omitempty"`

	// EndedByClient says that a client's own call terminated it, so that the safety net need not keep its volumes.
	EndedByClient bool `json:",omitempty"`

	// Fencing says that it was taken from a node, and that the server of its
	// volumes does not refuse that node yet: nobody may start it before.
	Fencing bool `json:",omitempty"`

	// Imaging is the image, or the RootReplacement, for which it is shut down. It starts again where it was, and its
	// owner sees it run.
	Imaging string `json:",omitempty"`

	Relocation *Relocation `json:",omitempty"` // from its node, which is drained

	Profile *ProfileAssociation `json:",omitempty"`

	// TargetState is the lifecycle state to which an Auto Scaling group is taking it. Its metadata shows it.
	TargetState string `json:",omitempty"`

	Spot     Spot        `json:",omitzero"`
	Reserved ReservedUse `json:",omitzero"`

	Hibernation Hibernation `json:",omitzero"`

	// Preempting is set while a pending instance waits for Spot instances to leave its node. No plan lists it yet.
	Preempting bool `json:",omitempty"`

	Vacant bool `json:",omitempty"` // it ends after it was stopped, and what it gave up then may be another's

	ShutdownTerminates   bool `json:",omitempty"` // InstanceInitiatedShutdownBehavior=terminate
	Restored             bool `json:",omitempty"` // from a backup, and not seen running since
	TerminationProtected bool `json:",omitempty"` // DisableApiTermination
	StopProtected        bool `json:",omitempty"` // DisableApiStop
	EbsOptimized         bool `json:",omitempty"`
	Monitoring           bool `json:",omitempty"`
	Metadata             MetadataOptions
	CreditSpec           string    `json:",omitempty"` // "standard" or "unlimited", burstable types only
	ClientToken          string    `json:",omitempty"`
	NoAutoRecovery       bool      `json:",omitempty"` // MaintenanceOptions.AutoRecovery=disabled
	EnaSupport           bool      `json:",omitempty"` // from the image; see Hardware
	NoReservation        bool      `json:",omitempty"` // CapacityReservationPreference=none
	SriovNetSupport      bool      `json:",omitempty"` // a label for clients
	Hypervisor           string    `json:",omitempty"` // KVM or Xen, of its node; the API says HypervisorType
	StatusSince          time.Time // when its status checks last changed
	Impaired             bool      `json:",omitempty"` // its node is not heard of
	Paused               Pause     `json:",omitempty"` // as its node last reported
	FailedBoot           uint64    `json:",omitempty"` // see Unresponsive
	Unstartable          bool      `json:",omitempty"` // its guest is gone, and so is a volume's data or a PCI device
	RecoverFrom          time.Time `json:",omitzero"`  // the StatusSince of an outage in which an alarm asked for recovery

	MigratesVolumes bool `json:",omitempty"` // see AwaitsVolumes
}

// Recovers reports whether the instance's owner wants it to fail over from its unreachable node.
func (i *Instance) Recovers() bool {
	return !i.NoAutoRecovery || !i.RecoverFrom.IsZero() && i.RecoverFrom.Equal(i.StatusSince)
}

// Unresponsive reports whether the guest fails its instance status check even if its host is healthy. FailedBoot
// lasts until the guest responds again, or until the next Boot.
func (i *Instance) Unresponsive() bool {
	return i.State == Running && (i.Unstartable || i.FailedBoot != 0 && i.FailedBoot == i.Boot)
}

// SetResponsive records the result of the instance status check in this Boot.
func (i *Instance) SetResponsive(responsive bool, now time.Time) {
	if failed := i.FailedBoot == i.Boot; failed != responsive {
		return
	}
	if i.FailedBoot = 0; !responsive {
		i.FailedBoot = i.Boot
	}
	if !i.Impaired {
		i.StatusSince = now
	}
}

// A Pause is why the guest of a running instance stands still, or "".
type Pause string

// The reasons. Nodes send them, and they are stored.
const (
	PausedDiskFull  Pause = "disk-full"  // by the hypervisor, because the node's disk has no space for its local disks
	PausedOverShare Pause = "over-share" // by its node, whose disk is nearly full; see QuotaDiskShare
	PausedNoLease   Pause = "no-lease"   // by its node, which cannot reach a head
)

// A Relocation takes an instance from its node to another one.
type Relocation struct {
	// To is the node where it goes on while it runs, which has the room for it; "": none yet.
	To string `json:",omitempty"`

	// Restart says that it is shut down, and started again where there is room.
	Restart bool `json:",omitempty"`

	Since time.Time
	Sent  int     `json:",omitempty"` // MiB of its memory, some of it again
	Not   []Other `json:",omitempty"` // nodes that could not take it while it runs
	Stays string  `json:",omitempty"` // why it is where it is; "" while something is done about that
}

// Next returns the node where the instance goes on while it runs, "" for none.
func (i *Instance) Next() string {
	if i.Relocation == nil || !i.Holds() {
		return ""
	}
	return i.Relocation.To
}

// PercentSent returns about how much of its memory is on the Next node: what the guest has never
// used is not sent, and what it changes is sent again.
func (i *Instance) PercentSent() int64 {
	if i.Next() == "" {
		return 0
	}
	return int64(min(100*i.Relocation.Sent/max(i.MemoryMiB, 1), 99))
}

// Restarts reports whether the instance is shut down only to start on another node.
func (i *Instance) Restarts() bool { return i.Relocation != nil && i.Relocation.Restart }

// A StateReason says why an instance is in its state, in EC2's codes
// ("Server.InternalError", "Client.UserInitiatedShutdown", …).
type StateReason struct {
	Code, Message string
	Detail        string `json:",omitempty"` // what happened on its host: for the cloud's operator, not for its owner
}

// UserInitiated is the reason of what the owner of an instance asked for.
var UserInitiated = StateReason{
	Code: "Client.UserInitiatedShutdown", Message: "Client.UserInitiatedShutdown: User initiated shutdown",
}

// A Mapping is a volume at a device name of an instance.
type Mapping struct {
	Device              string
	VolumeID            string
	Attached            time.Time
	DeleteOnTermination bool

	// Virtual is its name when it is of instance store, "ami" for the root device.
	Virtual string `json:",omitempty"` // "ephemeral0"

	// Slot is its place among the guest's disks, from 1 on; 0: that in the list.
	Slot int `json:",omitempty"`

	// Virtio is set if it was hot-plugged into an instance with emulated hardware; see Instance.OnSATA.
	Virtio bool `json:",omitempty"`
}

// At returns the place among the guest's disks of the n-th mapping.
func (m *Mapping) At(n int) int {
	if m.Slot > 0 {
		return m.Slot - 1
	}
	return n
}

// MetadataOptions say how an instance may ask for its metadata.
type MetadataOptions struct {
	Tokens   string // "optional" or "required"
	Endpoint string // "enabled" or "disabled"
	HopLimit int64  // 1 … 64
	IPv6     string // "disabled" or "enabled"
	Tags     string // "disabled" or "enabled"
}

// DefaultMetadataOptions are those of an instance that asks for none.
var DefaultMetadataOptions = MetadataOptions{
	Tokens:   "optional",
	Endpoint: "enabled",
	HopLimit: 1,
	IPv6:     "disabled",
	Tags:     "disabled",
}

// Move changes the state, or says why it may not.
func (i *Instance) Move(to InstanceState, now time.Time) error {
	if !slices.Contains(instanceMoves[i.State], to) {
		return Faultf("IncorrectInstanceState", "The instance '%s' is %s and cannot become %s.", i.ID, i.State, to)
	}
	if to == Stopping || to == ShuttingDown {
		i.Hibernation.Failure = ""
	}
	i.Vacant = i.State == Stopped && to == ShuttingDown
	i.State, i.Since, i.Late, i.Graceful, i.Preempting = to, now, "", false, false
	i.Paused = ""
	return nil
}

// CheckStop returns the Fault of an instance that can't be stopped.
func (i *Instance) CheckStop() error {
	if i.InstanceStore {
		return Faultf("UnsupportedOperation",
			"The instance '%s' does not have an 'ebs' root device type and cannot be stopped.", i.ID)
	}
	return nil
}

// AwaitsVolumes reports whether the instance's start waits for the migration of its node-local volumes.
func (i *Instance) AwaitsVolumes() bool { return i.State == Pending && i.MigratesVolumes }

// LateGuest is what an instance waits for whose guest takes its time.
const LateGuest = "the guest OS has not shut down yet"

// Why returns why the instance is in its state, and what that still waits for
// if it takes longer than usual; nil when there is nothing to say. It is for the
// cloud's operator: see ForOwner.
func (i *Instance) Why() *StateReason {
	if i.Reason == nil || i.Reason.Detail == "" {
		return i.why(i.Reason, i.Late)
	}
	return i.why(&StateReason{Code: i.Reason.Code, Message: i.Reason.Message + " " + i.Reason.Detail}, i.Late)
}

// ForOwner returns what of Why the owner of the instance is told: nothing of hosts.
func (i *Instance) ForOwner() *StateReason {
	late := i.Late
	if late != "" && late != LateGuest {
		late = "it takes longer than usual"
	}
	return i.why(i.Reason, late)
}

func (i *Instance) why(reason *StateReason, late string) *StateReason {
	reason = i.Hibernation.explain(reason)
	switch {
	case late == "":
		return reason
	case reason == nil:
		return &StateReason{Code: string(i.State), Message: string(i.State) + ": " + late}
	}
	return &StateReason{Code: reason.Code, Message: reason.Message + " (" + string(i.State) + ": " + late + ")"}
}

// Ending reports whether the instance is over, or on its way there.
func (i *Instance) Ending() bool { return i.State == ShuttingDown || i.State == Terminated }

// Holds reports whether the instance occupies its node: CPU, memory and addresses.
func (i *Instance) Holds() bool {
	return i.Node != "" && (i.State != Stopped || i.Imaging != "") && i.State != Terminated && !i.Vacant
}

// UUID returns the UUID of the instance's machine. It starts with ec2, by
// which guests recognise EC2 (docs: "Identify EC2 instances"), and holds the
// 17 digits of the id: ec2xxxxx-xxxx-4xxx-8xxx-xxxx........ .
func (i *Instance) UUID() string { return UUIDOf(i.ID) }

// UUIDOf returns the machine UUID of the instance with this id.
func UUIDOf(id string) string {
	h := id[len("i-"):]
	for len(h) < 17 {
		h += "0"
	}
	return "ec2" + h[0:5] + "-" + h[5:9] + "-4" + h[9:12] + "-8" + h[12:15] + "-" + h[15:17] + h[0:10]
}
