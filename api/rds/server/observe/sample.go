package observe

import (
	"cmp"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// A Sample describes a guest. Its rates and averages are for the time since the previous one, or since the boot.
type Sample struct {
	CPU                  float64 // percent
	FreeMemory, UsedSwap float64 // bytes
	FreeDisk, UsedDisk   float64 // bytes of the volume

	Read, Write    IO
	Queue          float64 // requests that the volume has yet to answer
	Received, Sent float64 // bytes a second

	// See engine.State.
	Connections, UsedTransactionIDs int
	Streaming                       bool
	Lag                             time.Duration

	Files []File
}

// IO describes the reads or the writes of a volume.
type IO struct {
	Ops, Bytes float64 // a second
	Latency    float64 // seconds
}

// counters are the kernel's, since the boot.
type counters struct {
	cpus, busy, idle float64 // the times are seconds, of all CPUs
	read, write      ioCounters
	queueMS          float64
	received, sent   float64
}

type ioCounters struct{ ops, sectors, ms float64 }

const sectorSize = 512 // of the kernel's statistics, whatever the device has

// A meter remembers the counters of the previous Sample.
type meter struct {
	dir string

	mu   sync.Mutex
	last counters
}

func (m *meter) sample() (Sample, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	proc, err := procfs.NewDefaultFS()
	if err != nil {
		return Sample{}, err
	}
	var disk unix.Statfs_t
	now, countersErr := readCounters(proc, m.dir)
	memory, err := proc.Meminfo()
	if err = cmp.Or(countersErr, err, unix.Statfs(m.dir, &disk)); err != nil {
		return Sample{}, err
	}
	s := now.since(m.last)
	m.last = now
	bytes := func(n *uint64) float64 { return float64(*cmp.Or(n, new(uint64))) }
	s.FreeMemory = bytes(memory.MemAvailableBytes)
	s.UsedSwap = bytes(memory.SwapTotalBytes) - bytes(memory.SwapFreeBytes)
	s.FreeDisk = float64(disk.Bavail) * float64(disk.Bsize)
	s.UsedDisk = float64(disk.Blocks-disk.Bfree) * float64(disk.Bsize)
	return s, nil
}

func readCounters(proc procfs.FS, dir string) (c counters, _ error) {
	var file unix.Stat_t
	stat, statErr := proc.Stat()
	links, err := proc.NetDev()
	if err = cmp.Or(statErr, err, unix.Stat(dir, &file)); err != nil {
		return c, err
	}
	cpu := stat.CPUTotal
	c.cpus, c.idle = float64(len(stat.CPU)), cpu.Idle+cpu.Iowait
	c.busy = cpu.User + cpu.Nice + cpu.System + cpu.IRQ + cpu.SoftIRQ + cpu.Steal
	delete(links, "lo")
	total := links.Total()
	c.received, c.sent = float64(total.RxBytes), float64(total.TxBytes)
	device := uint64(file.Dev)
	text, err := os.ReadFile(fmt.Sprintf("/sys/dev/block/%d:%d/stat", unix.Major(device), unix.Minor(device)))
	if os.IsNotExist(err) { // the file system has no block device
		return c, nil
	} else if err != nil {
		return c, err
	}
	return c, c.parseDisk(string(text))
}

// parseDisk reads the format of the kernel's Documentation/block/stat.rst.
func (c *counters) parseDisk(text string) error {
	var other float64
	_, err := fmt.Sscan(text, &c.read.ops, &other, &c.read.sectors, &c.read.ms,
		&c.write.ops, &other, &c.write.sectors, &c.write.ms, &other, &other, &c.queueMS)
	return err
}

// since measures time by the CPUs' counters, because the front end steps the guest's clock.
func (c counters) since(old counters) Sample {
	busy := c.busy - old.busy
	total := busy + c.idle - old.idle
	seconds := ratio(total, c.cpus)
	rates := func(now, old ioCounters) IO {
		ops := now.ops - old.ops
		return IO{ratio(ops, seconds), ratio((now.sectors-old.sectors)*sectorSize, seconds),
			ratio((now.ms-old.ms)/1000, ops)}
	}
	return Sample{CPU: 100 * ratio(busy, total), Read: rates(c.read, old.read), Write: rates(c.write, old.write),
		Queue:    ratio((c.queueMS-old.queueMS)/1000, seconds),
		Received: ratio(c.received-old.received, seconds), Sent: ratio(c.sent-old.sent, seconds)}
}

// ratio is 0 if a counter has wrapped around, or if nothing has happened.
func ratio(a, b float64) float64 {
	if a <= 0 || b <= 0 {
		return 0
	}
	return a / b
}
