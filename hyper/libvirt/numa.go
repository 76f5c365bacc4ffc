package libvirt

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"math/bits"
	"reflect"
	"slices"
	"strconv"
	"time"

	golibvirt "github.com/digitalocean/go-libvirt"
	"libvirt.org/go/libvirtxml"

	"eucad/hyper"
	"eucad/hyper/numa"
)

// An allocator applies package numa to domains. A machine's allocation is in its record before its domain starts, and
// counts for as long as that exists. So nothing has to be released, and a crash leaks nothing.
type allocator struct {
	sys     numa.Sysfs
	options numa.Options
	wait    time.Duration // for free cores
	lock    keyed         // one allocation or repinning at a time

	// Under Driver.mu:
	starting map[string]bool          // machines that have an allocation, and perhaps no domain yet
	applied  map[string]numa.Affinity // what libvirt is known to have
}

// errNoCores is not permanent: a guest that has just migrated away holds its cores for a moment longer.
const errNoCores hyper.Refusal = "its host has too few free cores"

// topology returns nil for a host on which there is nothing to place.
func (d *Driver) topology() (*numa.Host, error) {
	o := d.numa.options
	h, err := d.numa.sys.Host(o)
	if !o.Dedicated && (err != nil || h.Nodes[0].ID == numa.Anywhere && len(h.Isolated) == 0) {
		return nil, nil
	}
	return h, err
}

func (d *Driver) numaGuest(m hyper.Machine) numa.Guest {
	return numa.Guest{CPUs: m.CPUs, Threads: max(m.Threads, 1), MemoryMiB: m.MemoryMiB, Dedicated: m.DedicatedCPUs,
		Near: d.numa.sys.NodesOf(m.PCI)}
}

// splitIntoCells gives a guest that boots its virtual NUMA nodes, if it needs any.
func (d *Driver) splitIntoCells(x *libvirtxml.Domain, m hyper.Machine) error {
	h, err := d.topology()
	if h != nil {
		setCells(x, m, h.Split(d.numaGuest(m)))
	}
	return err
}

// keepCells gives an arriving guest the virtual NUMA nodes that it has.
func (d *Driver) keepCells(ours, theirs *libvirtxml.Domain, m hyper.Machine) error {
	cells := cellsOf(theirs, m)
	if err := d.numaGuest(m).CheckCells(cells); err != nil {
		return refuse("%w", err)
	}
	setCells(ours, m, cells)
	return nil
}

// cellsOf returns the MiB of each of a domain's cells. libvirt, like setCells, states them in KiB.
func cellsOf(x *libvirtxml.Domain, m hyper.Machine) (cellsMiB []int) {
	if x.CPU == nil || x.CPU.Numa == nil {
		return []int{m.MemoryMiB}
	}
	for _, c := range x.CPU.Numa.Cell {
		cellsMiB = append(cellsMiB, int(c.Memory>>10))
	}
	return cellsMiB
}

// setCells describes virtual NUMA nodes. The guest sees the result, so all hosts must derive the same.
func setCells(x *libvirtxml.Domain, m hyper.Machine, cellsMiB []int) {
	count := len(cellsMiB)
	if count < 2 {
		return
	}
	cpus := m.CPUs / count
	x.CPU.Numa = &libvirtxml.DomainNuma{}
	for i, mib := range cellsMiB {
		x.CPU.Numa.Cell = append(x.CPU.Numa.Cell, libvirtxml.DomainCell{ID: new(uint(i)), Memory: uint(mib) << 10,
			Unit: "KiB", CPUs: fmt.Sprintf("%d-%d", i*cpus, (i+1)*cpus-1)})
	}
	// Each is a socket, with two exceptions. Editions of Windows limit the sockets. And each socket takes a power of two
	// of APIC IDs, which may then run out.
	apicIDs := (count-1)<<bits.Len(uint(cpus-1)) + cpus
	if !m.Hardware.Windows && (apicIDs <= maxXAPIC || m.CPUs > maxXAPIC) {
		x.CPU.Topology.Sockets, x.CPU.Topology.Cores = count, x.CPU.Topology.Cores/count
	}
}

// allocations returns those in use, and the domains of the machines that have finished starting.
func (d *Driver) allocations(ctx context.Context, h *numa.Host) (
	all map[string]numa.Allocation, started map[string]golibvirt.Domain, err error,
) {
	d.mu.Lock()
	starting := maps.Clone(d.numa.starting) // first, because a start may finish while libvirt is asked
	d.mu.Unlock()
	running, err := d.domains(ctx)
	if err != nil {
		return nil, nil, fmt.Errorf("list the guests that use the host's CPUs: %w", err)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	all, started = map[string]numa.Allocation{}, map[string]golibvirt.Domain{}
	for id, r := range d.recs {
		if dom, ok := running[id]; ok && !starting[id] {
			started[id] = dom
		} else if !starting[id] {
			continue
		}
		a := h.Adapt(r.machine.Allocation)
		if a.Cells == nil { // it started when there was nothing to place
			a.Cells = []numa.Cell{{CPUs: r.machine.Machine.CPUs, Node: numa.Anywhere}}
		}
		if a.Turn == 0 { // it started before the host had isolated CPUs to share
			a.Turn = int(crc32.ChecksumIEEE([]byte(id)) >> 8)
		}
		all[id] = a
	}
	maps.DeleteFunc(d.numa.applied, func(id string, _ numa.Affinity) bool { return all[id].Cells == nil })
	return all, started, nil
}

// allocate finds the CPUs and memory for a domain that is about to start, and adds them to x. The caller then calls
// endAllocation.
func (d *Driver) allocate(ctx context.Context, x *libvirtxml.Domain, m hyper.Machine) error {
	if page := d.numa.options.PageMiB; page > 0 {
		x.MemoryBacking = &libvirtxml.DomainMemoryBacking{MemoryHugePages: &libvirtxml.DomainMemoryHugepages{
			Hugepages: []libvirtxml.DomainMemoryHugepage{{Size: uint(page), Unit: "MiB"}}}}
	}
	h, err := d.topology()
	if h == nil {
		return errors.Join(err, d.keepAllocation(m.ID, numa.Allocation{}))
	}
	unlock, err := d.numa.lock.lock(ctx, "")
	if err != nil {
		return err
	}
	defer unlock()
	all, _, err := d.allocations(ctx, h)
	if _, overtaken := all[m.ID]; err != nil || overtaken { // by an earlier start, which libvirtd has completed
		return err
	}
	others := slices.Collect(maps.Values(all))
	a, err := h.Allocate(d.numaGuest(m), cellsOf(x, m), others)
	if err != nil {
		return errNoCores
	}
	if err := d.keepAllocation(m.ID, a); err != nil {
		return err
	}
	affinity := h.Affinity(a, others)
	d.mu.Lock()
	d.numa.starting[m.ID], d.numa.applied[m.ID] = true, affinity
	d.mu.Unlock()
	setAffinity(x, affinity)
	preferNodes(x, a.Cells)
	return nil
}

// awaitAllocation is allocate, but waits a while for cores, because a failure can cost a resuming guest its memory.
func (d *Driver) awaitAllocation(ctx context.Context, x *libvirtxml.Domain, m hyper.Machine) error {
	for end := time.Now().Add(d.numa.wait); ; {
		err := d.allocate(ctx, x, m)
		if !errors.Is(err, errNoCores) || time.Now().After(end) || sleep(ctx, time.Second) != nil {
			return err
		}
	}
}

func (d *Driver) keepAllocation(id string, a numa.Allocation) error {
	r := d.record(id)
	old := r.machine
	if r.machine.Allocation, r.machine.PageMiB = a, d.numa.options.PageMiB; sameMade(old, r.machine) {
		return nil
	}
	return d.keepMachine(r)
}

// endAllocation follows a start, whether it has succeeded or not. It moves the guests that share CPUs off any new
// dedicated cores.
func (d *Driver) endAllocation(ctx context.Context, id string) {
	d.mu.Lock()
	delete(d.numa.starting, id)
	d.mu.Unlock()
	if !d.numa.options.Dedicated {
		return
	}
	if err := d.ConfineRunning(ctx); err != nil {
		d.log.Warn("cannot move guests off dedicated cores yet", "err", err)
	}
}

func setAffinity(x *libvirtxml.Domain, f numa.Affinity) {
	x.CPUTune = &libvirtxml.DomainCPUTune{EmulatorPin: &libvirtxml.DomainCPUTuneEmulatorPin{CPUSet: f.Emulator.String()},
		IOThreadPin: pinIOThread(f.Emulator)}
	for i, cpus := range f.VCPUs {
		x.CPUTune.VCPUPin = append(x.CPUTune.VCPUPin, libvirtxml.DomainCPUTuneVCPUPin{VCPU: uint(i), CPUSet: cpus.String()})
	}
}

// preferNodes does not bind memory strictly, because the kernel would kill a guest whose node is full.
func preferNodes(x *libvirtxml.Domain, cells []numa.Cell) {
	const mode = "preferred"
	tune := &libvirtxml.DomainNUMATune{}
	for i, c := range cells {
		switch node := strconv.Itoa(c.Node); {
		case c.Node == numa.Anywhere:
			continue
		case len(cells) == 1:
			tune.Memory = &libvirtxml.DomainNUMATuneMemory{Mode: mode, Nodeset: node}
		default:
			tune.MemNodes = append(tune.MemNodes, libvirtxml.DomainNUMATuneMemNode{CellID: uint(i), Mode: mode, Nodeset: node})
		}
		x.NUMATune = tune
	}
}

// ConfineRunning moves running machines to the CPUs that are theirs now. It skips those that are known to be there.
func (d *Driver) ConfineRunning(ctx context.Context) error {
	if len(d.cpus) == 0 && !d.numa.options.Dedicated {
		return nil
	}
	h, err := d.topology()
	if h == nil {
		return errors.Join(err, d.machines.ConfineRunning(ctx))
	}
	unlock, err := d.numa.lock.lock(ctx, "")
	if err != nil {
		return err
	}
	defer unlock()
	all, started, err := d.allocations(ctx, h)
	errs, inUse := []error{err}, slices.Collect(maps.Values(all))
	for id, dom := range started {
		want := h.Affinity(all[id], inUse)
		d.mu.Lock()
		have := d.numa.applied[id]
		d.mu.Unlock()
		if reflect.DeepEqual(have, want) {
			continue
		}
		if err := d.repin(ctx, dom, want); err != nil {
			errs, want = append(errs, err), numa.Affinity{}
		}
		d.mu.Lock()
		d.numa.applied[id] = want
		d.mu.Unlock()
	}
	return errors.Join(errs...)
}

func (d *Driver) repin(ctx context.Context, dom golibvirt.Domain, f numa.Affinity) error {
	err := d.client.call(ctx, callTime, func(l *golibvirt.Libvirt) error {
		for i, cpus := range f.VCPUs {
			if err := l.DomainPinVcpu(dom, uint32(i), cpus.Bitmap()); err != nil {
				return err
			}
		}
		return repinQEMU(l, dom, f.Emulator)
	})
	if err != nil && !isCode(err, golibvirt.ErrNoDomain) {
		return fmt.Errorf("move %s to the CPUs %s: %w", dom.Name, f.Emulator, err)
	}
	return nil
}

// measureExclusive adds the host's dedicated cores and huge pages to h.
func (d *Driver) measureExclusive(ctx context.Context, h *hyper.Host) error {
	if d.numa.options.Dedicated {
		topology, err := d.topology()
		if err != nil {
			return err
		}
		h.CoreThreads, h.DedicatedCPUs = topology.CoreThreads, len(topology.Dedicable())
	}
	if h.PageMiB = d.numa.options.PageMiB; h.PageMiB == 0 {
		return nil
	}
	// Pages that other programs hold are not on offer. A guest that starts or ends meanwhile is free in one reading.
	total, before := d.numa.sys.HugePages(h.PageMiB)
	running, err := d.domains(ctx)
	_, after := d.numa.sys.HugePages(h.PageMiB)
	available := max(before, after)
	for id := range running {
		if r := d.record(id); r.machine.PageMiB == h.PageMiB {
			available += r.machine.Machine.MemoryMiB
		}
	}
	h.HugeMiB = min(total, available)
	return err
}
