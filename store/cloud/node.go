package cloud

import "time"

// A Node is a host that runs instances.
type Node struct {
	Name      string
	Zone      string
	Arch      string
	Kind      string // hypervisor: "kvm", "qemu", Xen, XenPV, "sim"
	CPUs      int    // for instances, over-commit included
	MemoryMiB int
	DiskGiB   int64
	Host      Capacity // what it has, before over-commit
	Cordoned  bool     // takes no more instances, for an administrator said so
	Drain     Drain    `json:",omitempty"`
	Lost      bool     `json:",omitempty"` // was not heard of for too long; see roles/frontend/rescue
	Fence     Fence    `json:",omitzero"`
	Seen      time.Time
	Version   string `json:",omitempty"` // of its eucad, when it has told
	Net       Net    `json:",omitzero"`

	// Aliases are the further zones of its cluster. The store copies them from the cloud's ZoneAliases.
	Aliases []string `json:",omitempty"`

	Devices []NodeDevice `json:",omitempty"`

	// MachineTypes are the versions of virtual hardware that its hypervisor has, the newest first.
	MachineTypes []string `json:",omitempty"`

	Features Features `json:",omitempty"`

	CPU   NodeCPU `json:",omitzero"`
	Units Units   `json:",omitzero"`

	Dedication Dedication `json:",omitzero"` // of the Dedicated Host that it is
	Lending    Lending    `json:",omitzero"` // of the workstation that it is
}

// Standing tells in a word or two whether the node takes instances.
func (n *Node) Standing() string {
	switch {
	case n.IsOff():
		return "off"
	case n.Lost:
		return "lost"
	case n.Cordoned:
		return "cordoned"
	}
	return "in service"
}

// A Drain says how instances leave a node.
type Drain string

// Ways of leaving a node.
const (
	DrainAll     Drain = "all"     // as DrainLive, and those that can't as DrainRestart
	DrainStopped Drain = "stopped" // those that run stay
	DrainLive    Drain = "live"    // those that can go on on another one while they run
	DrainRestart Drain = "restart" // those that run are shut down, and started there
)

// A Fence is what a zone's head is to know of a node's lease; see roles/frontend/rescue.
type Fence struct {
	Number uint64 // grows with each change
	On     bool   `json:",omitempty"` // the node gets no lease
	Lift   bool   `json:",omitempty"` // the node gets leases again, and the head has not been told yet
}

// A Capacity is how much a host has.
type Capacity struct {
	CPUs      int
	MemoryMiB int
	DiskGiB   int64
}

// An Overcommit is how much of each resource instances may be promised for
// each that a host has.
type Overcommit struct{ CPU, Memory, Disk float64 }

// SetHost gives the node what its host has: instances may be promised that
// much times the over-commit. Set Devices and Units first: pinned memory, huge pages and dedicated cores cannot be
// overcommitted.
func (n *Node) SetHost(h Capacity, o Overcommit) {
	if n.Units.CoreThreads > 0 {
		o.CPU = min(o.CPU, 1)
	}
	if len(n.Devices) > 0 || n.Units.PageMiB > 0 {
		o.Memory = min(o.Memory, 1)
	}
	n.Host = h
	n.CPUs = int(float64(h.CPUs) * o.CPU)
	n.MemoryMiB = int(float64(h.MemoryMiB) * o.Memory)
	n.DiskGiB = int64(float64(h.DiskGiB) * o.Disk)
}

// The families of hypervisors. An instance stays with the one it was launched
// on, whose devices its image was made for.
const (
	KVM = "kvm" // and plain emulation, and the simulator
	Xen = "xen"
)

// XenPV is the Kind of a node whose Xen runs paravirtual images only, for its CPU can't virtualize.
const XenPV = "xen-pv"

// HypervisorType is what the EC2 API says of every instance and image, whatever
// runs it: the API reference has the value xen "for both Xen and Nitro", and
// typed clients know no other.
const HypervisorType = "xen"

// Hypervisor returns the family of what the node runs.
func (n *Node) Hypervisor() string {
	if n.Kind == Xen || n.Kind == XenPV {
		return Xen
	}
	return KVM
}

// A Use is what instances occupy of a node.
type Use struct {
	Instances int
	CPUs      int
	MemoryMiB int
	DiskGiB   int64

	// Parts of the above: the Spot instances that can be preempted, and those that will release the node soon.
	Spot, Leaving Load

	// Reserved is not part of the above: the idle slots of Capacity Reservations. Spot instances can borrow their CPUs
	// and memory, but not their disk space, which preemption does not free.
	Reserved Capacity
}
