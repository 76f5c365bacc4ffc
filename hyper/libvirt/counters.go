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
			uint32(golibvirt.DomainStatsState|golibvirt.DomainStatsCPUTotal|golibvirt.DomainStatsBlock|
				golibvirt.DomainStatsBalloon),
			uint32(golibvirt.ConnectGetAllDomainsStatsNowait))
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("read the counters of machines: %w", err)
	}
	out := map[string]hyper.Counters{}
	for _, r := range records {
		m := d.record(r.Dom.Name).machine.Machine
		c := hyper.Counters{CPUs: m.CPUs, Disks: countersByDisk(r.Params, m.Disks)}
		complete := len(m.Disks) == 0 // libvirt leaves out the disks' counters while a domain is busy
		for _, p := range r.Params {
			n, _ := p.Value.I.(uint64)
			switch {
			case p.Field == "state.state":
				c.Paused = p.Value.I == int32(golibvirt.DomainPaused)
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

// countersByDisk picks the disks' counters from a domain's statistics, where block.N.name is a disk's target.
func countersByDisk(params []golibvirt.TypedParam, disks []hyper.Disk) map[string]hyper.DiskCounters {
	numbers, prefixes := map[string]uint64{}, map[string]string{}
	for _, p := range params {
		switch v := p.Value.I.(type) {
		case uint64:
			numbers[p.Field] = v
		case string:
			if prefix, ok := strings.CutSuffix(p.Field, ".name"); ok {
				prefixes[v] = prefix
			}
		}
	}
	io := func(prefix string) hyper.IOCounters {
		return hyper.IOCounters{Bytes: numbers[prefix+".bytes"], Ops: numbers[prefix+".reqs"],
			Time: time.Duration(numbers[prefix+".times"])}
	}
	out := make(map[string]hyper.DiskCounters, len(disks))
	for _, d := range disks {
		prefix := prefixes[d.Target]
		if _, ok := numbers[prefix+".rd.bytes"]; ok {
			out[d.ID] = hyper.DiskCounters{Read: io(prefix + ".rd"), Write: io(prefix + ".wr")}
		}
	}
	return out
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
	times := func(cpu procfs.CPUStat) (busy, idle float64) { // User and Nice include the guests' time
		return cpu.User + cpu.Nice + cpu.System + cpu.IRQ + cpu.SoftIRQ + cpu.Steal, cpu.Idle + cpu.Iowait
	}
	c.Busy, c.Idle = times(stat.CPUTotal)
	if len(d.cpus) == 0 {
		c.OfferedBusy, c.OfferedIdle = c.Busy, c.Idle
	}
	for _, n := range d.cpus {
		busy, idle := times(stat.CPU[int64(n)])
		c.OfferedBusy, c.OfferedIdle = c.OfferedBusy+busy, c.OfferedIdle+idle
	}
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
			state, _, memoryKiB, cpus, used, err := l.DomainGetInfo(dom)
			c.Paused = golibvirt.DomainState(state) == golibvirt.DomainPaused
			c.CPUs, c.CPUTime, c.Memory = int(cpus), time.Duration(used), int64(memoryKiB)<<10
			return err
		})
		if err != nil && !isAnswer(err) {
			return nil, fmt.Errorf("read the counters of machine %s: %w", dom.Name, err)
		}
		if err == nil {
			err = diskCounters(ctx, x.monitor(dom.Name), &c)
		}
		if err == nil { // otherwise it is busy, or has just stopped
			out[dom.Name] = c
		}
	}
	return out, nil
}

// diskCounters adds what a QEMU's disks have read and written to c.
func diskCounters(ctx context.Context, qemu monitor, c *hyper.Counters) error {
	ctx, cancel := context.WithTimeout(ctx, blockStatsTime)
	defer cancel()
	var devices []struct {
		Disk  string `json:"node-name"`
		Stats struct {
			Read      uint64        `json:"rd_bytes"`
			Written   uint64        `json:"wr_bytes"`
			Reads     uint64        `json:"rd_operations"`
			Writes    uint64        `json:"wr_operations"`
			ReadTime  time.Duration `json:"rd_total_time_ns"`
			WriteTime time.Duration `json:"wr_total_time_ns"`
		} `json:"stats"`
	}
	err := qemu(ctx, "query-blockstats", nil, &devices)
	c.Disks = map[string]hyper.DiskCounters{}
	for _, device := range devices { // a PC has two for its root disk
		s, d := device.Stats, c.Disks[device.Disk]
		c.DiskRead, c.DiskWrite = c.DiskRead+s.Read, c.DiskWrite+s.Written
		d.Read.Bytes, d.Read.Ops, d.Read.Time = d.Read.Bytes+s.Read, d.Read.Ops+s.Reads, d.Read.Time+s.ReadTime
		d.Write.Bytes, d.Write.Ops, d.Write.Time = d.Write.Bytes+s.Written, d.Write.Ops+s.Writes, d.Write.Time+s.WriteTime
		c.Disks[device.Disk] = d
	}
	return err
}
