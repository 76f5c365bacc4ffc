// Package hyper runs virtual machines.
//
// It knows machines, disks and taps; it knows nothing of accounts, VPCs or
// prices. The packages below it each drive one kind of hypervisor, and
// hypertest holds the one suite that all of them must pass.
package hyper

import (
	"context"
	"errors"
	"image"
	"io"
	"time"

	"eucad/store/base/cpumodel"
)

// ErrInvalid is in the chain of an error that trying again will not mend: the
// machine as described cannot be (an image that is no image, a disk smaller
// than its base).
var ErrInvalid = errors.New("invalid machine")

// A Refusal is in the chain of an error whose cause the machine's owner may be told: it says
// nothing of the host's files, or of other machines.
type Refusal string

func (r Refusal) Error() string { return string(r) }

// A Power says what a machine should be doing.
type Power string

const (
	On  Power = "on"  // running
	Off Power = "off" // asked to shut down by ACPI; its disks stay
	Cut Power = "cut" // stopped at once, as if the plug were pulled; its disks stay
)

// A Machine is everything a hypervisor must know to run one guest.
type Machine struct {
	ID    string // names everything made for it: "i-" and 17 hex digits
	UUID  string // of the domain and in the guest's SMBIOS, lower case; also its SMBIOS serial number
	Power Power

	// Boot grows each time the machine is to start afresh or to be reset. A
	// driver that runs the machine with a lower Boot resets it, once.
	Boot uint64

	CPUs      int
	Threads   int `json:",omitempty"` // per core, a divisor of CPUs; 0 means 1. Xen ignores it.
	MemoryMiB int
	UEFI      bool   // boot by OVMF rather than BIOS
	Kernel    string // path of a kernel to boot directly; "" boots the first disk
	Initrd    string // path, with Kernel only
	Cmdline   string // with Kernel only
	Disks     []Disk // the first is the root disk
	NICs      []NIC
	Meta      []byte // kept with the domain, so that a lost store can be rebuilt; JSON
	Shares    Shares `json:",omitzero"`

	// MachineType is the version of the virtual hardware that it starts with, one of the
	// Host's MachineTypes; "" for the newest.
	MachineType string `json:",omitempty"`

	// Baseline is the CPU that it starts with if the Host's CPUModel is cpumodel.Common. Its node fills it in.
	Baseline cpumodel.CPU `json:"-"`

	// DedicatedCPUs is how many CPUs it has to itself on a host that dedicates cores; with 0 it shares them there too.
	DedicatedCPUs int `json:",omitempty"`

	// Nested lets it run a hypervisor. Its state then cannot be sent or saved.
	Nested bool `json:",omitempty"`

	// PCI are the addresses of the host's devices that it gets when it starts, each reset and with its whole IOMMU
	// group. It does not start without all of them, and its state cannot be sent or saved.
	PCI []string `json:",omitempty"`

	// MaxDevices is how many disks and NICs together it may come to have while it runs; 0: unknown.
	MaxDevices int `json:",omitempty"`

	// NVRAM are the UEFI variables that it had on another host; see NVRAMReader.
	NVRAM []byte `json:",omitempty"`

	// SecureBoot demands NVRAM, at first in EC2's format, and firmware that enforces the keys in it.
	SecureBoot bool `json:",omitempty"`

	// TPM gives it a TPM 2.0. It then needs TPMStart to be started or received.
	TPM      bool      `json:",omitempty"`
	TPMStart *TPMStart `json:"-"`

	// Seed, if set, is attached when the machine starts.
	Seed *Seed `json:",omitempty"`

	// Setup, if set, is given to the guest when the machine starts.
	Setup *Setup `json:",omitempty"`

	Hardware Hardware `json:",omitzero"`

	Service *Service `json:",omitempty"` // nil for a tenant's own instance

	// Paravirtual says that its system is made for Xen, and boots without a PC's firmware.
	Paravirtual bool `json:",omitempty"`

	// Leaving are disks of a volume server that it is not to have any more, and may have still.
	// A guest lets go of none before it has an answer to all that it has asked of it.
	Leaving []Disk `json:",omitempty"`
}

// Shares say what a Machine may take of its host. A driver heeds them when it starts
// the machine, as far as it can; zero values bound nothing.
type Shares struct {
	CPU       int  // what it is due when others want the CPUs, too, in hundredths of one
	DiskBytes Pace // read and written by all its disks
	DiskOps   Pace // reads and writes of all its disks
}

// A Pace is so many a second: for as long as one likes, and at best, for half an hour
// once in a while.
type Pace struct{ Steady, Best uint64 }

// A Disk is a block device of a Machine.
type Disk struct {
	ID        string // volume id; its serial number in the guest is the id without the dash
	Path      string // on the host; made by Apply when it is not there
	Format    string // "qcow2" or "raw"; never guessed
	Base      string // path of the immutable qcow2 the disk is an overlay of, or ""
	SizeBytes int64  // at least the base's
	Target    string // "vda", "vdb", …: its place in the guest; on Xen with an x before it

	Drive Drive `json:",omitempty"`

	// MustExist forbids creating the file: the disk has existed, and a new one would hide its loss.
	MustExist bool `json:",omitempty"`

	// Epoch is that of the host's lease on the disk at its volume server,
	// which refuses older ones; 0 for a disk that is a file of this host.
	// Of others Path is the socket where the server speaks NBD, Format is "raw",
	// and Base names what the server makes the disk of.
	Epoch uint64 `json:",omitempty"`

	// Lease names that lease where the machine has one of its own, for others have the disk,
	// too; "": it is the disk's, and no other machine has that.
	Lease string `json:",omitempty"`

	// Server is the host that serves a disk of a shared pool. "" is this host if it has a server of that pool, and
	// otherwise the zone's first server.
	Server string `json:",omitempty"`

	// Encrypted has the server encrypt it, and PlainBase says that what it is made of is
	// not encrypted. No host but the server's has the key.
	Encrypted bool `json:",omitempty"`
	PlainBase bool `json:",omitempty"`

	// What it may take beside what Shares say of all disks; only of those with an Epoch.
	Bytes Pace `json:",omitzero"`
	Ops   Pace `json:",omitzero"`
}

// A NIC joins a Machine to a tap device that the host's network made. Xen makes a device
// of that name itself, a vif, which is there and down when Apply returns.
type NIC struct {
	Tap string // exists, in the host's network namespace, when Apply starts the machine
	MAC string
	MTU int

	Queues int // of packets, each for a CPU of its own; 0 is 1. The tap is made for several, or for one.
}

// A State is what a driver sees a machine do.
type State string

const (
	Absent   State = "absent"  // not known here
	Stopped  State = "stopped" // known, not running
	Running  State = "running"
	Crashed  State = "crashed"  // the guest or its emulator died
	ShutDown State = "shutdown" // the guest powered itself off, asked or not

	// Still is a machine whose state was sent to another host, or has come from one. It
	// goes on, as if nothing had been, when Apply is to have it On.
	Still State = "still"
)

// A Status is what a Driver sees of one machine.
type Status struct {
	ID    string
	State State
	Boot  uint64 // of the machine as last started
	Since time.Time
	Meta  []byte

	// Paused is true from Driver.Pause until Driver.Resume. State stays as it was.
	Paused bool

	// Due says of an event that the machine may need Apply, as one does on Xen whose guest reboots.
	Due bool

	// Volumes are the ids of the disks that it was last given of a volume server; List tells them.
	Volumes []string

	Service, Disposable bool // as its Machine says; List tells them

	CPU *cpumodel.CPU // drivers leave it nil; see CPUReporter
}

// A Driver runs Machines on one host. Its methods may be called at once from
// several goroutines, are idempotent, and respect their context.
type Driver interface {
	// Apply makes m as described: its disks exist with at least their size,
	// and it runs or not as m.Power says. It returns once the hypervisor has
	// the machine running (On), has been told to shut it down (Off), or has
	// none of it left running (Cut). A machine that ran with this Boot and
	// then shut itself down or crashed is not started again, unless the host
	// itself went down meanwhile.
	Apply(ctx context.Context, m Machine) error

	// Halt asks a guest to shut down because its host does, or with force cuts its
	// power. However the guest then ends, the machine is Stopped, so the next Apply
	// with On starts it again. A booting guest misses the request: callers repeat it.
	// A machine that does not run is no error.
	Halt(ctx context.Context, id string, force bool) error

	// Pause freezes a guest, which keeps its memory. It works while the guest's volume
	// server does not answer, and outlives the driver. Until Resume, the only changes
	// allowed are Apply with Cut, Halt with force, and Remove. A machine that does not
	// run is no error, for Pause or for Resume.
	Pause(ctx context.Context, id string) error

	// Resume lets a paused guest run again.
	Resume(ctx context.Context, id string) error

	// Send writes to w what Receive needs on another host to go on with a machine that
	// runs. That goes on meanwhile, and is Still when Send returns. When it fails the
	// machine runs, unless eucad or libvirt is killed; then Apply has it go on.
	Send(ctx context.Context, id string, w io.Writer) error

	// Receive makes m, whose disks are all at a volume server, of what Send writes on
	// another host. m is Still when it returns. When it fails, nothing runs; where trying
	// again will not mend that, the error is ErrInvalid.
	Receive(ctx context.Context, m Machine, r io.Reader) error

	// Hibernate is Send for a guest that is paused first, so that it writes each page once.
	Hibernate(ctx context.Context, id string, w io.Writer) error

	// Restore is Receive for what Hibernate wrote, on any host. The guest continues as m.Boot. Restore reads r to its
	// end before the guest can run, and does not if it refuses the guest.
	Restore(ctx context.Context, m Machine, r io.Reader) error

	// SyncClock sets the clock of a guest that has resumed. It waits for the guest's agent until ctx ends.
	// The error is ErrAgentFailed if the agent refuses.
	SyncClock(ctx context.Context, id string) error

	// Remove stops the machine at once and deletes its disks and all that
	// was made for it. A machine that is not there is no error.
	Remove(ctx context.Context, id string) error

	// List reports every machine that this driver made, running or not.
	List(ctx context.Context) ([]Status, error)

	// Events calls f, one call at a time, with each change of a machine's
	// state, until ctx ends. A Status with an empty ID says that events may
	// have been lost and List should be read. It outlives a restart of the
	// hypervisor's daemon.
	Events(ctx context.Context, f func(Status)) error

	// Console returns the last bytes (at most 64 KiB) the guest wrote to its
	// first serial port, and when. It keeps answering after the machine has stopped.
	Console(ctx context.Context, id string) ([]byte, time.Time, error)

	// Screenshot returns what the display of a running guest shows. With wake a key is
	// pressed before, so that a display that sleeps shows something.
	Screenshot(ctx context.Context, id string, wake bool) (image.Image, error)

	// Attach connects to a port of package attach of a running guest, or fails with
	// attach.ErrNotRunning or an attach.Refusal. The stream ends when it is closed, with ctx,
	// and when the guest stops or is sent away. A guest never waits for the reader: serial
	// output that is not read in time is dropped, though Console has it. A new serial stream
	// ends the older one with attach.ErrReplaced.
	Attach(ctx context.Context, id, port string) (io.ReadWriteCloser, error)

	// Host reports what the host has to give.
	Host(ctx context.Context) (Host, error)
}

// A Host is what a hypervisor's host has to give, before any machine.
type Host struct {
	CPUs      int
	MemoryMiB int
	DiskBytes int64  // free and ours, where disks are kept
	Arch      string // "x86_64"
	Kind      string // "kvm", "qemu" (plain emulation), "xen", "xen-pv" (for paravirtual machines only), "sim"
	Warning   string // one sentence, when the host works but not as it should

	// MachineTypes are the versions of virtual hardware that it has, the newest first.
	MachineTypes []string

	TPM, SecureBoot bool // it can run machines that have these
	Nested          bool // likewise

	CPU        cpumodel.CPU // unknown until the hypervisor has described it
	CPUModel   string       // that guests get: cpumodel.Host, cpumodel.Common or a name; "" if the driver has no choice
	CPUProblem string       // why it cannot provide CPUModel

	CoreThreads, DedicatedCPUs int // if it dedicates cores: the threads of each, and of all
	PageMiB, HugeMiB           int // if guests' memory is in huge pages: the size of each, and of all
}
