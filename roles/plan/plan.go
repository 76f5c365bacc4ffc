// Package plan is the document by which the cloud tells a node what to be, and
// its one translator: pure functions from the store's rows to machines and
// routers.
package plan

import (
	"net/netip"
	"strings"
	"time"

	"eucad/hyper"
	"eucad/net/balancer"
	"eucad/store/base/cpumodel"
	"eucad/store/cloud"
)

// A Batch is what changed in the plan of one node. A batch may repeat what
// the node already knows: applying twice changes nothing.
type Batch struct {
	Rev  uint64 `json:",omitempty"` // of the store, up to which all is told
	Full bool   `json:",omitempty"` // this is the whole plan: nothing else is in it

	// Partial says that a Full plan leaves out what a restore holds. The host keeps whatever else it has.
	Partial bool `json:",omitempty"`

	Machines []Machine    `json:",omitempty"`
	Forget   []string     `json:",omitempty"` // instances that are terminated: nobody asks for them again
	Hosts    *HostsUpdate `json:",omitempty"`
	Vpcs     []VpcUpdate  `json:",omitempty"`
	Gone     []string     `json:",omitempty"` // VPCs that this host has nothing to do with any more
	Drop     []string     `json:",omitempty"` // volumes that are deleted: what was kept of them goes
	Ended    []string     `json:",omitempty"` // volumes that are to be deleted here, which a Status with their id confirms

	// Balancers are the host's own nodes of load balancers. They hold private keys, so they are in no shared document.
	Balancers     []balancer.Node `json:",omitempty"`
	BalancersGone []string        `json:",omitempty"`

	// BalancersKept are nodes whose rows cannot be read. They stay as they are, although a Full plan lacks them.
	BalancersKept []string `json:",omitempty"`

	DNS *DNS `json:",omitempty"` // a batch with this has nothing else but Rev
}

// A Machine is everything one guest on a node should be. In it, the Base of a
// disk, the Kernel and the Initrd are content hashes, and disks have no Path:
// files are the node's business.
type Machine struct {
	hyper.Machine
	VpcID    string
	Ports    []string  // ids of its ports, by device index; only a service guest has one outside the router VpcID
	Ended    bool      // the guest and its disks go
	Since    time.Time // the instance is in its state, or was pending if it runs; statuses tell it again
	Keep     []string  // disks (volume ids) that stay when it is Ended
	Metadata *cloud.Metadata
	Movable  bool `json:",omitempty"` // it is started elsewhere when this node is lost

	Memory *MemoryImage `json:",omitempty"` // while it hibernates or resumes

	// It goes on on the node To while it runs, or comes so from another one.
	To   string `json:",omitempty"`
	From string `json:",omitempty"`
}

// A Status is what became of one machine on a node; of a volume that was to be
// deleted there (ID and Ended only).
type Status struct {
	ID    string
	State hyper.State
	Boot  uint64
	Since time.Time // of the Machine that this is the status of; reports may be late, or come twice
	Ended bool      // the plan's end was carried out: nothing is left
	Err   string    // what stands in the way; "" when nothing does
	Final bool      // trying again will not help

	// Refusal is the part of Err that the instance's owner may read.
	Refusal hyper.Refusal `json:",omitempty"`

	// Disks are the ids of those that its guest has; nil when nothing is known of them.
	Disks []string `json:",omitempty"`

	// DiskBytes are the sizes that the guest sees of Disks, in the same order.
	DiskBytes []int64 `json:",omitempty"`

	// CPU is that of its guest. It comes with Disks; older nodes omit it.
	CPU *cpumodel.CPU `json:",omitempty"`

	// Lease is the epoch of its first disk by which its guest runs, here or, once that was
	// passed on, where it goes on. Stays says why it can't go on where it was to.
	Lease uint64       `json:",omitempty"`
	Stays *cloud.Other `json:",omitempty"`

	// Notice is the deadline of the Spot interruption notice that the node's metadata service has for it.
	Notice time.Time `json:",omitzero"`

	// Eviction is the notice that a workstation has given it by itself. Older nodes omit it.
	Eviction *Eviction `json:",omitempty"`

	// Memory is what became of its MemoryImage.
	Memory MemoryStatus `json:",omitzero"`

	// ClockRefused says that its guest agent refused to set the clock when it resumed.
	ClockRefused bool `json:",omitempty"`

	// Check is the result of the instance status check in this Boot. It is "" until there is one, and on older nodes.
	Check Check `json:",omitempty"`

	// Paused says why its guest stands still. Older nodes omit it.
	Paused cloud.Pause `json:",omitempty"`

	// Sent is how many MiB of its memory have gone there.
	Sent int `json:",omitempty"`

	// Phases are what the node did to start it, and how long each took. They
	// come once, with a report that may be behind another one of the same start.
	Phases []cloud.Phase `json:",omitempty"`

	// Console is what the guest wrote last. It comes a while after each start,
	// and when the guest ends or is reset. State is "" when it is all there is to say.
	Console *cloud.Console `json:",omitempty"`

	// NVRAM are its UEFI variables, when they have changed; see hyper.Machine. They come alone,
	// with State "".
	NVRAM []byte `json:",omitempty"`

	// Taken are public addresses of it that lead nowhere, for the site has other
	// machines with them: who has each. State is "" when they are all there is to say.
	Taken map[netip.Addr]string `json:",omitempty"`
}

// Bound cuts what a node says of a machine to what is kept of it and shown.
func (s *Status) Bound() {
	if s.Console != nil {
		if _, err := s.Console.Output(); err != nil {
			s.Console = nil
		}
	}
	if s.CPU != nil && s.CPU.Check() != nil {
		s.CPU = nil
	}
	if len(s.NVRAM) > hyper.MaxNVRAM {
		s.NVRAM = nil
	}
	const text, phases, taken, disks = 1000, 32, 100, 100
	s.Disks = s.Disks[:min(len(s.Disks), disks)]
	s.DiskBytes = s.DiskBytes[:min(len(s.DiskBytes), disks)]
	if len(s.Err) > text {
		s.Err = strings.ToValidUTF8(s.Err[:text], "") + "…"
	}
	s.Refusal = hyper.Refusal(strings.ToValidUTF8(string(s.Refusal[:min(len(s.Refusal), text)]), ""))
	s.Paused = cloud.Pause(cloud.Clip(string(s.Paused)))
	s.Memory.Err = strings.ToValidUTF8(s.Memory.Err[:min(len(s.Memory.Err), text)], "")
	if s.Eviction != nil {
		e := *s.Eviction // a simulated node shares it
		e.Reason = cloud.Clip(e.Reason)
		s.Eviction = &e
	}
	if s.Stays != nil {
		s.Stays.Why = cloud.Clip(s.Stays.Why)
	}
	s.Phases = s.Phases[:min(len(s.Phases), phases)]
	for n := range s.Phases {
		s.Phases[n].Name = s.Phases[n].Name[:min(len(s.Phases[n].Name), 64)]
	}
	for a, who := range s.Taken {
		if len(s.Taken) > taken {
			delete(s.Taken, a)
			continue
		}
		s.Taken[a] = cloud.Clip(who)
	}
}

// A Check is the result of a guest's status check.
type Check string

// The results.
const (
	CheckPassed Check = "passed"
	CheckFailed Check = "failed"
)
