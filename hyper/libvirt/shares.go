package libvirt

import (
	"context"

	golibvirt "github.com/digitalocean/go-libvirt"
	"libvirt.org/go/libvirtxml"

	"eucad/hyper"
)

const (
	// cpuPeriod is the time in which a machine has its quota of the CPUs, in microseconds.
	cpuPeriod = 100_000

	// weightPerCPU is the weight of a machine that is due one CPU. The kernel takes
	// minWeight (cgroup-v1, cpu.shares) to maxWeight (cgroup-v2, cpu.weight).
	weightPerCPU = 50
	minWeight    = 2
	maxWeight    = 10_000

	// overheadMiB is what QEMU may have beside the guest's memory, its files' cache
	// among it; emulation keeps what it translated (QEMU's tb-size).
	overheadMiB   = 1024
	translatedMiB = 1024

	bestTime = 30 * 60 // seconds for which disks work at their best pace
)

// group bounds by control groups what a domain takes of its host's CPUs and
// memory. Its virtual CPUs and all that QEMU does for it together take one CPU more
// than it has. The limit of memory is that above which the kernel takes some back
// and slows the machine down (memory.high); a hard one would end guests.
func group(x *libvirtxml.Domain, m hyper.Machine) {
	limit := uint64(m.MemoryMiB + m.MemoryMiB/32 + overheadMiB)
	if x.Type == "qemu" {
		limit += translatedMiB
	}
	x.MemoryTune = &libvirtxml.DomainMemoryTune{SoftLimit: &libvirtxml.DomainMemoryTuneLimit{Value: limit, Unit: "MiB"}}
	pins := x.CPUTune
	x.CPUTune = &libvirtxml.DomainCPUTune{
		GlobalPeriod: &libvirtxml.DomainCPUTunePeriod{Value: cpuPeriod},
		GlobalQuota:  &libvirtxml.DomainCPUTuneQuota{Value: cpuPeriod * int64(m.CPUs+1)},
	}
	if pins != nil {
		x.CPUTune.VCPUPin, x.CPUTune.EmulatorPin, x.CPUTune.IOThreadPin = pins.VCPUPin, pins.EmulatorPin, pins.IOThreadPin
	}
	if m.Shares.CPU > 0 {
		x.CPUTune.Shares = &libvirtxml.DomainCPUTuneShares{Value: uint(weightOf(m.Shares))}
	}
}

func weightOf(s hyper.Shares) int { return min(max(s.CPU*weightPerCPU/100, minWeight), maxWeight) }

// throttle bounds what a machine's disks read and write, together. QEMU does it.
func throttle(s hyper.Shares) *libvirtxml.DomainDiskIOTune {
	if s.DiskBytes.Steady == 0 && s.DiskOps.Steady == 0 {
		return nil
	}
	x := &libvirtxml.DomainDiskIOTune{TotalBytesSec: s.DiskBytes.Steady, TotalIopsSec: s.DiskOps.Steady, GroupName: "all"}
	if s.DiskBytes.Best > s.DiskBytes.Steady {
		x.TotalBytesSecMax, x.TotalBytesSecMaxLength = s.DiskBytes.Best, bestTime
	}
	if s.DiskOps.Best > s.DiskOps.Steady {
		x.TotalIopsSecMax, x.TotalIopsSecMaxLength = s.DiskOps.Best, bestTime
	}
	return x
}

// pace bounds what a disk of a volume server reads and writes: by what the volume may
// take, and by what its machine may.
func pace(s hyper.Shares, d hyper.Disk) *libvirtxml.DomainDiskIOTune {
	bytes, ops := least(s.DiskBytes, d.Bytes), least(s.DiskOps, d.Ops)
	x := throttle(hyper.Shares{DiskBytes: bytes, DiskOps: ops})
	if x != nil {
		x.GroupName = d.ID
	}
	return x
}

// least returns the lower of two paces, of which 0 bounds nothing.
func least(a, b hyper.Pace) hyper.Pace {
	pick := func(a, b uint64) uint64 {
		if a == 0 || b != 0 && b < a {
			return b
		}
		return a
	}
	return hyper.Pace{Steady: pick(a.Steady, b.Steady), Best: pick(max(a.Steady, a.Best), max(b.Steady, b.Best))}
}

// create has libvirt start a domain. Where libvirt has no control groups, as in some
// containers, the domain does without.
func (d *Driver) create(ctx context.Context, x *libvirtxml.Domain, m hyper.Machine) error {
	if err := d.restoreNVRAM(m); err != nil {
		return err
	}
	if err := useSecureFirmware(x, m); err != nil {
		return err
	}
	if err := d.confine(ctx, x, m); err != nil {
		return err
	}
	release, err := d.addTPM(ctx, x, m)
	if err != nil {
		return err
	}
	defer release()
	if err := d.awaitAllocation(ctx, x, m); err != nil {
		return err
	}
	defer d.endAllocation(ctx, m.ID)
	pins := x.CPUTune
	d.mu.Lock()
	groups := !d.noGroups
	d.mu.Unlock()
	if groups {
		group(x, m)
	}
	var flags golibvirt.DomainCreateFlags
	if onNetwork(m) || x.QEMUCommandline != nil { // see awaitState
		flags = golibvirt.DomainStartPaused
	}
	err = d.createXML(ctx, x, flags)
	if !groups || !isCode(err, golibvirt.ErrConfigUnsupported) {
		return explainManyCPUs(m, err)
	}
	x.MemoryTune, x.CPUTune = nil, pins
	if err := d.createXML(ctx, x, flags); err != nil { // the first error may have hidden this one
		return explainManyCPUs(m, err)
	}
	d.mu.Lock()
	d.noGroups = true
	d.mu.Unlock()
	d.log.Warn("guests' CPU and memory use is not limited: libvirt has no control groups", "err", err)
	return nil
}

func (d *machines) createXML(ctx context.Context, x *libvirtxml.Domain, flags golibvirt.DomainCreateFlags) error {
	d.confine(x)
	xml, err := x.Marshal()
	if err != nil {
		return err
	}
	client, limit := d.client, createTime
	if devices := len(x.Devices.Hostdevs); devices > 0 {
		client, limit = d.pinning, deviceStartTime+hyper.PinTime(int(x.Memory.Value), devices)
	}
	return client.call(ctx, limit, func(l *golibvirt.Libvirt) error {
		return d.admit(x.Name, func() error {
			_, err := l.DomainCreateXML(xml, flags)
			return err
		})
	})
}
