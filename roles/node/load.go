package node

import (
	"time"

	"eucad/hyper"
	"eucad/store/cloud"
)

// maxLoadAge is how long a measurement counts as current.
const maxLoadAge = 3 * sampleEvery

// A hostReading is the host's last counters, and its load since the reading before.
type hostReading struct {
	hyper.HostCounters
	at   time.Time // monotonic; zero before the first reading
	load *cloud.HostLoad

	earlier []hyper.HostCounters // the readings of the minute before, oldest first
}

// sampleHost takes one reading of the whole host, if the driver can.
func (a *Agent) sampleHost() error {
	meter, ok := a.opt.Meter.(hyper.HostMeter)
	if !ok {
		return nil
	}
	now, err := meter.HostCounters()
	if err != nil {
		return err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	was := a.hostReading
	a.hostReading = hostReading{HostCounters: now, at: a.clock.Now()}
	// The kernel's count of I/O waits, which is part of Idle, can decrease.
	if busy, idle := max(now.Busy-was.Busy, 0), max(now.Idle-was.Idle, 0); !was.at.IsZero() && busy+idle > 0 {
		a.hostReading.load = &cloud.HostLoad{CPU: 100 * busy / (busy + idle), Memory: now.Memory,
			TotalMemory: now.TotalMemory}
		if a.hostReading.at.Sub(was.at) < maxLoadAge {
			a.hostReading.averageMinute(append(was.earlier, was.HostCounters))
		}
	}
	return nil
}

// averageMinute sets the load's MinuteCPU from consecutive earlier readings.
func (r *hostReading) averageMinute(earlier []hyper.HostCounters) {
	r.earlier = earlier[max(len(earlier)-int(time.Minute/sampleEvery), 0):]
	first := r.earlier[0]
	if busy, idle := max(r.OfferedBusy-first.OfferedBusy, 0), max(r.OfferedIdle-first.OfferedIdle, 0); busy+idle > 0 {
		r.load.MinuteCPU = new(100 * busy / (busy + idle))
	}
}

// meanCPU returns that of at least one sample.
func meanCPU(samples []float64) (mean float64) {
	for _, s := range samples {
		mean += s
	}
	return mean / float64(len(samples))
}

// Load returns what this node and its guests currently use.
func (a *Agent) Load() cloud.NodeLoad {
	a.mu.Lock()
	defer a.mu.Unlock()
	load, wall := cloud.NodeLoad{Guests: map[string]cloud.GuestLoad{}}, a.clock.Wall()
	if a.clock.Now().Sub(a.hostReading.at) < maxLoadAge {
		load.Host = a.hostReading.load
	}
	for id, m := range a.machines {
		if m.known.State != hyper.Running {
			continue
		}
		if a.opt.Meter == nil {
			load.Guests[id] = simulatedLoad(m, wall)
		} else if recent := m.history.since(wall.Add(-maxLoadAge)); recent != nil {
			last := &m.history.last
			load.Guests[id] = cloud.GuestLoad{CPUs: last.CPUs, CPU: recent[len(recent)-1], Memory: last.Memory,
				MinuteCPU: new(meanCPU(m.history.since(wall.Add(-time.Minute))))}
		}
	}
	return load
}
