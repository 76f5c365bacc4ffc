package node

import (
	"context"
	"time"

	"eucad/hyper"
	"eucad/roles/plan"
)

// A reboot is a plan whose Boot is higher than that of the running guest. The node presses the
// power button, and starts the guest again once it is off. That end carries the old Boot, so the
// front end never takes it for a guest-initiated shutdown, and a restarted eucad finds the same
// difference and carries on. After plan.ShutdownTime the driver resets the guest.
type reboot struct {
	boot  uint64    // of the guest that is asked to shut down
	since time.Time // by the clock's Now
}

// rebooting reports whether a guest has yet to go down for a reboot.
func rebooting(want plan.Machine, known hyper.Status) bool {
	return !want.Ended && want.Power == hyper.On && known.State == hyper.Running && known.Boot < want.Boot
}

// awaitShutdown reports whether the guest of this boot still has time to shut down.
// The time starts with the first call; further reboot requests do not extend it.
func (a *Agent) awaitShutdown(id string, boot uint64) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	m, now := a.machines[id], a.clock.Now()
	if m == nil {
		return true
	}
	if m.reboot.since.IsZero() || m.reboot.boot != boot {
		m.reboot = reboot{boot, now}
	}
	if now.Sub(m.reboot.since) < plan.ShutdownTime {
		return true
	}
	a.log.Warn("guest did not shut down in time for its reboot; resetting it", "instance", id)
	return false
}

// askToShutDown presses the power button of the guest of this boot.
func (a *Agent) askToShutDown(ctx context.Context, m hyper.Machine, boot uint64) error {
	m.Power, m.Boot = hyper.Off, boot
	return a.opt.Driver.Apply(ctx, m)
}

// cutForDetach powers off a guest that is to lose a disk in a reboot, and has not shut down in time. After a mere
// reset it could mount the disk again before it is asked to release it.
func (a *Agent) cutForDetach(ctx context.Context, want plan.Machine, known hyper.Status) (hyper.Status, error) {
	if len(want.Leaving) == 0 || !rebooting(want, known) || a.awaitShutdown(want.ID, known.Boot) {
		return known, nil
	}
	return a.powerOff(ctx, known)
}
