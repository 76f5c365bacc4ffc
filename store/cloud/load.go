package cloud

// A NodeLoad is the latest measurement of a node and its guests.
type NodeLoad struct {
	Host   *HostLoad            // nil if only the guests are measured
	Guests map[string]GuestLoad // of the running ones that have a recent sample, by instance ID
}

// A HostLoad is what all programs of a host use.
type HostLoad struct {
	CPU                 float64 // percent of all its CPUs
	Memory, TotalMemory int64   // bytes; Memory excludes caches that the kernel can drop

	// MinuteCPU is the last minute's mean over the CPUs on which guests may run. Older releases do not report it.
	MinuteCPU *float64 `json:",omitempty"`
}

// A GuestLoad is what one guest uses.
type GuestLoad struct {
	CPUs   int
	CPU    float64 // percent of CPUs
	Memory int64   // bytes of the host's memory; 0 if unknown

	MinuteCPU *float64 `json:",omitempty"` // the last minute's mean of CPU; older releases do not report it
}
