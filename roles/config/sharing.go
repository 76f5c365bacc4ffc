package config

import (
	"eucad/store/base/cpulist"
	"eucad/store/cloud"
)

// Sharing says what eucad leaves to the host's other work.
type Sharing struct {
	Routing string       `json:"routing,omitempty"` // between the host's own networks: auto, on or off
	CPUs    cpulist.List `json:"cpus,omitempty"`    // on which guests run; empty for all
	Memory  NodeMemory   `json:"memory,omitempty"`

	CPUModel      string `json:"cpu_model,omitempty"` // "" is cpumodel.Host
	NoNUMA        bool   `json:"no_numa,omitempty"`
	DedicatedCPUs bool   `json:"dedicated_cpus,omitempty"`
	HugePageMiB   int    `json:"huge_page_mib,omitempty"`
	Nested        bool   `json:"nested,omitempty"` // guests may run hypervisors
}

// NodeMemory is the most MiB that a node offers, or one of the constants.
type NodeMemory int

// The values of NodeMemory that set no limit.
const (
	MemoryAuto NodeMemory = 0  // without huge pages and other domains
	MemoryAll  NodeMemory = -2 // with them
)

// NodeOvercommit returns the ratios for a node. The rest of a limited node's memory belongs to other work.
func (c Config) NodeOvercommit(memoryLimited bool) cloud.Overcommit {
	if memoryLimited {
		c.Overcommit.Memory = min(c.Overcommit.Memory, 1)
	}
	return c.Overcommit
}

// IsLimit reports whether m is a size.
func (m NodeMemory) IsLimit() bool { return m > 0 }
