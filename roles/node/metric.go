package node

import (
	"cmp"

	"eucad/hyper"
	"eucad/store/base/clock"
	"eucad/store/base/metric"
)

// Gauges tells how the node is.
func (a *Agent) Gauges(set metric.Set) {
	if a.opt.Driver == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	states := map[hyper.State]float64{hyper.Running: 0}
	for _, m := range a.machines {
		states[m.known.State]++
	}
	for state, n := range states {
		set(metric.Machines, n, string(state))
	}
	set(metric.LeaseAge, clock.Since(a.clock, cmp.Or(a.lease.renewed, a.lease.start)).Seconds())
	set(metric.Queue, float64(len(a.queue)), "machines")
	a.reports.mu.Lock()
	defer a.reports.mu.Unlock()
	set(metric.Queue, float64(len(a.reports.ids)), "reports")
}
