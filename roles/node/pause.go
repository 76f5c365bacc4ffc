package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"eucad/hyper"
	"eucad/roles/plan"
	"eucad/store/cloud"
)

// pauseTime bounds one try to pause guests, and one to power off those that could not be paused.
const pauseTime = 5 * time.Second

var errPaused = errors.New("the guest is paused until its node has a lease or disk space again")

// pause freezes guests without waiting for workers, which may be waiting for the head. It is
// repeated at every look at an expired lease, which also undoes a resume that came too late.
func (a *Agent) pause(ctx context.Context, ids []string) {
	var wg sync.WaitGroup
	for _, id := range ids {
		wg.Go(func() {
			err := a.within(ctx, pauseTime, func(ctx context.Context) error { return a.opt.Driver.Pause(ctx, id) })
			if err == nil {
				a.notePaused(id)
				return
			}
			if ctx.Err() != nil || a.isPaused(id) { // an earlier pause holds
				return
			}
			a.log.Error("lease expired: guest cannot be paused, and is powered off", "instance", id, "err", err)
			err = a.within(ctx, pauseTime, func(ctx context.Context) error { return a.opt.Driver.Halt(ctx, id, true) })
			if err != nil {
				a.log.Error("lease expired: guest cannot be powered off", "instance", id, "err", err)
				return
			}
			a.update(id, func(m *machine) {
				if a.noteChange(id); m.known.State == hyper.Running {
					m.known.State = hyper.Stopped
				}
			})
		})
	}
	wg.Wait()
}

func (a *Agent) within(ctx context.Context, d time.Duration, f func(context.Context) error) error {
	ctx, cancel := a.clock.WithTimeout(ctx, d)
	defer cancel()
	return f(ctx)
}

// update calls f with a.mu held, if the plan has the machine.
func (a *Agent) update(id string, f func(*machine)) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if m := a.machines[id]; m != nil {
		f(m)
	}
}

func (a *Agent) notePaused(id string) {
	a.update(id, func(m *machine) {
		first := !m.paused
		m.paused, a.lease.owed = true, true
		if first {
			a.log.Warn("lease expired: guest is paused", "instance", id)
			a.reports.add(m.status())
		}
		m.reboot = reboot{} // a frozen guest cannot shut down, so its deadline starts again
		if m.leave != nil { // a live migration would wait for the guest, and hold up its resume
			m.leave()
		}
	})
}

// whyPaused returns why a guest that should run stands still.
func (m *machine) whyPaused() cloud.Pause {
	switch {
	case m.known.State != hyper.Running:
	case m.overShare:
		return cloud.PausedOverShare
	case m.paused:
		return cloud.PausedNoLease
	case m.diskFull:
		return cloud.PausedDiskFull
	}
	return ""
}

// noteDiskFull reports when the hypervisor has paused a guest for lack of space, and when that ends. a.mu is held.
func (a *Agent) noteDiskFull(m *machine, now hyper.Counters) {
	full := now.Paused && m.expectedToRespond() && slices.ContainsFunc(m.want.Disks, isLocal)
	if full != m.diskFull {
		m.diskFull = full
		a.reports.add(m.status())
	}
}

func (a *Agent) isPaused(id string) (paused bool) {
	a.update(id, func(m *machine) { paused = m.paused })
	return paused
}

// resume lets a paused guest run again if the node has a lease and still holds the guest's volumes.
// A guest whose volumes went to another node is powered off. It returns the machine's
// state, and whether the plan can be applied now.
func (a *Agent) resume(ctx context.Context, want plan.Machine, known hyper.Status) (hyper.Status, bool, error) {
	alive := known.State == hyper.Running || known.State == hyper.Still
	var paused, leased, overShare bool
	a.update(want.ID, func(m *machine) {
		m.paused = m.paused && alive
		paused, overShare = m.paused, m.overShare
		leased, _ = a.lease.allows(a.clock.Now())
		leased = leased || isConfined(want)
		a.lease.owed = a.lease.owed || paused && !leased
	})
	if !paused || want.Power == hyper.Cut {
		return known, true, nil
	}
	if overShare && want.Power == hyper.Off { // it could fill the disk instead of shutting down
		known, err := a.powerOff(ctx, known)
		return known, false, err
	}
	if !leased || overShare {
		return known, false, nil
	}
	switch held, err := a.holdsVolumes(ctx, want); {
	case errors.Is(err, hyper.ErrWritesLost):
		a.writesLost(want.ID)
		return known, false, nil
	case err != nil:
		return known, false, fmt.Errorf("check the volumes of paused guest %s: %w", want.ID, err)
	case !held:
		a.log.Warn("paused guest is powered off: its volumes were given to another node", "instance", want.ID)
		known, err = a.powerOff(ctx, known)
		return known, false, err
	}
	// Cleared first, so that a pause which overtakes the call is not forgotten.
	a.update(want.ID, func(m *machine) { m.paused = false })
	if err := a.opt.Driver.Resume(ctx, want.ID); err != nil {
		a.update(want.ID, func(m *machine) { m.paused = true })
		return known, false, err
	}
	a.log.Info("guest is resumed", "instance", want.ID)
	known.Paused = false
	return known, true, nil
}

// holdsVolumes asks the volume server whether this node still has the lease on a machine's
// root volume. A failover takes all volumes of an instance before it starts elsewhere. The error
// is hyper.ErrWritesLost if the server lost writes to any of its volumes.
func (a *Agent) holdsVolumes(ctx context.Context, want plan.Machine) (held bool, err error) {
	if a.opt.Moves == nil || len(want.Disks) == 0 || isConfined(want) {
		return true, nil
	}
	err = a.within(ctx, plan.LeaseTime, func(ctx context.Context) (err error) {
		held, err = a.opt.Moves.Lend(ctx, want.Disks[0], "", "") // lends it to nobody
		if err != nil || !held {
			return err
		}
		for _, d := range want.Disks[1:] {
			// Other failures only fail this disk's I/O, as they would without a pause.
			if _, err := a.opt.Moves.Lend(ctx, d, "", ""); errors.Is(err, hyper.ErrWritesLost) {
				return err
			}
		}
		return nil
	})
	return held, err
}

// powerOff cuts a guest's power in a way that lets the same boot start again.
func (a *Agent) powerOff(ctx context.Context, known hyper.Status) (hyper.Status, error) {
	if err := a.opt.Driver.Halt(ctx, known.ID, true); err != nil {
		return known, err
	}
	if known.State == hyper.Running || known.State == hyper.Still {
		known.State, known.Paused = hyper.Stopped, false
	}
	return known, nil
}

// writesLost has a guest restarted whose volume server has lost writes that it had acknowledged.
// The server refuses the guest's I/O until then, also across a restart of this agent.
func (a *Agent) writesLost(id string) {
	a.update(id, func(m *machine) {
		if m.lost = true; m.leave != nil {
			m.leave()
		}
		if !a.stopped {
			a.enqueue(id, m)
		}
	})
}

// cutAfterLostWrites powers off a guest for which writesLost was called. Its file systems
// recover from that as from any power failure; a shutdown would write on top of what is missing.
func (a *Agent) cutAfterLostWrites(ctx context.Context, known hyper.Status) (hyper.Status, error) {
	lost := false
	a.update(known.ID, func(m *machine) { lost = m.lost })
	if !lost {
		return known, nil
	}
	a.log.Warn("guest is restarted: its volume server lost writes that were not flushed", "instance", known.ID)
	known, err := a.powerOff(ctx, known)
	if err == nil {
		a.update(known.ID, func(m *machine) { m.lost = false })
	}
	return known, err
}
