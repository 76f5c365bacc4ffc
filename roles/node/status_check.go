package node

import (
	"time"

	"eucad/hyper"
	"eucad/roles/plan"
)

// The instance status check fails a guest whose kernel has stopped. It uses the samples, in which any of these is a
// sign of life:
//
//   - The guest has sent a frame. An idle one is probed, so that it does.
//   - It has read or written a disk, as it does while it boots.
//   - It has taken a whole burst of probes. A firewall in the guest may drop them, but only after the driver has made
//     room for more. The receive ring of a dead guest fills up, and then its tap stops counting.
//
// The limits count samples, so the time in which eucad, the hypervisor or the guest stood still does not count.
const (
	probeBurst = 128 // half of a receive ring

	deadAfter = int(2 * time.Minute / sampleEvery) // longer than a guest takes to reset itself and load its driver

	// neverUpAfter is for a guest that has not sent anything since it was powered on.
	neverUpAfter = int(10 * time.Minute / sampleEvery)
)

// A prober is a Network with real guests. Probe sends the guest of a port n requests that its kernel answers.
type prober interface {
	Probe(port string, n int) error
}

// A statusCheck is that of one boot.
type statusCheck struct {
	boot   uint64
	result plan.Check
	sent   int // probes to each port since the last reading
	missed int // readings in a row without a sign of life, each after a burst
}

// step takes the next reading, and returns how many probes to send.
func (c *statusCheck) step(was, now *reading) (probes int) {
	alive, everSent := now.DiskRead != was.DiskRead || now.DiskWrite != was.DiskWrite, false
	for id, s := range now.ports {
		before, known := was.ports[id]
		if known && s.TxPackets != before.TxPackets {
			c.result, c.missed = plan.CheckPassed, 0
			return 0
		}
		alive = alive || known && c.sent == probeBurst && increase(before.RxPackets, s.RxPackets) >= probeBurst
		everSent = everSent || s.TxPackets > 0
	}
	switch {
	case c.sent == 0:
		return 1
	case alive:
		c.result, c.missed = plan.CheckPassed, 0
	case c.sent == probeBurst:
		if c.missed++; c.missed >= neverUpAfter || everSent && c.missed >= deadAfter {
			c.result = plan.CheckFailed
		}
	}
	return probeBurst
}

// checkGuest takes a reading of m, reports a new result, and returns how many probes to send. a.mu is held.
func (a *Agent) checkGuest(m *machine, was, now *reading) (probes int) {
	c := &m.check
	if c.boot != m.known.Boot {
		*c = statusCheck{boot: m.known.Boot}
	}
	if _, ok := a.opt.Network.(prober); !ok || !m.expectedToRespond() || now.Paused || len(now.ports) == 0 {
		c.sent, c.missed = 0, 0
		return 0
	}
	before := c.result
	if c.sent = c.step(was, now); c.result != before {
		if c.result == plan.CheckFailed {
			a.log.Warn("guest fails its status check", "instance", m.want.ID)
		}
		a.reports.add(m.status())
	}
	return c.sent
}

// expectedToRespond is false for a guest that is starting, stopping, hibernating, migrating or paused.
func (m *machine) expectedToRespond() bool {
	w := &m.want
	return m.known.State == hyper.Running && m.known.Boot == w.Boot && w.Power == hyper.On && !w.Ended &&
		w.From == "" && w.To == "" && w.Memory == nil && !m.paused
}

// probe sends n probes to each port. A guest that they have not reached misses nothing.
func (a *Agent) probe(m *machine, ports []string, n int) {
	for i := 0; i < len(ports) && n > 0; i++ {
		if err := a.opt.Network.(prober).Probe(ports[i], n); err != nil {
			a.log.Debug("cannot probe a guest", "err", err)
			a.mu.Lock()
			m.check.sent = 0
			a.mu.Unlock()
		}
	}
}
