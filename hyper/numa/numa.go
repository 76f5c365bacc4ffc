// Package numa places guests on the NUMA nodes and cores of one host.
//
// A guest consists of cells, its virtual NUMA nodes. Split chooses them when the guest boots, and they never change
// while it runs. Allocate maps them to each host that the guest comes to.
//
// Locality is a preference: a cell that fits no node spreads over several. So a host never refuses a guest because of
// fragmentation, and the front end needs to know only totals. The package keeps no state. Its caller stores each
// Allocation, and passes in those that are in use.
package numa

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"eucad/store/base/cpulist"
)

// Anywhere stands for no particular node.
const Anywhere = -1

// maxCells is QEMU's limit.
const maxCells = 128

// A Guest is what is to be placed.
type Guest struct {
	CPUs, Threads int // Threads is per core, and divides CPUs
	MemoryMiB     int
	Dedicated     int   // the CPUs that it gets to itself if the host has CoreThreads: 0, or at least CPUs
	Near          []int // the nodes of its PCI devices
}

// A Cell is a guest's virtual NUMA node, or the whole guest, on a host. Its vCPUs follow those of the previous cell.
type Cell struct {
	CPUs, MemoryMiB int
	Node            int
}

// An Allocation is what one guest has of a host.
type Allocation struct {
	Cells []Cell       `json:",omitempty"`
	Owned cpulist.List `json:",omitempty"` // all threads of its dedicated cores
	Pins  []int        `json:",omitempty"` // the one of these on which each vCPU runs
	Turn  int          `json:",omitempty"` // where its vCPUs begin among isolated CPUs that they share; see spread
}

// ErrNoCores says that other guests have the cores that a guest needs.
var ErrNoCores = errors.New("too few free cores")

// Split returns the memory of each cell of a guest that boots. The cells share its cores equally, and are as few as
// fit the host's nodes. A guest that cannot be divided so has one.
func (h *Host) Split(g Guest) (cellsMiB []int) {
	for n := 1; n <= min(len(h.Nodes), maxCells); n++ {
		cells, large := divideMemory(g.MemoryMiB, n), 0
		for _, node := range h.Nodes {
			if len(node.cpus())*n >= h.demand(g) && node.MemoryMiB >= cells[0] {
				large++
			}
		}
		// With all nodes, the slightly smaller first one must not cost the guest its layout.
		if (large >= n || n == len(h.Nodes)) && g.CheckCells(cells) == nil {
			return cells
		}
	}
	return []int{g.MemoryMiB}
}

// divideMemory returns n nearly equal parts, the largest first. They consist of the largest huge pages that the total
// does, so that the guest can migrate to every host that could have started it.
func divideMemory(mib, n int) []int {
	unit := 1
	for _, page := range []int{2, 1024} {
		if mib%page == 0 {
			unit = page
		}
	}
	parts := make([]int, n)
	for i := range parts {
		parts[i] = (mib/unit + n - 1 - i) / n * unit
	}
	return parts
}

// CheckCells returns an error unless the guest can consist of cells with this memory.
func (g Guest) CheckCells(cellsMiB []int) error {
	n, total := len(cellsMiB), 0
	for _, mib := range cellsMiB {
		total += min(mib, g.MemoryMiB+1)
	}
	if n == 0 || n > maxCells || slices.Min(cellsMiB) < 1 || total != g.MemoryMiB || g.CPUs/g.Threads%n != 0 {
		return fmt.Errorf("%d virtual NUMA nodes do not add up to %d vCPUs and %d MiB", n, g.CPUs, g.MemoryMiB)
	}
	return nil
}

func (h *Host) dedicates(g Guest) bool { return h.CoreThreads > 0 && g.Dedicated > 0 }

// demand returns how many of the host's CPUs a guest needs.
func (h *Host) demand(g Guest) int {
	if h.dedicates(g) {
		return max(g.Dedicated, g.CPUs)
	}
	return g.CPUs
}

// A nodeUse is a node during one allocation.
type nodeUse struct {
	Node
	free           []cpulist.List // cores that can be dedicated
	vcpus, usedMiB int
	cells          int // of the guest that is being placed
}

func (n *nodeUse) load() float64 {
	return max(float64(n.vcpus)/float64(len(n.cpus())), float64(n.usedMiB)/float64(max(n.MemoryMiB, 1)))
}

func (h *Host) use(others []Allocation) (nodes []*nodeUse) {
	taken := owned(others)
	for _, node := range h.Nodes {
		n := &nodeUse{Node: node}
		for _, core := range node.Cores {
			if h.canDedicate(core) && !slices.ContainsFunc(core, func(cpu int) bool { return taken[cpu] }) {
				n.free = append(n.free, core)
			}
		}
		for _, a := range others {
			for _, c := range a.Cells {
				if c.Node == node.ID {
					n.vcpus, n.usedMiB = n.vcpus+c.CPUs, n.usedMiB+c.MemoryMiB
				}
			}
		}
		nodes = append(nodes, n)
	}
	return nodes
}

// Allocate maps the cells of a guest to the host, beside the other guests. Its only error is ErrNoCores.
func (h *Host) Allocate(g Guest, cellsMiB []int, others []Allocation) (a Allocation, err error) {
	nodes, count, cores := h.use(others), len(cellsMiB), 0
	if h.dedicates(g) {
		cores = (h.demand(g) + h.CoreThreads - 1) / h.CoreThreads
	}
	share := func(cell int) int { return (cores + count - 1 - cell) / count }
	ownCores := make([][]cpulist.List, count)
	take := func(cell int, n *nodeUse) {
		more := min(share(cell)-len(ownCores[cell]), len(n.free))
		ownCores[cell], n.free = append(ownCores[cell], n.free[:more]...), n.free[more:]
	}
	for i, mib := range cellsMiB {
		cell := Cell{CPUs: g.CPUs / count, MemoryMiB: mib, Node: Anywhere}
		if n := bestNode(nodes, cell, share(i), g.Near); n != nil {
			cell.Node = n.ID
			n.vcpus, n.usedMiB, n.cells = n.vcpus+cell.CPUs, n.usedMiB+mib, n.cells+1
			take(i, n)
		}
		a.Cells = append(a.Cells, cell)
	}
	for i := range ownCores { // only now, so that no cell takes the local cores of a later one
		for len(ownCores[i]) < share(i) {
			n := slices.MaxFunc(nodes, func(a, b *nodeUse) int { return cmp.Compare(len(a.free), len(b.free)) })
			if len(n.free) == 0 {
				return Allocation{}, ErrNoCores
			}
			take(i, n)
		}
	}
	if cores > 0 {
		all := slices.Concat(ownCores...)
		a.Owned, a.Pins = slices.Sorted(slices.Values(slices.Concat(all...))), pins(g, all)
	} else if len(h.Isolated) > 0 {
		a.Turn = h.bestTurn(a, others)
	}
	return a, nil
}

// bestNode returns the node for a cell that needs so many dedicated cores, or nil if none is large enough.
func bestNode(nodes []*nodeUse, c Cell, cores int, near []int) *nodeUse {
	large := slices.DeleteFunc(slices.Clone(nodes), func(n *nodeUse) bool {
		return len(n.cpus()) < (n.cells+1)*c.CPUs || n.MemoryMiB < (n.cells+1)*c.MemoryMiB
	})
	if len(large) == 0 {
		return nil
	}
	hasRoom := func(n *nodeUse) bool { return len(n.free) >= cores && n.usedMiB+c.MemoryMiB <= n.MemoryMiB }
	return slices.MinFunc(large, func(a, b *nodeUse) int {
		return cmp.Or(trueFirst(hasRoom(a), hasRoom(b)), cmp.Compare(a.cells, b.cells),
			trueFirst(slices.Contains(near, a.ID), slices.Contains(near, b.ID)), cmp.Compare(a.load(), b.load()))
	})
}

func trueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// pins spreads the guest's cores evenly over the host's, in order. Its sibling threads become the host's, and a guest
// that has turned threads off gets a core for each vCPU.
func pins(g Guest, cores []cpulist.List) (cpus []int) {
	threads := slices.Concat(cores...)
	slots, guestCores := len(threads)/g.Threads, g.CPUs/g.Threads
	for core := range guestCores {
		cpus = append(cpus, threads[core*slots/guestCores*g.Threads:][:g.Threads]...)
	}
	return cpus
}

func owned(all []Allocation) map[int]bool {
	cpus := map[int]bool{}
	for _, a := range all {
		for _, cpu := range a.Owned {
			cpus[cpu] = true
		}
	}
	return cpus
}

// An Affinity says on which of the host's CPUs a guest's threads run.
type Affinity struct {
	VCPUs    []cpulist.List
	Emulator cpulist.List
}

// Adapt returns what remains of an allocation if the host's options have changed since it was made.
func (h *Host) Adapt(a Allocation) Allocation {
	if len(a.Owned) > 0 {
		offered := h.Dedicable()
		if slices.ContainsFunc(a.Owned, func(cpu int) bool { return !slices.Contains(offered, cpu) }) {
			a.Owned, a.Pins = nil, nil
		}
	}
	return a
}

// Affinity returns where a guest runs while all these allocations are in use. On a host with dedicated cores, the
// other guests share all remaining CPUs, because their own node may have none left.
func (h *Host) Affinity(a Allocation, all []Allocation) (f Affinity) {
	if len(a.Pins) > 0 {
		for _, cpu := range a.Pins {
			f.VCPUs = append(f.VCPUs, cpulist.List{cpu})
		}
		f.Emulator = a.Owned
		return f
	}
	taken := owned(all)
	shared := slices.DeleteFunc(h.cpus(), func(cpu int) bool { return taken[cpu] })
	for _, c := range a.Cells {
		cpus := shared
		for _, n := range h.Nodes {
			if n.ID == c.Node && h.CoreThreads == 0 && len(n.cpus()) >= c.CPUs {
				cpus = n.cpus()
			}
		}
		f.VCPUs = append(f.VCPUs, h.spread(cpus, a.Turn+len(f.VCPUs), c.CPUs)...)
		f.Emulator = append(f.Emulator, cpus...)
	}
	slices.Sort(f.Emulator)
	f.Emulator = slices.Compact(f.Emulator)
	return f
}
