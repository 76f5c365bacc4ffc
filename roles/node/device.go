package node

import (
	"context"

	"eucad/hyper"
	"eucad/roles/plan"
)

func startsWithDevices(want plan.Machine, known hyper.Status) bool {
	return len(want.PCI) > 0 && want.Power == hyper.On && !want.Ended && !isAlive(known)
}

// startWithDevices starts a machine beside the workers, because that may take long; see hyper.PinTime. A stop, an
// eviction or the host's shutdown cancels it. a.mu is held.
func (a *Agent) startWithDevices(ctx context.Context, m *machine, want plan.Machine, known hyper.Status, w *stopwatch) {
	try, cancel := context.WithCancel(ctx)
	m.leave = cancel
	a.moving.Go(func() {
		defer cancel()
		now, err := known, error(nil)
		if a.mayStart(want, known) { // the download of its image must outlast this attempt
			err = a.resolve(ctx, new(want.Machine), known.Volumes)
		}
		if err == nil {
			now, err = a.apply(try, want, known, w)
		}
		a.mu.Lock()
		m.leave = nil
		a.mu.Unlock()
		if ctx.Err() == nil {
			a.applied(m, want, known, now, w, err)
		}
	})
}
