package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"eucad/hyper"
	"eucad/net/fabric"
	"eucad/roles/loop"
	"eucad/roles/plan"
	"eucad/store/base/backoff"
	"eucad/store/base/clock"
	"eucad/store/base/crash"
	"eucad/store/base/metric"
	"eucad/store/cloud"
)

// askAgain is after what time a guest that was asked to shut down is asked again.
const askAgain = 3 * time.Second

// fetchLong is how long an image is on its way before that is worth a word.
const fetchLong = 5 * time.Second

// work takes machines from the queue until the agent stops.
func (a *Agent) work(ctx context.Context) {
	for {
		a.mu.Lock()
		for len(a.queue) == 0 && !a.stopped {
			a.some.Wait()
		}
		if a.stopped {
			a.mu.Unlock()
			return
		}
		id := a.queue[0]
		a.queue = a.queue[1:]
		m := a.machines[id]
		if m == nil {
			a.mu.Unlock()
			continue
		}
		m.queued = false
		needsKey := a.transfersMemory(m) && m.want.Memory.KeyOmitted
		if _, held := a.net.current(); needsKey || held && m.outran() { // the front end's plan will queue it again
			a.mu.Unlock()
			continue
		}
		m.busy, m.again = true, false
		want, known := m.want, m.known
		if a.transfersMemory(m) {
			a.transferMemory(ctx, m, want, known)
			a.mu.Unlock()
			continue
		}
		if !a.halting && !m.lost && !rebooting(want, known) && a.moves(m) {
			a.move(ctx, m, want, known)
			a.mu.Unlock()
			continue
		}
		w := m.watch
		m.watch = nil
		if w == nil || w.boot != want.Boot {
			w = &stopwatch{clock: a.clock, last: m.since, boot: want.Boot}
			w.lap("queue")
		}
		if startsWithDevices(want, known) {
			a.startWithDevices(ctx, m, want, known, w)
			a.mu.Unlock()
			continue
		}
		a.mu.Unlock()

		now, err := a.apply(ctx, want, known, w)
		if ctx.Err() != nil {
			return
		}
		a.applied(m, want, known, now, w, err)
	}
}

// applied takes the result of apply.
func (a *Agent) applied(m *machine, want plan.Machine, known, now hyper.Status, w *stopwatch, err error) {
	if errors.Is(err, errFetching) {
		a.await(m, want.ID, w)
		return
	}
	a.images.leave(want.ID)
	if err != nil || known.State == hyper.Running || now.State != hyper.Running {
		w.phases = nil // they describe only starts
	}
	for _, p := range w.phases {
		metric.PhaseTime.WithLabelValues(p.Name).Observe(p.Took.Seconds())
	}
	a.done(m, want, known, now, w.phases, err)
}

// A stopwatch notes how long the phases of a start take.
type stopwatch struct {
	clock  clock.Clock
	boot   uint64 // of the start
	last   time.Time
	phases []cloud.Phase
}

// lap ends a phase; the next one begins.
func (w *stopwatch) lap(name string) {
	now := w.clock.Now()
	w.phases = append(w.phases, cloud.Phase{Name: name, Took: now.Sub(w.last)})
	w.last = now
}

// await leaves m to whoever fetches its image. When that takes long it says so,
// again and again: the front end tells users what a launch waits for.
func (a *Agent) await(m *machine, id string, w *stopwatch) {
	a.mu.Lock()
	defer a.mu.Unlock()
	m.busy, m.watch = false, w
	if a.clock.Now().Sub(w.last) >= fetchLong {
		st := m.status()
		st.Err = errFetching.Error()
		a.reports.add(st)
	}
	if m.again {
		a.enqueue(id, m)
	}
	a.requeue(id, m, fetchLong)
}

// done notes what became of m, which was as it was when its worker began, reports
// it, and has it tried again when it must be.
func (a *Agent) done(m *machine, want plan.Machine, was, now hyper.Status, phases []cloud.Phase, err error) {
	a.mu.Lock()
	m.busy = false
	a.noteChange(want.ID)
	if now.State == hyper.Running && m.dead >= now.Boot {
		now = m.known // it ended by itself before we could look, or after a later start
	}
	if isAlive(was) && isAlive(now) && !m.alive() && m.known.Boot >= now.Boot && (want.Power != hyper.On || m.evicted()) {
		now = m.known // it stopped meanwhile, and this worker cannot have started it again
	}
	a.consoleDue(m, m.known, now)
	a.consoleLater(m, was, now) // a look at the host may have seen the start before we say so
	m.known, m.ended = now, want.Ended && err == nil
	st := m.status()
	st.Phases, st.Since = phases, want.Since // and not of what it has been told meanwhile
	if now.State == hyper.Running && err == nil && want.Power == hyper.On && !rebooting(want, now) && !a.halting &&
		!m.paused && !m.evicted() {
		st.CPU = now.CPU
		for _, d := range want.Disks {
			st.Disks, st.DiskBytes = append(st.Disks, d.ID), append(st.DiskBytes, d.SizeBytes)
		}
	}
	if partial, ok := errors.AsType[*hyper.DeviceError](err); ok && now.State == hyper.Running {
		st.Disks = partial.Disks
	}
	var retry time.Duration
	switch {
	case err != nil && portRemoved(want, m.want):
		err = nil // the newer plan is queued, and reports any error that remains
	case err != nil:
		st.Err, st.Final = err.Error(), final(err)
		st.Refusal, _ = errors.AsType[hyper.Refusal](err)
		retry = backoff.After(m.retries, loop.RetryMin, loop.RetryMax)
		m.retries++
	case !want.Ended && want.Power == hyper.Off && now.State == hyper.Running, rebooting(want, now):
		retry = askAgain
	case now.State == hyper.Still:
		retry = stillAgain
	}
	a.reports.add(st) // before another worker may have news of it
	a.release()       // this guest may have been what the network was held for
	if m.again {
		a.enqueue(want.ID, m)
		retry = 0
	}
	a.requeue(want.ID, m, retry)
	a.mu.Unlock()

	if err != nil {
		level := slog.LevelError
		if errors.Is(err, errHeld) { // which was said, and a newer plan ends it
			level = slog.LevelDebug
		}
		a.log.Log(context.Background(), level, "cannot reconcile a guest with its plan", "instance", want.ID, "err", err)
	}
}

// portRemoved reports whether a newer plan of a machine lacks one of its ports.
func portRemoved(was, now plan.Machine) bool {
	return !was.Ended && slices.ContainsFunc(was.Ports, func(id string) bool { return !slices.Contains(now.Ports, id) })
}

// final reports whether a machine that failed so will fail again.
func final(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, hyper.ErrInvalid)
}

// apply makes one machine as planned and returns how it then is.
func (a *Agent) apply(ctx context.Context, want plan.Machine, known hyper.Status, w *stopwatch) (hyper.Status, error) {
	if want.Ended || want.Power != hyper.On {
		// With an older plan this host would start it again after a crash.
		if err := a.keepNow(); err != nil {
			return known, err
		}
	}
	if want.Ended {
		return a.end(ctx, want, known)
	}
	known, err := a.cutAfterLostWrites(ctx, known)
	if err != nil {
		return known, err
	}
	if want.From != "" && known.State != hyper.Still { // it is yet to come, or its network is
		return known, nil
	}
	if want.From != "" && want.Memory != nil { // it hibernates once the front end knows that it has arrived
		want.Power, want.Memory = hyper.On, nil
	}
	if known.State == hyper.Running && known.Boot > want.Boot {
		// Told by a store that was restored: it learns of this start by our report.
		return known, nil
	}
	if err := a.joinShutdown(ctx, &want, known); err != nil {
		return known, err
	}
	if !a.mayStart(want, known) {
		return known, nil
	}
	if err := a.resolve(ctx, &want.Machine, known.Volumes); err != nil {
		return known, err
	}
	w.lap("image")
	known, ready, err := a.resume(ctx, want, known)
	if !ready {
		return known, err
	}
	if known, err = a.cutForDetach(ctx, want, known); err != nil {
		return known, err
	}
	switch {
	case want.Power == hyper.On:
		return a.start(ctx, want, known, w)
	case known.State == hyper.Absent:
		return hyper.Status{ID: want.ID, State: hyper.Stopped, Boot: known.Boot}, nil
	}
	if err := a.opt.Driver.Apply(ctx, want.Machine); err != nil {
		return known, err
	}
	if known.State == hyper.Still { // Apply has resumed it, so that it can shut down
		known.State = hyper.Running
	}
	if want.Power == hyper.Cut && known.State == hyper.Running {
		known.State = hyper.Stopped
	}
	if known.State != hyper.Running {
		a.sockets.keep(want.ID, nil)
	}
	return known, nil
}

// start brings the machine up: filters first, then a tap, then the guest,
// then its way into the network.
func (a *Agent) start(ctx context.Context, want plan.Machine, known hyper.Status, w *stopwatch) (hyper.Status, error) {
	if known.State != hyper.Running {
		if err := a.checkNotMigrated(want); err != nil {
			return known, err
		}
	}
	if known.State == hyper.Still { // it goes on before others lead there
		same := want.Machine
		same.Boot = known.Boot // a pending reboot must not reset it
		if err := a.opt.Driver.Apply(ctx, same); err != nil {
			return known, err
		}
		a.sockets.keep(want.ID, want.Disks)
		if known.State = hyper.Running; want.From != "" {
			return known, nil
		}
	}
	ports, err := a.net.ports(ctx, want.VpcID, want.Ports)
	if err != nil {
		return known, err
	}
	for i := range ports {
		if n := slices.IndexFunc(want.NICs, func(n hyper.NIC) bool { return n.Tap == ports[i].Tap }); n >= 0 {
			ports[i].Queues = want.NICs[n].Queues
		}
	}
	w.lap("filters")
	if known.State != hyper.Running {
		for _, p := range ports {
			if err := a.opt.Network.OpenPort(ctx, p); err != nil {
				return known, fmt.Errorf("network of %s: %w", want.ID, err)
			}
		}
		w.lap("ports")
		if err := a.openTPM(ctx, &want); err != nil {
			return known, err
		}
		if err := a.sockets.restarted(ctx, want.Machine); err != nil {
			return known, err
		}
	} else if len(ports) > 1 {
		// One may have been attached since: who has its tap open is left alone.
		for _, p := range ports[1:] {
			if err := a.opt.Network.OpenPort(ctx, p); err != nil {
				return known, fmt.Errorf("network of %s: %w", want.ID, err)
			}
		}
	}
	if known.State == hyper.Running && len(want.Disks) > 1 {
		// One may have been attached since, which an older plan would take away after a crash.
		_ = a.keepNow() // keepPlan tells what is wrong
	}
	if !a.mayStart(want, known) { // image and ports took their time
		return known, nil
	}
	if rebooting(want, known) && a.awaitShutdown(want.ID, known.Boot) {
		return known, a.askToShutDown(ctx, want.Machine, known.Boot)
	}
	if known, err = a.loadMemory(ctx, want, known); err != nil {
		return known, err
	}
	if want.Memory != nil { // once the guest runs, a plan without the image may arrive and cancel ctx
		ctx = context.WithoutCancel(ctx)
		defer a.syncClock(ctx, want.ID, want.Boot)
	}
	if err := a.opt.Driver.Apply(ctx, want.Machine); err != nil {
		if partial, ok := errors.AsType[*hyper.DeviceError](err); ok { // the other interfaces must not wait
			ports = slices.DeleteFunc(ports, func(p fabric.Port) bool { return !slices.Contains(partial.Taps, p.Tap) })
			err = errors.Join(err, a.plug(ctx, ports))
		}
		return known, err
	}
	a.sockets.keep(want.ID, want.Disks)
	w.lap("disks and guest")
	now := hyper.Status{ID: want.ID, State: hyper.Running, Boot: want.Boot, Since: a.clock.Wall()}
	err = a.plug(ctx, ports)
	w.lap("plug")
	now.CPU = a.guestCPU(ctx, want.ID)
	return now, err
}

// plug lets a guest into its network. One that runs may not have been let in
// when it was started.
func (a *Agent) plug(ctx context.Context, ports []fabric.Port) error {
	var errs []error
	for _, p := range ports {
		if err := a.opt.Network.Plug(ctx, p.ID); err != nil {
			errs = append(errs, fmt.Errorf("attach port %s: %w", p.ID, err))
		}
	}
	return errors.Join(errs...)
}

// resolve turns content hashes into paths on this host. The machine may have the volumes had.
func (a *Agent) resolve(ctx context.Context, m *hyper.Machine, had []string) error {
	m.Disks, m.MachineType, m.Baseline = slices.Clone(m.Disks), a.machineType(), a.baseline()
	paths := []*string{&m.Kernel, &m.Initrd}
	if m.Service != nil {
		m.Service = &hyper.Service{Disks: slices.Clone(m.Service.Disks), Durable: m.Service.Durable}
		for i := range m.Service.Disks {
			paths = append(paths, &m.Service.Disks[i].Path)
		}
	}
	for i := range m.Disks {
		if m.Disks[i].Epoch == 0 {
			m.Disks[i].Path = a.diskPath(m.ID, m.Disks[i].ID)
			paths = append(paths, &m.Disks[i].Base)
		}
	}
	for _, p := range paths {
		if *p == "" {
			continue
		}
		path, err := a.images.get(ctx, *p, m.ID)
		if err != nil {
			return fmt.Errorf("image of %s: %w", m.ID, err)
		}
		*p = path
	}
	return errors.Join(a.sockets.leave(m, had), a.sockets.open(ctx, m))
}

// end removes the guest, its disks but those to keep, and its ports.
func (a *Agent) end(ctx context.Context, want plan.Machine, known hyper.Status) (hyper.Status, error) {
	a.postConsole(ctx, want.ID, true) // it goes with the machine
	if len(want.Keep) > 0 && known.State == hyper.Running {
		if err := a.opt.Driver.Apply(ctx, unplugged(want.Machine)); err != nil {
			return known, err
		}
	}
	if err := a.keep(want); err != nil {
		return known, err
	}
	if err := a.opt.Driver.Remove(ctx, want.ID); err != nil {
		return known, err
	}
	a.sockets.keep(want.ID, nil)
	gone := hyper.Status{ID: want.ID, State: hyper.Absent, Boot: known.Boot}
	return gone, a.net.unplug(ctx, want.VpcID, want.Ports)
}

// unplugged returns a machine that is to stop at once. It names no paths: they need images, and
// those a front end.
func unplugged(m hyper.Machine) hyper.Machine {
	m.Power, m.Disks, m.Leaving, m.Kernel, m.Initrd = hyper.Cut, nil, nil, "", ""
	return m
}

// keep moves the disks that outlive the machine out of its way.
func (a *Agent) keep(want plan.Machine) error {
	for _, id := range want.Keep {
		crash.Before("keep", id)
		err := os.Rename(a.diskPath(want.ID, id), a.keptPath(id))
		crash.After("keep", id)
		if err != nil && !errors.Is(err, os.ErrNotExist) { // never made, or kept before
			return fmt.Errorf("keep %s: %w", id, err)
		}
	}
	return nil
}

// forgetVolumes deletes what was kept of volumes that are deleted now.
func (a *Agent) forgetVolumes(volumes []string) {
	for _, id := range volumes {
		crash.Before("drop", id)
		err := os.Remove(a.keptPath(id))
		crash.After("drop", id)
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			a.log.Error("cannot delete a volume", "volume", id, "err", err)
		}
	}
}

// keptPath returns where a volume is that outlived its machine.
func (a *Agent) keptPath(volume string) string {
	return filepath.Join(a.opt.Dir, "volumes", volume+".qcow2")
}

// diskPath returns where the disk volume of machine id is.
func (a *Agent) diskPath(id, volume string) string {
	return filepath.Join(a.opt.Dir, "machines", id, volume+".qcow2")
}
