package node

import (
	"context"
	"time"

	"eucad/hyper"
	"eucad/net/fabric"
	"eucad/roles/plan/measure"
	"eucad/store/base/clock"
)

const (
	sampleEvery = 10 * time.Second
	maxSamples  = 12 // of each guest; its load needs those of one minute
)

// A history is a guest's recent resource use. It is kept in memory only.
type history struct {
	points []point // oldest first
	last   reading
	minute measure.Guest // since the open minute began
}

// A point is a guest's use of its vCPUs, in percent, during the interval that ends at a time.
type point struct {
	at  time.Time
	cpu float64
}

// A reading is a guest's counters at one moment.
type reading struct {
	hyper.Counters
	ports   map[string]fabric.Stats // by port ID
	started time.Time               // when the guest did
	at      time.Time               // monotonic; zero before the first reading
}

// add records the use between the last reading and now, and stamps it with wall.
func (h *history) add(now reading, wall time.Time) {
	was := h.last
	h.last = now
	seconds := now.at.Sub(was.at).Seconds()
	if was.at.IsZero() || !was.started.Equal(now.started) || now.CPUTime < was.CPUTime || seconds <= 0 {
		return // another run of the guest, with counters of its own
	}
	p := point{wall, min(100, 100*(now.CPUTime-was.CPUTime).Seconds()/seconds/float64(max(now.CPUs, 1)))}
	if seconds <= maxInterval.Seconds() {
		h.minute.AddCPU(p.cpu, seconds)
		addUse(&h.minute, &was, &now)
	}
	if len(h.points) == maxSamples {
		h.points = append(h.points[:0], h.points[1:]...)
	}
	h.points = append(h.points, p)
}

// since returns the use of the vCPUs in each sample after start.
func (h *history) since(start time.Time) (cpu []float64) {
	for _, p := range h.points {
		if p.at.After(start) {
			cpu = append(cpu, p.cpu)
		}
	}
	return cpu
}

// takeSamples adds to the history of each running guest, until ctx ends. One sample is at the end of each minute.
func (a *Agent) takeSamples(ctx context.Context) error {
	for wall := a.clock.Wall(); ; {
		a.closeMinute(wall)
		now := a.clock.Wall()
		wall = now.Add(sampleEvery + time.Second).Truncate(sampleEvery) // a shorter interval would be imprecise
		if !clock.Sleep(ctx, a.clock, wall.Sub(now)) {
			return nil
		}
		a.reportPasswords(ctx)
		if err := a.sampleHost(); err != nil {
			a.log.Debug("cannot sample the host; will retry", "err", err)
		}
		if err := a.within(ctx, sampleEvery, a.sample); err != nil && ctx.Err() == nil {
			a.log.Debug("cannot sample guests; will retry", "err", err)
		}
	}
}

// sample takes one reading of each running guest.
func (a *Agent) sample(ctx context.Context) error {
	all, err := a.opt.Meter.Counters(ctx)
	if err != nil {
		return err
	}
	at, wall := a.clock.Now(), a.clock.Wall()
	for id, counters := range all {
		r := reading{Counters: counters, at: at}
		var ports []string
		a.mu.Lock()
		m := a.machines[id]
		if m != nil {
			ports, r.started = m.want.Ports, m.known.Since
		}
		a.mu.Unlock()
		if m == nil {
			continue
		}
		r.ports = a.portStats(ctx, ports)
		a.mu.Lock()
		probes := a.checkGuest(m, &m.history.last, &r)
		a.noteDiskFull(m, counters)
		m.history.add(r, wall)
		a.mu.Unlock()
		a.probe(m, ports, probes)
	}
	return nil
}

// portStats returns the counters of the ports that have a tap.
func (a *Agent) portStats(ctx context.Context, ports []string) map[string]fabric.Stats {
	if a.opt.Network == nil {
		return nil
	}
	out := make(map[string]fabric.Stats, len(ports))
	for _, id := range ports {
		if s, err := a.opt.Network.Stats(ctx, id); err == nil {
			out[id] = s
		}
	}
	return out
}
