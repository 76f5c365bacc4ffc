package node

import (
	"context"
	"time"

	"eucad/hyper"
	"eucad/net/fabric"
	"eucad/roles/plan/measure"
	"eucad/store/base/clock"
	"eucad/store/cloud"
)

const (
	sampleEvery = 10 * time.Second
	maxSamples  = 360 // of each guest: one hour
)

// A history is a guest's recent resource use. It is kept in memory only.
type history struct {
	points []point // oldest first
	last   reading
	minute measure.Guest // since the open minute began
}

// A point is a cloud.Sample in 24 bytes.
type point struct {
	unix                                            uint32
	cpu, diskRead, diskWrite, networkIn, networkOut float32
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
	rate := func(was, now uint64) float32 {
		if now < was { // a disk was detached or a tap was replaced, so the amount is unknown
			return 0
		}
		return float32(float64(now-was) / seconds)
	}
	p := point{
		unix:     uint32(wall.Unix()),
		cpu:      float32(min(100, 100*(now.CPUTime-was.CPUTime).Seconds()/seconds/float64(max(now.CPUs, 1)))),
		diskRead: rate(was.DiskRead, now.DiskRead), diskWrite: rate(was.DiskWrite, now.DiskWrite),
	}
	for id, s := range now.ports {
		if before, ok := was.ports[id]; ok {
			p.networkIn += rate(before.RxBytes, s.RxBytes)
			p.networkOut += rate(before.TxBytes, s.TxBytes)
		}
	}
	if seconds <= maxInterval.Seconds() {
		h.minute.AddCPU(float64(p.cpu), seconds)
		addUse(&h.minute, &was, &now)
	}
	if len(h.points) == maxSamples {
		h.points = append(h.points[:0], h.points[1:]...)
	}
	h.points = append(h.points, p)
}

// since returns the samples after start.
func (h *history) since(start time.Time) []cloud.Sample {
	var out []cloud.Sample
	for _, p := range h.points {
		if at := time.Unix(int64(p.unix), 0).UTC(); at.After(start) {
			out = append(out, cloud.Sample{At: at, CPU: float64(p.cpu), DiskRead: float64(p.diskRead),
				DiskWrite: float64(p.diskWrite), NetworkIn: float64(p.networkIn), NetworkOut: float64(p.networkOut)})
		}
	}
	return out
}

// Samples returns the resource use of instance id on this node in the last hour, oldest first.
func (a *Agent) Samples(id string) []cloud.Sample {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch m := a.machines[id]; {
	case m == nil:
		return nil
	case a.opt.Meter == nil && m.known.State == hyper.Running:
		return simulatedSamples(id, m.known.Since, a.clock.Wall())
	default:
		return m.history.since(a.clock.Wall().Add(-maxSamples * sampleEvery))
	}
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
