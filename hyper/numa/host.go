package numa

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"eucad/store/base/cpulist"
)

// Options are the operator's choices.
type Options struct {
	CPUs      cpulist.List // that guests may use; empty for all
	Off       bool         // treat the host as one node
	Dedicated bool         // give guests whole cores
	PageMiB   int          // the size of the huge pages that hold guests' memory; 0 for none
}

// A Host is the part of a host that guests may use.
type Host struct {
	Nodes       []Node       // at least one
	CoreThreads int          // of each core that can be dedicated; 0 if none are
	Isolated    cpulist.List // its CPUs among which the kernel does not balance threads
}

// A Node is one of a host's NUMA nodes or, with the ID Anywhere, the whole host.
type Node struct {
	ID        int
	Cores     []cpulist.List // the threads of each; at least one
	MemoryMiB int
}

func (n *Node) cpus() cpulist.List { return slices.Sorted(slices.Values(slices.Concat(n.Cores...))) }

func (h *Host) cpus() (all cpulist.List) {
	for _, n := range h.Nodes {
		all = append(all, n.cpus()...)
	}
	slices.Sort(all)
	return all
}

// canDedicate keeps the first core for the host, which serves the guests' disks and packets. It also leaves out cores
// with fewer threads, such as those that Options.CPUs splits, so that all dedicated cores count the same.
func (h *Host) canDedicate(core cpulist.List) bool {
	return len(core) == h.CoreThreads && core[0] != h.Nodes[0].Cores[0][0]
}

// Dedicable returns the CPUs that guests can have to themselves.
func (h *Host) Dedicable() (cpus []int) {
	for _, n := range h.Nodes {
		for _, core := range n.Cores {
			if h.canDedicate(core) {
				cpus = append(cpus, core...)
			}
		}
	}
	return cpus
}

// Sysfs is a host's /sys.
type Sysfs struct{ fs.FS }

// text returns "" for a file that the kernel does not have.
func (s Sysfs) text(format string, args ...any) string {
	b, _ := fs.ReadFile(s.FS, fmt.Sprintf(format, args...))
	return strings.TrimSpace(string(b))
}

func (s Sysfs) list(format string, args ...any) cpulist.List {
	l, _ := cpulist.Parse(s.text(format, args...))
	return l
}

func (s Sysfs) number(format string, args ...any) int {
	n, _ := strconv.Atoi(s.text(format, args...))
	return n
}

func intersect(a, b cpulist.List) cpulist.List {
	return slices.DeleteFunc(slices.Clone(a), func(cpu int) bool { return !slices.Contains(b, cpu) })
}

// allowedCPUs returns those to which libvirt can pin guests.
func (s Sysfs) allowedCPUs(o Options) cpulist.List {
	cpus := s.list("devices/system/cpu/online")
	if len(o.CPUs) > 0 {
		return intersect(cpus, o.CPUs)
	}
	for _, group := range []string{"fs/cgroup", "fs/cgroup/machine.slice"} {
		if limit := s.list("%s/cpuset.cpus.effective", group); limit != nil {
			cpus = intersect(cpus, limit)
		}
	}
	if o.Dedicated { // sites isolate the cores that they reserve for guests
		return cpus
	}
	isolated := s.isolated()
	return slices.DeleteFunc(cpus, func(cpu int) bool { return slices.Contains(isolated, cpu) })
}

func (s Sysfs) isolated() cpulist.List { return s.list("devices/system/cpu/isolated") }

// Host reads the host's topology.
func (s Sysfs) Host(o Options) (*Host, error) {
	h, allowed, whole := &Host{}, s.allowedCPUs(o), Node{ID: Anywhere}
	h.Isolated = intersect(allowed, s.isolated())
	for _, cpu := range allowed {
		siblings := s.list("devices/system/cpu/cpu%d/topology/thread_siblings_list", cpu)
		if !slices.Contains(siblings, cpu) {
			siblings = cpulist.List{cpu}
		}
		if core := intersect(siblings, allowed); core[0] == cpu {
			whole.Cores = append(whole.Cores, core)
		}
		if o.Dedicated {
			h.CoreThreads = max(h.CoreThreads, len(siblings))
		}
	}
	if len(whole.Cores) == 0 {
		return nil, errors.New("/sys shows no CPU that guests may use")
	}
	cores, ids := 0, s.list("devices/system/node/online")
	for _, id := range ids {
		n, cpus := Node{ID: id, MemoryMiB: s.memoryMiB(id, o.PageMiB)}, s.list("devices/system/node/node%d/cpulist", id)
		for _, core := range whole.Cores {
			if slices.Contains(cpus, core[0]) {
				n.Cores = append(n.Cores, core)
			}
		}
		if len(n.Cores) > 0 && n.MemoryMiB > 0 {
			h.Nodes, cores = append(h.Nodes, n), cores+len(n.Cores)
		}
	}
	// Locality would leave the cores of a node without memory idle.
	if o.Off || len(ids) < 2 || cores != len(whole.Cores) {
		h.Nodes = []Node{whole}
	}
	return h, nil
}

// memoryMiB returns what a node has in huge pages of a size or, for 0, outside all huge pages.
func (s Sysfs) memoryMiB(node, pageMiB int) int {
	pool := func(pageMiB int) int {
		return pageMiB * s.number("devices/system/node/node%d/hugepages/hugepages-%dkB/nr_hugepages", node, pageMiB<<10)
	}
	if pageMiB > 0 {
		return pool(pageMiB)
	}
	_, rest, _ := strings.Cut(s.text("devices/system/node/node%d/meminfo", node), "MemTotal:")
	total, _, _ := strings.Cut(rest, "kB")
	kib, _ := strconv.Atoi(strings.TrimSpace(total))
	return kib>>10 - pool(2) - pool(1024)
}

// HugePages returns the size of the host's pool of such pages, and how much of it no process has taken or reserved.
func (s Sysfs) HugePages(pageMiB int) (totalMiB, freeMiB int) {
	mib := func(name string) int {
		return pageMiB * s.number("kernel/mm/hugepages/hugepages-%dkB/%s_hugepages", pageMiB<<10, name)
	}
	return mib("nr"), mib("free") - mib("resv")
}

// NodesOf returns the nodes of the PCI devices at these addresses, as far as the firmware names them.
func (s Sysfs) NodesOf(addresses []string) (nodes []int) {
	for _, address := range addresses {
		nodes = append(nodes, s.list("bus/pci/devices/%s/numa_node", address)...)
	}
	return nodes
}
