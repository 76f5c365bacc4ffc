package libvirt

import (
	"context"
	"time"

	golibvirt "github.com/digitalocean/go-libvirt"

	"eucad/hyper"
)

// A guest with PCI devices starts slowly; see hyper.PinTime. Beginning again would be no faster, so its start is
// neither timed out early nor taken for the leftover of a crash.

// deviceStartTime replaces createTime for such a guest. It is as long as a launch may take.
const deviceStartTime = 10 * time.Minute

const errPinning hyper.Refusal = "its host is still pinning its memory for its PCI devices"

// isPinning reports whether libvirt is still starting a machine with PCI devices.
func (d *Driver) isPinning(ctx context.Context, id string, dom golibvirt.Domain) (is bool, err error) {
	if r := d.record(id); r.state.alive() || len(r.machine.Machine.PCI) == 0 {
		return false, nil
	}
	err = d.signal(ctx, id, "inspect", func(l *golibvirt.Libvirt) error {
		state, reason, err := l.DomainGetState(dom, 0)
		is = golibvirt.DomainState(state) == golibvirt.DomainPaused &&
			golibvirt.DomainPausedReason(reason) == golibvirt.DomainPausedStartingUp
		return err
	})
	return is, err
}

// continueStart takes over the start of a machine with PCI devices from an eucad that was killed. It reports whether
// there is nothing more to apply in this pass.
func (d *Driver) continueStart(ctx context.Context, m hyper.Machine, dom golibvirt.Domain) (done bool, err error) {
	switch pinning, err := d.isPinning(ctx, m.ID, dom); {
	case err != nil:
		return true, err
	case pinning && m.Power == hyper.On:
		return true, errPinning
	case pinning:
		return true, d.cut(ctx, m.ID, dom)
	case len(m.PCI) == 0 || m.Power != hyper.On:
		return false, nil
	}
	half, err := d.halfStarted(ctx, m.ID, dom)
	if half && err == nil {
		if err := d.wake(ctx, m, dom); err != nil { // before libvirt 9.2, a disk does not survive its first connection
			d.log.Warn("cannot complete an interrupted start; repeating it", "instance", m.ID, "err", err)
		}
	}
	return err != nil, err
}

// abortStart ends the start of a machine with PCI devices if ctx was cancelled. libvirt would go on with it.
func (d *Driver) abortStart(ctx context.Context, m hyper.Machine) {
	if ctx.Err() == nil || len(m.PCI) == 0 || d.record(m.ID).state.alive() {
		return
	}
	ctx = context.WithoutCancel(ctx)
	dom, found, err := d.find(ctx, m.ID, m.UUID)
	if found {
		err = d.cut(ctx, m.ID, dom)
	}
	if err != nil {
		d.log.Warn("cannot end a cancelled start", "instance", m.ID, "err", err)
	}
}
