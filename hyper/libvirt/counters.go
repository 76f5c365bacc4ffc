package libvirt

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	golibvirt "github.com/digitalocean/go-libvirt"
	"github.com/prometheus/procfs"

	"eucad/hyper"
)

// blockStatsTime bounds the wait for one QEMU of a Xen host, so that one which hangs does not starve the others.
const blockStatsTime = time.Second

// metered returns the domains of the machines whose guests run. Paused ones are left out: their QEMU may be
// waiting for a volume server.
func (d *machines) metered() []golibvirt.Domain {
	d.mu.Lock()
	defer d.mu.Unlock()
	var out []golibvirt.Domain
	for id, r := range d.recs {
		uuid, err := hyper.ParseUUID(r.machine.Machine.UUID)
		if err == nil && r.state.State == hyper.Running && r.marks&paused == 0 {
			out = append(out, golibvirt.Domain{Name: id, UUID: golibvirt.UUID(uuid)})
		}
	}
	return out
}

// Counters reads the counters of all guests in one call; see hyper.Meter. CPU time includes QEMU's own threads.
func (d *Driver) Counters(ctx context.Context) (map[string]hyper.Counters, error) {
	domains := d.metered()
	if len(domains) == 0 { // to libvirt that would mean all
		return nil, nil
	}
	var records []golibvirt.DomainStatsRecord
	err := d.client.call(ctx, callTime, func(l *golibvirt.Libvirt) (err error) {
		records, err = l.ConnectGetAllDomainStats(domains,
			uint32(golibvirt.DomainStatsCPUTotal|golibvirt.DomainStatsBlock|golibvirt.DomainStatsBalloon),
			uint32(golibvirt.ConnectGetAllDomainsStatsNowait))
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("read the counters of machines: %w", err)
	}
	out := map[string]hyper.Counters{}
	for _, r := range records {
		m := d.record(r.Dom.Name).machine.Machine
		c := hyper.Counters{CPUs: m.CPUs}
		complete := len(m.Disks) == 0 // libvirt leaves out the disks' counters while a domain is busy
		for _, p := range r.Params {
			n, _ := p.Value.I.(uint64)
			switch {
			case p.Field == "cpu.time":
				c.CPUTime = time.Duration(n)
			case p.Field == "balloon.rss": // of QEMU, in KiB; it needs no balloon device
				c.Memory = int64(n) << 10
			case strings.HasSuffix(p.Field, ".rd.bytes"):
				c.DiskRead, complete = c.DiskRead+n, true
			case strings.HasSuffix(p.Field, ".wr.bytes"):
				c.DiskWrite += n
			}
		}
		if complete {
			out[m.ID] = c
		}
	}
	return out, nil
}

var _ hyper.HostMeter = (*Driver)(nil)

// HostCounters reads the kernel's counters; see hyper.HostMeter.
func (d *Driver) HostCounters() (c hyper.HostCounters, err error) {
	proc, err := procfs.NewDefaultFS()
	if err != nil {
		return c, err
	}
	stat, err1 := proc.Stat()
	memory, err2 := proc.Meminfo()
	if err := errors.Join(err1, err2); err != nil {
		return c, err
	}
	if memory.MemTotalBytes == nil || memory.MemAvailableBytes == nil {
		return c, errors.New("/proc/meminfo lacks MemTotal or MemAvailable")
	}
	cpu := stat.CPUTotal // User and Nice include the guests' time
	c.Busy, c.Idle = cpu.User+cpu.Nice+cpu.System+cpu.IRQ+cpu.SoftIRQ+cpu.Steal, cpu.Idle+cpu.Iowait
	c.TotalMemory = int64(*memory.MemTotalBytes)
	c.Memory = c.TotalMemory - int64(*memory.MemAvailableBytes)
	return c, nil
}

// Counters asks for each guest's counters in turn, because libvirt has no bulk call for Xen and does not know
// the disks; see hyper.Meter.
func (x *Xen) Counters(ctx context.Context) (map[string]hyper.Counters, error) {
	out := map[string]hyper.Counters{}
	for _, dom := range x.metered() {
		var c hyper.Counters
		err := x.client.call(ctx, callTime, func(l *golibvirt.Libvirt) error {
			_, _, memoryKiB, cpus, used, err := l.DomainGetInfo(dom)
			c.CPUs, c.CPUTime, c.Memory = int(cpus), time.Duration(used), int64(memoryKiB)<<10
			return err
		})
		if err != nil && !isAnswer(err) {
			return nil, fmt.Errorf("read the counters of machine %s: %w", dom.Name, err)
		}
		if err == nil {
			c.DiskRead, c.DiskWrite, err = diskCounters(ctx, x.monitor(dom.Name))
		}
		if err == nil { // otherwise it is busy, or has just stopped
			out[dom.Name] = c
		}
	}
	return out, nil
}

// diskCounters returns the bytes that a QEMU's disks have read and written.
func diskCounters(ctx context.Context, qemu monitor) (read, written uint64, err error) {
	ctx, cancel := context.WithTimeout(ctx, blockStatsTime)
	defer cancel()
	var disks []struct {
		Stats struct {
			Read    uint64 `json:"rd_bytes"`
			Written uint64 `json:"wr_bytes"`
		} `json:"stats"`
	}
	err = qemu(ctx, "query-blockstats", nil, &disks)
	for _, d := range disks {
		read, written = read+d.Stats.Read, written+d.Stats.Written
	}
	return read, written, err
}
