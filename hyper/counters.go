package hyper

import (
	"context"
	"time"
)

// Counters say how much a guest has used. Each may start again at zero: when the machine starts, when it
// arrives from another host, or when it loses a disk.
type Counters struct {
	CPUs                int
	CPUTime             time.Duration // of all its vCPUs together
	DiskRead, DiskWrite uint64        // bytes, of all its disks
	Paused              bool          // by the hypervisor itself, as when a disk of the host is full
	Memory              int64         // bytes of the host's memory that it occupies now; 0 if unknown

	Disks map[string]DiskCounters // by Disk.ID
}

// DiskCounters are the requests that one disk has completed.
type DiskCounters struct{ Read, Write IOCounters }

// IOCounters are a disk's reads or writes.
type IOCounters struct {
	Bytes, Ops uint64
	Time       time.Duration // of all requests together, even if they overlapped
}

// A Meter is a Driver whose guests use real resources.
type Meter interface {
	// Counters returns the counters of the running machines, by ID. It does not wait for a machine that is
	// busy, and leaves it out.
	Counters(ctx context.Context) (map[string]Counters, error)
}

// HostCounters are what all programs of a host use.
type HostCounters struct {
	Busy, Idle          float64 // seconds of all CPUs together, since the host started
	Memory, TotalMemory int64   // bytes

	OfferedBusy, OfferedIdle float64 // of only the CPUs on which guests may run
}

// A HostMeter is a Meter that can also measure the whole host. Xen's is not one: dom0's kernel sees only itself.
type HostMeter interface {
	HostCounters() (HostCounters, error)
}
