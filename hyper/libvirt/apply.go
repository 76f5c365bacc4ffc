package libvirt

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	golibvirt "github.com/digitalocean/go-libvirt"
	"golang.org/x/sync/errgroup"

	"eucad/hyper"
	"eucad/store/base/crash"
	"eucad/store/base/file"
)

// askPeriod is the least time between two requests to a guest to shut down.
// Some guests take a second one, while the first is under way, as a new one.
const askPeriod = 5 * time.Second

// Apply makes m as described; see hyper.Driver.
func (d *Driver) Apply(ctx context.Context, m hyper.Machine) error {
	if err := m.Check(); err != nil {
		return err
	}
	unlock, err := d.locks.lock(ctx, m.ID)
	if err != nil {
		return err
	}
	defer unlock()
	dom, running, err := d.find(ctx, m.ID, m.UUID)
	if err != nil {
		return err
	}
	if running {
		return d.applyRunning(ctx, m, dom)
	}
	d.noteEnd(m.ID)
	if !d.record(m.ID).state.starts(m) {
		return d.prepare(ctx, m)
	}
	return d.start(ctx, m)
}

// applyRunning makes a running machine do what m.Power says.
func (d *Driver) applyRunning(ctx context.Context, m hyper.Machine, dom golibvirt.Domain) error {
	// First of all, for eucad may have made them anew: QEMU does next to nothing while it waits for a disk.
	if err := errors.Join(d.confineRunning(ctx, m, dom), d.lendSockets(ctx, m)); err != nil && m.Power != hyper.Cut {
		return err
	}
	if done, err := d.continueStart(ctx, m, dom); done {
		return err
	}
	if half, err := d.halfStarted(ctx, m.ID, dom); err != nil || half {
		if err == nil {
			err = d.cut(ctx, m.ID, dom)
		}
		if err != nil || m.Power != hyper.On {
			return err
		}
		return d.start(ctx, m)
	}
	if err := d.adopt(ctx, m, dom); err != nil {
		return err
	}
	r := d.record(m.ID)
	if r.state.State == hyper.Still && m.Power != hyper.Cut {
		if err := d.goOn(ctx, r, m, dom); err != nil {
			return err
		}
		r = d.record(m.ID)
	}
	switch {
	case m.Power == hyper.Cut:
		return d.cut(ctx, m.ID, dom)
	case m.Power == hyper.Off: // an interrupted hibernation may have left it paused
		return errors.Join(d.resume(ctx, m.ID, dom), d.shutDown(ctx, m.ID, dom))
	case r.state.Boot < m.Boot:
		err := d.signal(ctx, m.ID, "reset", func(l *golibvirt.Libvirt) error { return l.DomainReset(dom, 0) })
		if err != nil {
			return err
		}
		d.setMark(m.ID, frozen, false)
		r.state.Boot, r.state.Since = m.Boot, time.Now().UTC()
		r.machine.Machine.Boot = m.Boot
		if err := d.keep(r); err != nil {
			return err
		}
	}
	devices := d.setDevices(ctx, m, dom) // a device that fails does not block the rest
	r = d.record(m.ID)
	if !bytes.Equal(r.machine.Machine.Meta, m.Meta) {
		if err := d.setMeta(ctx, r, m, dom); err != nil {
			return err
		}
	}
	return errors.Join(devices, d.resume(ctx, m.ID, dom))
}

// setMeta replaces what is kept with a running domain.
func (d *machines) setMeta(ctx context.Context, r record, m hyper.Machine, dom golibvirt.Domain) error {
	r.machine.Machine.Meta = m.Meta
	xml := noteXML(r.machine.Machine, d.machineDir(m.ID), false)
	err := d.signal(ctx, m.ID, "set metadata of", func(l *golibvirt.Libvirt) error {
		return l.DomainSetMetadata(dom, int32(golibvirt.DomainMetadataElement), golibvirt.OptString{xml},
			golibvirt.OptString{"eucad"}, golibvirt.OptString{metadataURI}, golibvirt.DomainAffectLive)
	})
	if err != nil {
		return err
	}
	return d.keep(r)
}

// resume lets a guest go on that QEMU stopped when the host's disk was full, or when its
// state had been sent and the eucad that did it died.
func (d *Driver) resume(ctx context.Context, id string, dom golibvirt.Domain) error {
	return d.signal(ctx, id, "resume", func(l *golibvirt.Libvirt) error {
		state, reason, err := l.DomainGetState(dom, 0)
		if err != nil || golibvirt.DomainState(state) != golibvirt.DomainPaused {
			return err
		}
		switch golibvirt.DomainPausedReason(reason) {
		case golibvirt.DomainPausedIoerror, golibvirt.DomainPausedUnknown, golibvirt.DomainPausedMigration:
			return l.DomainResume(dom)
		}
		return nil
	})
}

// mayAsk reports whether a guest may be asked to shut down now, and notes that it is.
func (d *machines) mayAsk(id string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if time.Since(d.asked[id]) < askPeriod {
		return false
	}
	d.asked[id] = time.Now()
	return true
}

// shutDown presses the guest's power button.
func (d *Driver) shutDown(ctx context.Context, id string, dom golibvirt.Domain) error {
	if !d.mayAsk(id) {
		return nil
	}
	return d.signal(ctx, id, "shut down", func(l *golibvirt.Libvirt) error {
		return l.DomainShutdownFlags(dom, golibvirt.DomainShutdownAcpiPowerBtn)
	})
}

// cut destroys a domain, and notes that it was we who did.
func (d *Driver) cut(ctx context.Context, id string, dom golibvirt.Domain) error {
	if err := d.destroy(ctx, id, dom); err != nil {
		return err
	}
	d.end(id, hyper.Stopped)
	return nil
}

// destroy ends a domain at once.
func (d *Driver) destroy(ctx context.Context, id string, dom golibvirt.Domain) error {
	if d.record(id).marks&paused != 0 {
		// A frozen QEMU answers neither its monitor nor libvirt's SIGTERM, and thawing it would run the guest.
		d.setMark(id, halted, true)
		if err := d.signalQEMU(id, syscall.SIGKILL); err != nil && !errors.Is(err, errNoQEMU) {
			d.log.Warn("cannot kill a paused guest; falling back to libvirt", "instance", id, "err", err)
		}
	} else {
		d.letGo(ctx, id, func(ctx context.Context, what string, args map[string]any, out any) error {
			return d.monitor(ctx, dom, what, args, out)
		})
	}
	return d.signal(ctx, id, "stop", func(l *golibvirt.Libvirt) error { return l.DomainDestroyFlags(dom, 0) })
}

// signal makes a call about a domain that may be gone meanwhile, which is as well.
func (d *machines) signal(ctx context.Context, id, verb string, f func(*golibvirt.Libvirt) error) error {
	crash.Before(verb, id)
	err := d.client.call(ctx, callTime, f)
	crash.After(verb, id)
	if isCode(err, golibvirt.ErrNoDomain) || isCode(err, golibvirt.ErrOperationInvalid) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("%s machine %s: %w", verb, id, err)
	}
	return nil
}

// prepare makes the record and disks of a machine that is not to run.
func (d *machines) prepare(ctx context.Context, m hyper.Machine) error {
	fresh := !exists(d.machineDir(m.ID))
	crash.Before("make the directory of", m.ID)
	if err := file.MakeDir(d.machineDir(m.ID), 0o711); err != nil {
		return fmt.Errorf("create the directory of machine %s: %w", m.ID, err)
	}
	crash.After("make the directory of", m.ID)
	d.setMark(m.ID, halted|paused|frozen, false)
	r := d.record(m.ID)
	old := r.machine
	r.machine.Machine = m
	for _, disk := range m.Disks {
		if disk.Epoch == 0 && !exists(disk.Path) && !slices.Contains(r.machine.Made, disk.Path) {
			r.machine.Made = append(r.machine.Made, disk.Path)
		}
	}
	var g errgroup.Group
	if !sameMade(old, r.machine) {
		g.Go(func() error { return d.keepMachine(r) })
	}
	for _, disk := range m.Disks {
		g.Go(func() error { return makeDisk(ctx, disk) })
	}
	if m.Seed != nil && m.Power != hyper.Cut {
		g.Go(func() error { return writeSeed(d.machineDir(m.ID), m.Seed) })
	}
	if err := g.Wait(); err != nil {
		if fresh {
			err = errors.Join(err, d.erase(r))
		}
		return fmt.Errorf("prepare machine %s: %w", m.ID, err)
	}
	return nil
}

// start starts a machine that doesn't run.
func (d *Driver) start(ctx context.Context, m hyper.Machine) error {
	if m.Paravirtual {
		return fmt.Errorf("%w: %s is paravirtual, and this host does not run Xen", hyper.ErrInvalid, m.ID)
	}
	kind, err := d.kind(ctx)
	if err != nil {
		return err
	}
	x := qemuDomain(kind, m, d.machineDir(m.ID))
	if err := errors.Join(d.applyCPUModel(ctx, x, m), d.splitIntoCells(x, m)); err != nil {
		return fmt.Errorf("start machine %s: %w", m.ID, err)
	}
	if err := d.prepare(ctx, m); err != nil {
		return err
	}
	if err := d.installTPM(m, false); err != nil {
		return err
	}
	if err := d.lend(ctx, m); err != nil {
		return fmt.Errorf("start machine %s: %w", m.ID, err)
	}
	d.mu.Lock()
	delete(d.asked, m.ID)
	delete(d.hints, m.ID)
	d.mu.Unlock()
	release, err := d.passThrough(ctx, x, m)
	if err != nil {
		release()
		return err
	}
	defer d.abortStart(ctx, m)
	crash.Before("start", m.ID)
	if m.Disposable() {
		err = d.startService(ctx, x, m)
	} else {
		err = d.create(ctx, x, m)
	}
	release()
	crash.After("start", m.ID)
	if isCode(err, golibvirt.ErrOperationInvalid) { // libvirtd may have gone on with a start whose caller has gone
		if dom, running, _ := d.find(ctx, m.ID, m.UUID); running {
			return d.applyRunning(ctx, m, dom)
		}
	}
	if err != nil {
		return fmt.Errorf("start machine %s: %w", m.ID, errors.Join(err, d.explain(ctx, m, err)))
	}
	dom, running, err := d.find(ctx, m.ID, m.UUID)
	if err == nil && running && onNetwork(m) {
		if err = d.wake(ctx, m, dom); err != nil {
			err = errors.Join(err, d.cut(ctx, m.ID, dom))
		}
	}
	if err != nil {
		return err
	}
	r := d.record(m.ID)
	r.state = state{State: hyper.Running, Boot: m.Boot, Host: d.boot, Since: time.Now().UTC()}
	if err := d.keepState(r); err != nil {
		return err
	}
	// It may have ended before it was noted as running, and the event been
	// passed over.
	if _, running, err := d.find(ctx, m.ID, m.UUID); err == nil && !running {
		d.noteEnd(m.ID)
	}
	return nil
}
