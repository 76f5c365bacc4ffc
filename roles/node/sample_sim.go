package node

import (
	"hash/crc32"
	"math"
	"time"

	"eucad/hyper"
	"eucad/net/fabric"
	"eucad/roles/plan/measure"
	"eucad/store/cloud"
)

// A madeUpSample is a simulated guest's use of its host.
type madeUpSample struct {
	CPU float64 // percent of all its vCPUs

	// In bytes per second.
	DiskRead, DiskWrite, NetworkIn, NetworkOut float64
}

// simulatedSample makes up sample n of a simulated guest. It is derived on demand, so that a simulation needs no timer.
func simulatedSample(id string, n int) madeUpSample {
	phase := float64(crc32.ChecksumIEEE([]byte(id)) % 1000)
	wave := func(period float64) float64 { // from 0 to 1
		x := (float64(n) + phase) / period
		return 0.5 + 0.35*math.Sin(x) + 0.15*math.Sin(4.3*x)
	}
	return madeUpSample{
		CPU:      2 + 30*wave(17),
		DiskRead: 400e3 * wave(7), DiskWrite: 900e3 * wave(11), NetworkIn: 250e3 * wave(23), NetworkOut: 80e3 * wave(13),
	}
}

// simulatedLoad uses the latest sample. A simulated guest occupies half its memory.
func simulatedLoad(m *machine, now time.Time) cloud.GuestLoad {
	last := simulatedSample(m.want.ID, max(0, int(now.Sub(m.known.Since)/sampleEvery)))
	return cloud.GuestLoad{CPUs: m.want.CPUs, CPU: last.CPU, Memory: int64(m.want.MemoryMiB) << 20 / 2}
}

// simulatedMinute makes up a report from the guests that run now. All their I/O goes to the first disk.
func (a *Agent) simulatedMinute(start time.Time) measure.Report {
	const packetSize, requestSize, requestTime = 1000, 16 << 10, time.Millisecond
	io := func(rate float64) hyper.IOCounters {
		ops := uint64(60 * rate / requestSize)
		return hyper.IOCounters{Bytes: ops * requestSize, Ops: ops, Time: time.Duration(ops) * requestTime}
	}
	r := measure.Report{Guests: map[string]*measure.Guest{}, Balancers: a.measureBalancers()}
	a.mu.Lock()
	defer a.mu.Unlock()
	for id, m := range a.machines {
		if m.known.State != hyper.Running {
			continue
		}
		s := simulatedSample(id, int(start.Add(time.Minute).Sub(m.known.Since)/sampleEvery))
		in, out := uint64(60*s.NetworkIn), uint64(60*s.NetworkOut)
		g := &measure.Guest{Seconds: 60, CPU: s.CPU, Disks: make([]measure.Disk, len(m.want.Disks)),
			Network: fabric.Stats{RxBytes: in, RxPackets: in / packetSize, TxBytes: out, TxPackets: out / packetSize}}
		for n, d := range m.want.Disks {
			if g.Disks[n].ID = d.ID; n == 0 {
				g.Disks[n].Read, g.Disks[n].Write = io(s.DiskRead), io(s.DiskWrite)
			}
		}
		r.Guests[id] = g
	}
	return r
}
