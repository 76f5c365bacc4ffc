package node

import (
	"context"
	"maps"
	"slices"
	"time"

	"eucad/hyper"
	"eucad/roles/plan"
)

const leaseTick = time.Second // between looks at the lease

// A lease is when a head of the zone last granted one to this node, by
// what passes.
type lease struct {
	start   time.Time // of the agent
	renewed time.Time // when was asked for what it last granted; zero: nothing yet
	owed    bool      // some guest was paused or not started for want of a lease
}

// allows reports whether guests that may be started elsewhere may be started
// here, and whether those that run may go on. After a restart of eucad guests
// go on for a while, for that must not disturb them; but none starts before
// the head answers, for it may have been started elsewhere.
func (l lease) allows(now time.Time) (start, keep bool) {
	if l.renewed.IsZero() {
		return false, now.Sub(l.start) < plan.StopAfter
	}
	ok := now.Sub(l.renewed) < plan.StopAfter
	return ok, ok
}

// Renewed notes that the head has granted the lease that it was asked for at
// this Now of Options.Clock.
func (a *Agent) Renewed(sent time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if sent.After(a.lease.renewed) {
		a.lease.renewed = sent
	}
}

// mayStart reports whether the lease allows what is wanted of a machine. Nothing
// starts on a host that shuts down, and no Spot instance on a workstation that is closed.
func (a *Agent) mayStart(want plan.Machine, known hyper.Status) bool {
	if want.Ended || want.Power != hyper.On {
		return true
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.halting || a.withheld(&want, known) {
		return false
	}
	if !a.opt.Leased || !want.Movable {
		return true
	}
	start, keep := a.lease.allows(a.clock.Now())
	if start || keep && known.State == hyper.Running {
		return true
	}
	a.lease.owed = true
	return false
}

// keepLease pauses the guests that may be started elsewhere when the lease has
// run out, and has workers resume or start them when there is one, until ctx ends.
func (a *Agent) keepLease(ctx context.Context) error {
	ticks, stop := a.clock.Tick(leaseTick)
	defer stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ticks:
		}
		a.mu.Lock()
		start, keep := a.lease.allows(a.clock.Now())
		if keep && !a.lease.owed {
			a.mu.Unlock()
			continue
		}
		var run []string
		for _, id := range slices.Sorted(maps.Keys(a.machines)) {
			m := a.machines[id]
			if !m.want.Movable && !m.paused || m.want.Ended {
				continue
			}
			if start && a.lease.owed {
				a.enqueue(id, m)
			}
			if m.known.State == hyper.Running && m.want.Movable {
				run = append(run, id)
			}
		}
		if start {
			a.lease.owed = false
		}
		if !keep && len(run) > 0 {
			a.lease.owed = true
		}
		a.mu.Unlock()
		if !keep {
			a.pause(ctx, run)
		}
	}
}
