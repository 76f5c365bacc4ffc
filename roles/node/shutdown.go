package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"eucad/hyper"
	"eucad/roles/plan"
	"eucad/store/base/clock"
)

const (
	haltEvery = 500 * time.Millisecond // between looks at guests that shut down
	forceTime = 30 * time.Second       // after plan.ShutdownTime, to power off the rest

	// hostShutdownTime is the longest that ShutDownGuests takes. eucad-guests.service allows more.
	hostShutdownTime = plan.ShutdownTime + forceTime
)

// A Shutdown lists the guests that a host's shutdown ended.
type Shutdown struct {
	Clean  []string // they powered themselves off
	Forced []string // their power was cut
}

// ShutDownGuests prepares the host's shutdown: it shuts all guests down, and starts none until
// the agent is restarted. Volumes and network are served meanwhile. The instances stay
// running for the front end, so they keep their addresses and start again after the boot.
func (a *Agent) ShutDownGuests(ctx context.Context) (Shutdown, error) {
	if a.opt.Driver == nil {
		return Shutdown{}, nil
	}
	a.mu.Lock()
	a.halting = true
	for _, m := range a.machines {
		if m.leave != nil {
			m.leave()
		}
	}
	a.mu.Unlock()
	a.log.Info("host is shutting down: asking guests to shut down")
	return shutDown(ctx, a.opt.Driver, a.clock, a.working)
}

// ShutDownGuests is Agent.ShutDownGuests for a host where no agent runs.
func ShutDownGuests(ctx context.Context, d hyper.Driver) (Shutdown, error) {
	return shutDown(ctx, d, clock.System, func() bool { return false })
}

// joinShutdown plans a running guest as shutting down while the host does, or once it is evicted. An agent that
// has just started has yet to open the guest's volumes, without which the guest cannot write its cache out.
func (a *Agent) joinShutdown(ctx context.Context, want *plan.Machine, known hyper.Status) error {
	a.mu.Lock()
	m := a.machines[want.ID]
	halting := a.halting || m != nil && m.evicted()
	a.mu.Unlock()
	if !halting || want.Power != hyper.On || known.State != hyper.Running {
		return nil
	}
	want.Power, want.Boot = hyper.Off, known.Boot
	// Halt comes first, so that the guest's end is recorded as the host's doing.
	return a.opt.Driver.Halt(ctx, want.ID, false)
}

// working reports whether a guest is being worked on, and so may be about to start.
func (a *Agent) working() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, m := range a.machines {
		if m.busy {
			return true
		}
	}
	return false
}

// shutDown halts all guests in parallel until none runs or is starting.
func shutDown(ctx context.Context, d hyper.Driver, c clock.Clock, starting func() bool) (out Shutdown, err error) {
	ctx, cancel := c.WithTimeout(ctx, hostShutdownTime)
	defer cancel()
	forced := map[string]bool{} // has all tenants' guests that were seen
	for start := c.Now(); ; {
		late := clock.Since(c, start) >= plan.ShutdownTime
		more := !late && starting() // before List, which then has what was starting
		all, err := d.List(ctx)
		all = slices.DeleteFunc(all, func(s hyper.Status) bool { return s.State != hyper.Running && s.State != hyper.Still })
		if err == nil && len(all) == 0 && !more {
			break
		}
		errs := make([]error, len(all))
		var wg sync.WaitGroup
		for n, s := range all {
			force := late || s.Paused || s.State == hyper.Still // a frozen guest cannot react
			if s.Service {                                      // it has no power button, and survives a power failure
				force = true
			} else {
				forced[s.ID] = force
			}
			wg.Go(func() {
				call, cancel := c.WithTimeout(ctx, forceTime/2) // a hung guest must not hold up the next round
				defer cancel()
				errs[n] = d.Halt(call, s.ID, force)
			})
		}
		wg.Wait()
		if !clock.Sleep(ctx, c, haltEvery) {
			return out, fmt.Errorf("guests may still be running: %w", errors.Join(append(errs, err, ctx.Err())...))
		}
	}
	for _, id := range slices.Sorted(maps.Keys(forced)) {
		if forced[id] {
			slog.Warn("guest did not shut down, and was powered off", "instance", id)
			out.Forced = append(out.Forced, id)
		} else {
			out.Clean = append(out.Clean, id)
		}
	}
	return out, nil
}
