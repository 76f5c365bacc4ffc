package libvirt

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	golibvirt "github.com/digitalocean/go-libvirt"
	"libvirt.org/go/libvirtxml"

	"eucad/hyper"
	"eucad/store/base/file"
)

// A Xen runs machines on the Xen whose Domain-0 this host is.
//
// libvirt can do less there than with QEMU, so more is done here. Each domain has a QEMU that
// serves its disks, which we tell of them ourselves (xen_disk.go), and we keep its console
// (xen_console.go). Nobody notes how a domain ended, so one that powers off or crashes is preserved
// until look has seen that. One that reboots is destroyed, as Xen has it, and is Stopped until the
// next Apply: its interfaces are new ones then, and have to be plugged again.
type Xen struct {
	*machines
	script  string // that Xen runs for each interface
	tenders sync.WaitGroup
	starts  sync.RWMutex // see create

	// Under mu:
	tending map[string]*tender
	types   []string // of guests that the host can run, as libvirt calls them; nil until it has said
	memory  int      // MiB for guests, as last measured
}

// OnXen reports whether this host is Xen's Domain-0.
func OnXen() bool {
	const dom0 = 1 << 11 // XENFEAT_dom0 of xen/features.h
	b, _ := os.ReadFile("/sys/hypervisor/properties/features")
	features, _ := strconv.ParseUint(strings.TrimSpace(string(b)), 16, 64)
	return features&dom0 != 0
}

// NewXen returns a driver for the machines below o.Dir. libvirtd need not be there yet.
func NewXen(o Options) (*Xen, error) {
	o.LogDir = cmp.Or(o.LogDir, "/var/log/libvirt/libxl")
	all, err := openMachines(o, "xen")
	if err != nil {
		return nil, err
	}
	x := &Xen{machines: all, script: filepath.Join(filepath.Dir(all.dir), "vif"), tending: map[string]*tender{}}
	if have, _ := os.ReadFile(x.script); string(have) != vifScript { // a full disk keeps no eucad from starting again
		err = file.Write(x.script, []byte(vifScript))
	}
	return x, errors.Join(err, os.Chmod(x.script, 0o700))
}

// Close closes the driver's connections. Guests go on, and Xen holds what they write to
// their consoles meanwhile.
func (x *Xen) Close() error {
	x.mu.Lock()
	for _, t := range x.tending {
		t.stop()
	}
	x.mu.Unlock()
	x.tenders.Wait()
	return x.machines.Close()
}

// Apply makes m as described; see hyper.Driver.
func (x *Xen) Apply(ctx context.Context, m hyper.Machine) error {
	if err := m.Check(); err != nil {
		return err
	}
	unlock, err := x.locks.lock(ctx, m.ID)
	if err != nil {
		return err
	}
	defer unlock()
	dom, running, err := x.look(ctx, m)
	if err != nil {
		return err
	}
	r := x.record(m.ID)
	switch {
	case !running && r.state.starts(m):
		return x.start(ctx, m)
	case !running:
		return x.prepare(ctx, m)
	case m.Power == hyper.Cut:
		return x.destroy(ctx, m.ID, dom, hyper.Stopped)
	case m.Power == hyper.Off:
		return x.shutDown(ctx, dom)
	case r.state.Boot < m.Boot: // Xen knows no reset
		if err := x.destroy(ctx, m.ID, dom, hyper.Stopped); err != nil {
			return err
		}
		return x.start(ctx, m)
	}
	was := r.machine.Machine
	if !slices.Equal(was.Disks, m.Disks) {
		err = x.setDisks(ctx, r, m)
	}
	if err == nil && !slices.Equal(was.NICs, m.NICs) {
		err = x.setNICs(ctx, x.record(m.ID), m, dom, x.interfaces)
	}
	if err == nil && !bytes.Equal(was.Meta, m.Meta) {
		err = x.setMeta(ctx, x.record(m.ID), m, dom)
	}
	return err
}

// look returns the domain of a machine if its guest runs, and has the record say what is so. A
// domain whose guest has ended goes. The machine's lock is held.
func (x *Xen) look(ctx context.Context, m hyper.Machine) (golibvirt.Domain, bool, error) {
	dom, found, err := x.find(ctx, m.ID, m.UUID)
	is := hyper.Absent
	if found {
		is, err = x.stateOf(ctx, dom)
	}
	if is == hyper.Running && dom.ID < 0 { // it was being started, and has its number now
		return x.look(ctx, m)
	}
	if err != nil {
		return dom, false, err
	}
	if is == hyper.Absent {
		x.end(m.ID, hyper.Stopped)
		return dom, false, x.clearAway(ctx, m.ID)
	}
	if err := x.adopt(ctx, m, dom); err != nil {
		return dom, false, err
	}
	if t := x.tend(ctx, dom); is == hyper.Running && t.replaced(x.emulator(m.ID)) {
		is = hyper.Stopped
	}
	if is != hyper.Running {
		return dom, false, x.destroy(ctx, m.ID, dom, is)
	}
	return dom, true, nil
}

// lookAgain is look for a machine that there may be a record of. It waits for who has its lock while wait lasts.
func (x *Xen) lookAgain(ctx, wait context.Context, id string) error {
	unlock, err := x.locks.lock(wait, id)
	if err != nil {
		return err
	}
	defer unlock()
	if r, known := x.known(id); known {
		_, _, err = x.look(ctx, r.machine.Machine)
	}
	return err
}

func (x *Xen) known(id string) (record, bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if r := x.recs[id]; r != nil {
		return *r, true
	}
	return record{}, false
}

// stateOf tells what the guest of a domain does.
func (x *Xen) stateOf(ctx context.Context, dom golibvirt.Domain) (hyper.State, error) {
	var state, reason int32
	served := x.emulator(dom.Name) != 0
	err := x.client.call(ctx, createTime, func(l *golibvirt.Libvirt) (err error) {
		if state, reason, err = l.DomainGetState(dom, 0); err != nil || served && state == int32(golibvirt.DomainRunning) {
			return err
		}
		// While libvirt starts a domain, or takes one down that reboots, it looks like one that has
		// ended. This call waits for that, and fails if no domain is left.
		if _, err := l.DomainMemoryStats(dom, 1, 0); err != nil {
			return err
		}
		served = x.emulator(dom.Name) != 0
		state, reason, err = l.DomainGetState(dom, 0)
		return err
	})
	off := state == int32(golibvirt.DomainShutoff)
	switch {
	case isCode(err, golibvirt.ErrNoDomain), isCode(err, golibvirt.ErrOperationInvalid):
		return hyper.Absent, nil
	case err != nil:
		return "", fmt.Errorf("inspect machine %s: %w", dom.Name, err)
	case off && reason == int32(golibvirt.DomainShutoffShutdown):
		return hyper.ShutDown, nil
	case off, !served: // without its QEMU it has no disks
		return hyper.Crashed, nil
	}
	return hyper.Running, nil
}

// start starts a machine that has no domain.
func (x *Xen) start(ctx context.Context, m hyper.Machine) error {
	if len(m.PCI) > 0 {
		return hyper.UnusablePCI(m.PCI[0], "cannot be passed to a Xen guest")
	}
	if err := checkXenHardware(m); err != nil {
		return err
	}
	types, err := x.guestTypes(ctx)
	if err != nil {
		return err
	}
	domain, err := x.domain(m, types)
	if err != nil {
		return err
	}
	if err := errors.Join(x.prepare(ctx, m), checkDisksExist(m), file.MakeDir(x.sockets, 0o711)); err != nil {
		return err
	}
	err = x.create(ctx, domain)
	// Also after an error: libvirtd may have gone on with a start whose caller has gone.
	dom, running, lerr := x.look(ctx, m)
	switch {
	case running:
		x.weigh(ctx, m, dom)
	case err != nil:
		return fmt.Errorf("start machine %s: %w", m.ID, err)
	}
	return lerr
}

// create has libvirt start a domain. Why that fails is in a log of all starts, so one that does is
// tried again alone.
func (x *Xen) create(ctx context.Context, domain *libvirtxml.Domain) error {
	x.starts.RLock()
	err := x.createXML(ctx, domain, 0)
	x.starts.RUnlock()
	if !isCode(err, golibvirt.ErrInternalError) {
		return err
	}
	x.starts.Lock()
	defer x.starts.Unlock()
	if err := x.clearAway(ctx, domain.Name); err != nil {
		return err
	}
	logs := x.markLogs(domain.Name)
	if err = x.createXML(ctx, domain, 0); isAnswer(err) {
		return logs.explain(err)
	}
	return err
}

// weigh tells Xen's scheduler what a guest is due when others want the CPUs, too.
func (x *Xen) weigh(ctx context.Context, m hyper.Machine, dom golibvirt.Domain) {
	if m.Shares.CPU == 0 {
		return
	}
	weight := *golibvirt.NewTypedParamValueUint(uint32(weightOf(m.Shares)))
	err := x.signal(ctx, m.ID, "set the CPU weight of", func(l *golibvirt.Libvirt) error {
		return l.DomainSetSchedulerParameters(dom, []golibvirt.TypedParam{{Field: "weight", Value: weight}})
	})
	if err != nil {
		x.log.Warn("cannot limit a guest's CPU use", "instance", m.ID, "err", err)
	}
}

// shutDown asks a guest to, by its driver for Xen. libvirt would do the same, and then let nobody at the domain
// for the minute that it waits for a guest which does not answer.
func (x *Xen) shutDown(ctx context.Context, dom golibvirt.Domain) error {
	if !x.mayAsk(dom.Name) {
		return nil
	}
	_, err := xenstore(ctx, "write", dom, "control/shutdown", "poweroff")
	return err
}

// destroy ends a domain at once. How it ended is noted first, for nothing tells afterwards;
// should the domain stay, look corrects that.
func (x *Xen) destroy(ctx context.Context, id string, dom golibvirt.Domain, how hyper.State) error {
	x.end(id, how)
	x.letGo(ctx, id, x.monitor(id))
	x.untend(id)
	err := x.signal(ctx, id, "stop", func(l *golibvirt.Libvirt) error { return l.DomainDestroyFlags(dom, 0) })
	if err != nil {
		return err
	}
	return x.clearAway(ctx, id)
}

// Remove stops the machine at once and deletes all that was made for it; see hyper.Driver.
func (x *Xen) Remove(ctx context.Context, id string) error {
	if err := hyper.CheckID(id); err != nil {
		return err
	}
	unlock, err := x.locks.lock(ctx, id)
	if err != nil {
		return err
	}
	defer unlock()
	r := x.record(id)
	dom, found, err := x.find(ctx, id, r.machine.Machine.UUID)
	switch {
	case found:
		err = x.destroy(ctx, id, dom, hyper.Stopped)
	case err == nil:
		err = x.clearAway(ctx, id)
	}
	if err != nil {
		return err
	}
	logs, _ := filepath.Glob(emulatorLog(id) + "*")
	for _, path := range logs {
		os.Remove(path) // of no use to anyone now
	}
	return x.erase(r)
}

// List reports every machine of ours, running or not. One that is busy for long, or can't be
// looked at, is as its record says: the others must not wait for it.
func (x *Xen) List(ctx context.Context) ([]hyper.Status, error) {
	running, err := x.domains(ctx)
	if err != nil {
		return nil, fmt.Errorf("list machines: %w", err)
	}
	x.mu.Lock()
	ids := slices.Sorted(maps.Keys(x.recs))
	x.mu.Unlock()
	const busyTime = 5 * time.Second
	wait, cancel := context.WithTimeout(ctx, busyTime)
	defer cancel()
	var out []hyper.Status
	for _, id := range ids {
		if err := x.lookAgain(ctx, wait, id); err != nil {
			x.log.Debug("cannot read a guest's state; reporting the last known one", "instance", id, "err", err)
		}
		if r, known := x.known(id); known {
			out = append(out, listed(r))
		}
		delete(running, id)
	}
	return x.withUnrecorded(ctx, out, running)
}

// Events reports changes until ctx ends; see hyper.Driver. Those of libvirt only say at which machine to
// look, which is done beside them: it may be busy.
func (x *Xen) Events(ctx context.Context, f func(hyper.Status)) error {
	var telling sync.Mutex
	var looks sync.WaitGroup
	defer looks.Wait()
	lost := func(s hyper.Status) {
		telling.Lock()
		defer telling.Unlock()
		f(s)
	}
	return x.follow(ctx, lost, func(ctx context.Context, e golibvirt.DomainEventLifecycleMsg) (hyper.Status, bool) {
		looks.Go(func() {
			err := x.lookAgain(ctx, ctx, e.Dom.Name)
			telling.Lock()
			defer telling.Unlock()
			if r, known := x.known(e.Dom.Name); known && ctx.Err() == nil {
				s := status(r)
				s.Due = s.State == hyper.Stopped || err != nil
				f(s)
			}
		})
		return hyper.Status{}, false
	})
}

var errXenStays = fmt.Errorf("%w: Xen guests cannot be live-migrated", hyper.ErrInvalid)

// Send refuses.
func (x *Xen) Send(context.Context, string, io.Writer) error { return errXenStays }

// Receive refuses.
func (x *Xen) Receive(context.Context, hyper.Machine, io.Reader) error { return errXenStays }
