package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"time"

	"eucad/hyper"
	"eucad/roles/node/memory"
	"eucad/roles/plan"
	"eucad/store/base/crash"
	"eucad/store/block"
)

// The node keeps no record of a hibernation: after a kill, the image's header and the guest's state tell how far it
// got. See plan.MemoryImage and package memory.

const (
	memoryTries   = 5                // before a failure that may pass is reported; they span 15 s
	syncClockTime = 10 * time.Second // for the agent of a resumed guest to answer
	roleWait      = 2 * time.Second  // for the credentials of a guest that is about to resume
)

var (
	errNoGuest = errors.New("the guest had ended or was rebooting")
	errStorage = errors.New("open the volume of the memory image")
	errLoad    = errors.New("the hypervisor cannot load the memory image")
)

// transfersMemory reports whether a machine's memory is to be saved or loaded. a.mu is held.
func (a *Agent) transfersMemory(m *machine) bool {
	switch {
	case m.want.Memory == nil, m.want.From != "", m.want.To != "" && m.passed:
		return false
	case m.want.Power == hyper.On:
		return resumes(m.want, m.known)
	}
	// Without time to save it, a running guest is shut down. It has no complete image.
	return m.known.State != hyper.Running || !a.halting && !m.evicted()
}

// resumes reports whether a machine that is to run has yet to be loaded from its image.
func resumes(want plan.Machine, known hyper.Status) bool {
	ended := known.Boot >= want.Boot && (known.State == hyper.ShutDown || known.State == hyper.Crashed)
	return want.Memory != nil && !isAlive(known) && !ended
}

// transferMemory saves or loads a machine's memory beside the workers, because that may take minutes. a.mu is held.
func (a *Agent) transferMemory(ctx context.Context, m *machine, want plan.Machine, known hyper.Status) {
	try, cancel := context.WithCancel(ctx)
	m.leave = cancel
	settled := m.memory.Err != "" || m.memory.Outcome == plan.MemorySaved && !m.alive()
	a.moving.Go(func() {
		defer cancel()
		now, w := known, &stopwatch{clock: a.clock, last: a.clock.Now()}
		var err error
		switch {
		case settled: // it is the front end's turn
		case want.Power == hyper.On:
			// The download of a kernel must outlast this attempt.
			if err = a.resolve(ctx, new(want.Machine), known.Volumes); err == nil {
				now, err = a.apply(try, want, known, w)
			}
		default:
			now, err = a.hibernate(try, want, known)
		}
		if ctx.Err() != nil {
			return
		}
		if errors.Is(err, errFetching) {
			a.await(m, want.ID, w)
			return
		}
		a.images.leave(want.ID)
		if err != nil || now.State != hyper.Running {
			w.phases = nil
		}
		a.mu.Lock()
		m.leave = nil
		if err != nil && try.Err() == nil {
			if want.Power != hyper.On || errors.Is(err, errLoad) { // an outage does not count against an image
				m.memoryTries++
			}
			if outcome := memoryFailure(err, want.Power, m.memoryTries >= memoryTries); outcome != "" {
				m.memory, err = plan.MemoryStatus{VolumeID: want.Memory.Disk.ID, Outcome: outcome, Err: err.Error()}, nil
			}
		}
		a.mu.Unlock()
		a.done(m, want, known, now, w.phases, err)
	})
}

// memoryFailure returns the outcome that err amounts to, or "" to try again. A resume waits for its volume server for
// as long as any start does, because giving up would lose the memory.
func memoryFailure(err error, power hyper.Power, lastTry bool) plan.MemoryOutcome {
	saving := power != hyper.On
	switch {
	case errors.Is(err, errNoGuest):
		return plan.MemoryNoGuest
	case errors.Is(err, memory.ErrNoImage):
		return plan.MemoryUsed
	case errors.Is(err, memory.ErrDamaged):
		return plan.MemoryDamaged
	case errors.Is(err, errLoad) && (lastTry || errors.Is(err, hyper.ErrInvalid)):
		return plan.MemoryIncompatible
	case saving && errors.Is(err, errStorage) && lastTry, saving && errors.Is(err, os.ErrDeadlineExceeded):
		return plan.MemoryStalled
	case saving && lastTry && errors.Is(err, hyper.ErrAgentFailed):
		return plan.MemoryFrozen
	case saving && (lastTry || final(err)):
		return plan.MemoryFailed
	}
	return ""
}

// followMemory takes a machine's next plan, and ends the work on an image that this no longer asks for. a.mu is held.
func (m *machine) followMemory(next *plan.Machine) {
	was := &m.want
	if was.Memory == nil ||
		next.Memory != nil && next.Memory.Disk.ID == was.Memory.Disk.ID && next.Power == was.Power && next.Boot == was.Boot {
		return
	}
	if m.memory, m.memoryTries = (plan.MemoryStatus{}), 0; m.leave != nil {
		m.leave()
	}
}

// openMemory opens the volume of an image, and creates it the first time.
func (a *Agent) openMemory(ctx context.Context, d hyper.Disk) (memory.Device, error) {
	open := a.opt.OpenMemory
	if open == nil {
		open = a.openVolume
	}
	device, err := open(ctx, d)
	switch {
	case errors.Is(err, block.ErrMissing):
		return nil, fmt.Errorf("%w: %w", memory.ErrDamaged, err)
	case err != nil:
		return nil, fmt.Errorf("%w: %w", errStorage, err)
	}
	return device, nil
}

func (a *Agent) openVolume(ctx context.Context, d hyper.Disk) (memory.Device, error) {
	if err := a.opt.Volumes.Make(ctx, d); err != nil {
		return nil, err
	}
	if err := a.opt.Volumes.Restarted(ctx, d); err != nil { // an image relies on no write that was not flushed
		return nil, err
	}
	serve := func(ctx context.Context, c net.Conn) error { return a.opt.Volumes.Serve(ctx, c, d) }
	return block.OpenHandle(ctx, d.ID, serve)
}

// hibernate saves a guest's memory, unless that is done, and then ends the guest.
func (a *Agent) hibernate(ctx context.Context, want plan.Machine, known hyper.Status) (hyper.Status, error) {
	if err := a.keepNow(); err != nil { // with an older plan the guest would run on, or boot, beside its image
		return known, err
	}
	if want.To != "" && known.State == hyper.Still { // a live migration may have been completed
		mine, err := a.endLoan(ctx, want, known)
		if a.update(want.ID, func(m *machine) { m.passed = err == nil && !mine }); err != nil || !mine {
			return known, err
		}
	}
	device, err := a.openMemory(ctx, want.Memory.Disk)
	if err != nil {
		return known, err
	}
	defer device.Close()
	if _, err = memory.Open(device, want.Memory.Key); errors.Is(err, memory.ErrNoImage) || known.State == hyper.Running {
		known, err = a.saveMemory(ctx, want, known, device)
	}
	if err != nil {
		return known, err
	}
	a.update(want.ID, func(m *machine) { // before the hypervisor reports the guest's end
		if m.want.Memory != nil && m.want.Boot == want.Boot {
			m.memory = plan.MemoryStatus{VolumeID: want.Memory.Disk.ID, Outcome: plan.MemorySaved}
		}
	})
	// The report of that end brings a new plan, which must not cancel this call.
	if known, err = a.powerOff(context.WithoutCancel(ctx), known); err == nil {
		a.sockets.keep(want.ID, nil)
	}
	return known, err
}

// saveMemory writes a guest's image. The guest is Still afterwards.
func (a *Agent) saveMemory(ctx context.Context, want plan.Machine, known hyper.Status, to memory.Device) (
	hyper.Status, error,
) {
	known, err := a.cutAfterLostWrites(ctx, known)
	if err != nil {
		return known, err
	}
	if !isAlive(known) || known.Boot < want.Boot { // after a resume it would go on shutting down
		return known, errNoGuest
	}
	image, err := memory.Create(to, want.Memory.Key)
	if err != nil {
		return known, err
	}
	// An interrupted attempt may have left the guest paused, and hot-plugging may be unfinished.
	running := want
	running.Power, running.Memory = hyper.On, nil
	if known, err = a.apply(ctx, running, known, &stopwatch{clock: a.clock}); err != nil {
		return known, err
	}
	if a.isPaused(want.ID) {
		return known, errPaused
	}
	if err := a.opt.Driver.Hibernate(ctx, want.ID, image); err != nil {
		a.freezes.abandoned.Wake() // the driver freezes the guest to flush it
		return known, err
	}
	known.State = hyper.Still
	crash.Before("commit the memory of", want.ID)
	defer crash.After("commit the memory of", want.ID)
	return known, image.Commit()
}

// loadMemory makes a Still guest of a machine's image, if it is to resume. Its taps and disks are ready.
func (a *Agent) loadMemory(ctx context.Context, want plan.Machine, known hyper.Status) (hyper.Status, error) {
	if !isAlive(known) && want.Memory == nil && want.Metadata != nil && want.Metadata.Hibernation {
		return known, a.keepNow() // an older plan could resume a discarded image over what this boot writes
	}
	if !resumes(want, known) {
		return known, nil
	}
	device, err := a.openMemory(ctx, want.Memory.Disk)
	if err != nil {
		return known, err
	}
	defer device.Close()
	image, err := memory.Open(device, want.Memory.Key)
	if err != nil {
		return known, err
	}
	switch err := a.opt.Driver.Restore(ctx, want.Machine, image); {
	case image.Err() != nil:
		return known, fmt.Errorf("read the memory image: %w", image.Err())
	case err != nil:
		if _, down := a.opt.Driver.List(ctx); down != nil { // an unreachable hypervisor has not rejected the image
			return known, errors.Join(err, down)
		}
		return known, fmt.Errorf("%w: %w", errLoad, err)
	}
	crash.After("load the memory of", want.ID)
	if a.opt.Roles != nil && association(&want) != "" { // unlike a booting guest, it may ask for them at once
		_ = a.within(ctx, roleWait, a.fetchRoles) // keepRoles tries again
	}
	return hyper.Status{ID: want.ID, State: hyper.Still, Boot: want.Boot, Since: a.clock.Wall()}, nil
}

// syncClock sets the clock of a guest that has resumed. The start does not wait, because the guest may have no agent.
func (a *Agent) syncClock(ctx context.Context, id string, boot uint64) {
	a.moving.Go(func() {
		err := a.within(ctx, syncClockTime, func(ctx context.Context) error {
			return a.opt.Driver.SyncClock(ctx, id)
		})
		if err != nil {
			a.log.Info("a resumed guest must set its clock by NTP", "instance", id, "err", err)
		}
		if errors.Is(err, hyper.ErrAgentFailed) {
			a.update(id, func(m *machine) {
				if m.wrongClock = boot; !a.stopped {
					a.enqueue(id, m) // for a report
				}
			})
		}
	})
}
