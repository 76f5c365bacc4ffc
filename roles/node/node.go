// Package node makes one host match its plan: guests through a hyper.Driver,
// network through a fabric.Network, disks from the image cache. It reports
// what became of each machine.
package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"eucad/hyper"
	"eucad/net/balancer"
	"eucad/net/fabric"
	"eucad/roles/loop"
	"eucad/roles/node/lend"
	"eucad/roles/node/memory"
	"eucad/roles/node/names"
	"eucad/roles/plan"
	"eucad/store/base/clock"
	"eucad/store/cloud"
)

// Options are what an Agent works with.
type Options struct {
	Name    string
	Driver  hyper.Driver   // nil: no machines, as on a head that is no node
	Network fabric.Network // nil: machines have no network
	Meter   hyper.Meter    // nil: machines are simulated, and so are their samples

	// Dir holds the disks of machines in machines/<id>/, as the driver keeps
	// them, and in volumes/ those that outlived their machine.
	Dir string

	// Image returns the path of the image with this content hash on this host,
	// fetching it first when it must. With a ctx that has ended it finds one that
	// is here; of another its error is the context's.
	Image func(ctx context.Context, hash string) (path string, err error)

	// Volumes are the disks that have an Epoch; nil: only simulated machines have any.
	// Sockets is the directory where the hypervisor finds them, by default one below
	// libvirt's own.
	Volumes Volumes
	Sockets string

	// SocketKeeper keeps those sockets open while eucad restarts; nil: nothing does.
	SocketKeeper SocketKeeper

	// UnlimitedDisks is for a simulated hypervisor, which enforces no limits of instance types or volumes.
	UnlimitedDisks bool

	// OpenMemory opens the volume of a memory image in a simulation. By default Volumes serves it.
	OpenMemory func(ctx context.Context, d hyper.Disk) (memory.Device, error)

	// Report takes what became of machines. It is called from one goroutine,
	// and again with the same statuses when it fails.
	Report func(ctx context.Context, s []plan.Status) error

	// Balancers runs the nodes of load balancers; nil if the host has none. ReportBalancers takes their statuses.
	Balancers       balancer.Driver
	ReportBalancers func(ctx context.Context, s []balancer.Status) error

	// Moves has machines go on on other nodes; nil: there is no way there.
	Moves Moves

	// Flows takes what ports sent and were sent that are to be counted; nil: nobody asks.
	Flows func(ctx context.Context, f plan.Flows) error

	// Traffic takes how much guests sent and received; nil: nobody asks.
	Traffic func(ctx context.Context, t plan.Traffic) error

	// Roles fetches the credentials of instances that have a profile; nil: they get none.
	Roles func(ctx context.Context, held plan.HeldRoles) (plan.Roles, error)

	// TPMs is the Driver if it supports TPMs. SyncTPM exchanges their state with the front end.
	TPMs    hyper.TPMHost
	SyncTPM func(ctx context.Context, u plan.TPMUpdate) (plan.TPMReply, error)

	// Names takes the DNS data of the plan, which every host with a Network gets.
	Names *names.Replica

	// Hosts, when not nil, is told who is in the cloud whenever that changes.
	Hosts func(plan.Hosts)

	// Clock is by which the node waits and measures its lease; nil: clock.System.
	Clock clock.Clock

	Workers int    // machines that are worked on at once; default 4
	Keep    string // file to keep the plan in; "" keeps none

	// Local says that the front end is in this process. The kept plan then serves only after a restore, whose records
	// may lack guests or hold their accounts.
	Local bool

	// Leased says that guests which may be started elsewhere (plan.Machine's
	// Movable) run only while Renewed is called, which tells that the zone's
	// head has granted a lease; see plan.StopAfter.
	Leased bool

	// Lender makes the node a workstation, which evicts its Spot instances when it closes; nil for other nodes.
	Lender *lend.Lender
}

// routine is how often all machines are looked at and reported though nothing
// seems to have changed: an event or a report that was lost costs no more.
const routine = 5 * time.Minute

// An Agent applies the plan of one node.
type Agent struct {
	contact  atomic.Int64 // see NoteContact
	restored struct {
		sync.Once
		err error
	}

	opt   Options
	clock clock.Clock
	log   *slog.Logger

	changed         chan struct{} // the plan is not as it was kept
	profilesChanged loop.Signal   // wakes keepRoles

	replanned loop.Signal // a front end has sent a full plan

	keepMu sync.Mutex // one writer of Options.Keep at a time
	kept   uint64     // what of told is in it; under keepMu

	takeMu  sync.Mutex // one Take at a time
	learnMu sync.Mutex // one learn at a time

	mu       sync.Mutex
	told     uint64 // grows with each change of the plan
	sessions uint64 // counts full plans, with which each session of a front end begins
	epoch    uint64 // of the plan
	rev      uint64
	machines map[string]*machine
	others   map[string]hyper.Status // what the driver last said of machines that the plan does not name
	looked   bool                    // the driver has said once what runs here
	heard    map[string]bool         // machines of which there is news since learn asked; nil when it doesn't ask
	byAddr   map[addrKey]string      // instance by router and address, for its metadata
	taps     map[string]string       // see tapsSince
	queue    []string                // machines to work on
	some     *sync.Cond              // queue is not empty, or stopped
	stopped  bool
	halting  bool // the host shuts down: no guest starts any more
	lease    lease
	moving   sync.WaitGroup // machines that leave

	net      network
	reports  reports
	consoles consoles
	freezes  freezes
	images   images
	sockets  sockets
	share    diskShare
	ended    ended

	balancers   balancers
	hostReading hostReading
	minutes     minutes
}

type addrKey struct {
	router string
	addr   netip.Addr
}

// A machine is one guest in the plan, and what is known of it.
type machine struct {
	want    plan.Machine
	known   hyper.Status // as the driver last said
	dead    uint64       // the Boot which ended by itself
	ended   bool         // the plan's end was carried out
	since   time.Time    // when it was queued
	queued  bool
	kept    bool // the last plan was Partial, and lacked it
	paused  bool // its guest may be paused for want of a lease, or for overShare
	lost    bool // its volume server has lost writes of its guest
	busy    bool // a worker has it
	again   bool // queue it again when the worker is done
	retries int
	watch   *stopwatch     // of a start that waits for its image; nil: none does
	reboot  reboot         // the wait for its guest to shut down for a reboot
	retry   clock.Timer    // queues it again; nil before the first time
	nvram   nvramReport    // the UEFI variables that were last reported
	tpm     *tpmSync       // see tpmOf
	posted  uint64         // the Boot whose console is posted, or will be
	leave   func()         // ends the try to have it go on on another node; nil: there is none
	passed  bool           // it goes on there
	stays   *cloud.Other   // the node that it can't go on on, and why; nil: none
	console *cloud.Console // what it had written when it was removed; nil before

	overShare bool // its guest stays paused, because its instance store may not grow
	diskFull  bool // the hypervisor had paused its guest at the last sample; see noteDiskFull

	memory      plan.MemoryStatus // of the image in want
	memoryTries int               // that have failed
	wrongClock  uint64            // the Boot whose guest agent refused to set the clock

	eviction *plan.Eviction      // the notice that this workstation has given it; nil: none
	role     *cloud.InstanceRole // see currentRole
	sshKeys  []managedKey
	history  history
	check    statusCheck
	password passwordReport
}

// New returns an Agent that does nothing before Run.
func New(opt Options) *Agent {
	if opt.Workers == 0 {
		opt.Workers = 4
	}
	a := &Agent{
		opt: opt, clock: clock.Or(opt.Clock), log: slog.With("node", opt.Name), changed: make(chan struct{}, 1),
		machines: map[string]*machine{}, others: map[string]hyper.Status{}, byAddr: map[addrKey]string{},
		profilesChanged: make(loop.Signal, 1), share: diskShare{changed: make(loop.Signal, 1)},
		replanned: make(loop.Signal, 1),
	}
	a.lease.start = a.clock.Now()
	a.some = sync.NewCond(&a.mu)
	a.net.init(opt.Name, opt.Network, a.clock, a.log)
	if opt.Names != nil {
		a.net.learnHostAddrs(opt.Names.Catalog.Hosts())
	}
	a.reports.init()
	a.balancers.init()
	a.consoles.init()
	a.freezes.init()
	a.ended.init()
	a.sockets.init(opt, a.log, a.clock)
	a.sockets.lost = a.writesLost
	a.sockets.order = a.afterTPM
	a.images.init(opt.Image, func(id string) {
		a.mu.Lock()
		defer a.mu.Unlock()
		if m := a.machines[id]; m != nil && !a.stopped {
			a.enqueue(id, m)
		}
	})
	return a
}

// Run works until ctx ends. It first learns what the host has, and waits for
// the hypervisor as long as it takes: who does not know what runs here might start
// a guest twice. The kept plan is read before that, so that guests have their
// network though no front end answers.
func (a *Agent) Run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	defer a.images.all.Wait()
	defer a.moving.Wait()
	defer a.sockets.close()
	if !a.opt.Local {
		if err := a.restoreOnce(); err != nil {
			return err
		}
	}
	if a.opt.Keep != "" {
		g.Go(func() error { return a.keepPlan(ctx) })
	}
	if a.opt.Names != nil {
		g.Go(func() error { return a.opt.Names.Run(ctx) })
	}
	if a.opt.Flows != nil && a.opt.Network != nil {
		g.Go(func() error { return a.tellFlows(ctx) })
	}
	if a.opt.Balancers != nil {
		g.Go(func() error { return a.opt.Balancers.Run(ctx, a.balancers.setStatus) })
		g.Go(func() error { return a.applyBalancers(ctx) })
		g.Go(func() error { return a.reportBalancers(ctx) })
	}
	if a.opt.Driver == nil {
		g.Go(func() error { return a.net.run(ctx) })
		return g.Wait()
	}
	if a.opt.Traffic != nil {
		g.Go(func() error { return a.tellTraffic(ctx) })
	}
	if d, ok := a.opt.Driver.(hyper.Freezer); ok {
		g.Go(func() error { a.runFreezes(ctx, d); return nil })
	}
	if a.opt.Meter != nil {
		g.Go(func() error { return a.takeSamples(ctx) })
	}
	if a.opt.TPMs != nil {
		g.Go(func() error { return a.keepTPMs(ctx) })
	}
	if a.opt.Roles != nil {
		g.Go(func() error { return a.keepRoles(ctx) })
	}
	g.Go(func() error { return a.watch(ctx) })
	g.Go(func() error { return a.reports.run(ctx, a.report, a.clock, a.log) })
	g.Go(func() error { return a.postConsoles(ctx) })
	g.Go(func() error { return a.deleteVolumes(ctx) })
	g.Go(func() error { return a.net.run(ctx) })
	g.Go(func() error {
		<-ctx.Done()
		a.mu.Lock()
		a.stopped = true
		a.mu.Unlock()
		a.some.Broadcast()
		return nil
	})
	if err := a.learn(ctx); err != nil {
		return g.Wait() // ctx ended
	}
	a.removeDeadSockets()
	a.mu.Lock()
	a.resumeDisks()
	newer := a.release()
	a.mu.Unlock()
	if newer != "" {
		a.log.Warn(errHeld.Error(), "instance", newer)
	}
	g.Go(func() error { return a.keepShare(ctx) })
	if a.opt.Leased {
		g.Go(func() error { return a.keepLease(ctx) })
	}
	if a.opt.Lender != nil {
		g.Go(func() error { return a.evict(ctx) })
	}
	for range a.opt.Workers {
		g.Go(func() error { a.work(ctx); return nil })
	}
	g.Go(func() error {
		for clock.Sleep(ctx, a.clock, routine) {
			a.learn(ctx)
		}
		return nil
	})
	g.Go(func() error { a.removeServiceOrphans(ctx); return nil })
	return g.Wait()
}

// ErrOlder says that a plan is older than the one this host has.
var ErrOlder = errors.New("rejected a stale plan")

// Take is Deliver for what comes over the wire: a plan that is older than what
// this host has is refused.
func (a *Agent) Take(m plan.Message) error {
	if err := a.restoreFor(m.Batch); err != nil {
		return err
	}
	a.takeMu.Lock()
	defer a.takeMu.Unlock()
	a.mu.Lock()
	if m.Epoch < a.epoch || m.Epoch == a.epoch && m.Rev < a.rev {
		defer a.mu.Unlock()
		return fmt.Errorf(
			"%w: it has epoch %d revision %d, and %d.%d was sent; the front end's database is an old copy: "+
				"put the newer one back", ErrOlder, a.epoch, a.rev, m.Epoch, m.Rev,
		)
	}
	if m.Epoch > a.epoch && !m.Full {
		defer a.mu.Unlock()
		return fmt.Errorf("%w: epoch %d must begin with a full plan", plan.ErrBase, m.Epoch)
	}
	a.epoch, a.rev = m.Epoch, m.Rev
	a.mu.Unlock()
	return a.Deliver(m.Batch)
}

// Deliver merges b into the plan and returns at once. It returns plan.ErrBase
// when b does not follow on what was delivered before: the whole plan is needed.
func (a *Agent) Deliver(b plan.Batch) error {
	if err := a.restoreFor(b); err != nil {
		return err
	}
	return a.deliver(b, true)
}

// deliver is Deliver for a plan that a front end has told now, or for the kept one.
func (a *Agent) deliver(b plan.Batch, told bool) error {
	if b.DNS != nil {
		a.opt.Names.Deliver(b.DNS)
		a.net.learnHostAddrs(b.DNS.Data.Hosts)
		return nil
	}
	if b.Partial {
		a.holdUnplanned()
	}
	if err := a.net.deliver(b); err != nil {
		return err
	}
	if b.Hosts != nil && a.opt.Hosts != nil {
		a.opt.Hosts(a.Hosts())
	}
	a.forgetVolumes(b.Drop)
	a.ended.add(b.Ended...)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.balancers.deliver(b)
	a.noteBalancerTaps(b.Balancers)
	if b.Partial {
		a.sessions++
		a.keepMachines()
		defer a.release()
	} else if b.Full {
		a.sessions++
		a.untrackMissing(b.Machines)
		if told { // at once with what it wants of machines: a worker goes by both
			a.net.hold(false)
		}
	}
	if b.Full && told {
		a.replanned.Wake()
	}
	a.told++
	a.keepLater()
	for _, w := range b.Machines {
		m := a.machines[w.ID]
		if m == nil {
			m = a.track(w.ID)
		}
		a.setAddresses(m, w)
		if association(&w) != association(&m.want) {
			a.profilesChanged.Wake()
		}
		if was := &m.want; w.To != was.To || w.Power != was.Power || w.Boot != was.Boot || w.Ended {
			if m.leave != nil {
				m.leave()
			}
			m.stays = nil
		}
		m.followMemory(&w)
		m.want, m.retries, m.ended, m.kept = w, 0, m.ended && w.Ended, false
		m.setEviction(m.eviction)
		a.enqueue(w.ID, m)
	}
	for _, id := range b.Forget {
		if m := a.machines[id]; m != nil {
			a.untrack(id, m)
		}
	}
	if !a.stopped {
		a.resumeDisks()
	}
	return nil
}

// track takes a machine into the plan, as it is: its guest may run already, or
// be over, when the plan comes after a first look at the host. a.mu is held.
func (a *Agent) track(id string) *machine {
	m := &machine{known: hyper.Status{ID: id, State: hyper.Absent}}
	if s, ok := a.others[id]; ok {
		m.observe(s)
		delete(a.others, id)
	}
	a.machines[id] = m
	return m
}

// untrack takes a machine out of the plan. a.mu is held.
func (a *Agent) untrack(id string, m *machine) {
	a.setAddresses(m, plan.Machine{})
	delete(a.machines, id)
	if m.known.State != hyper.Absent {
		a.others[id] = m.known
	}
}

// untrackMissing forgets machines that a whole plan does not have. Those that are on
// the host are orphans then: they are left alone, for only a plan that names a
// guest as ended may end it. a.mu is held.
func (a *Agent) untrackMissing(named []plan.Machine) {
	have := make(map[string]bool, len(named))
	for _, m := range named {
		have[m.ID] = true
	}
	for id, m := range a.machines {
		if have[id] {
			continue
		}
		if m.known.State != hyper.Absent && !m.known.Disposable { // see removeServiceOrphans
			a.log.Warn("guest is no longer in the plan and is left untouched; see eucad orphan list", "instance", id)
		}
		a.untrack(id, m)
	}
}

// setAddresses notes at which addresses the machine asks for its metadata, and which taps it had.
func (a *Agent) setAddresses(m *machine, next plan.Machine) {
	each := func(w plan.Machine, f func(addrKey)) {
		if w.Metadata == nil {
			return
		}
		for _, n := range w.Metadata.Interfaces {
			for _, ip := range n.Sources() {
				f(addrKey{n.VpcID, ip})
			}
		}
	}
	a.noteTaps(m.want)
	each(m.want, func(k addrKey) { delete(a.byAddr, k) })
	each(next, func(k addrKey) { a.byAddr[k] = next.ID })
}

// Metadata returns what the instance behind addr in router may learn of itself.
func (a *Agent) Metadata(router string, addr netip.Addr) (cloud.Metadata, bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	id, ok := a.byAddr[addrKey{router, addr}]
	if !ok && addr.Is6() { // the router has checked that the guest may use the address
		id = a.byAddr[addrKey{router, cloud.DelegatedPrefix(addr).Addr()}]
	}
	m := a.machines[id]
	if m == nil || m.want.Metadata == nil {
		return cloud.Metadata{}, false
	}
	meta := m.metadata(a.opt.Lender.State())
	meta.SSHKeys = m.activeKeys(a.clock.Now())
	return meta, true
}

// Hosts returns who is in the cloud, as last told.
func (a *Agent) Hosts() plan.Hosts { return a.net.knownHosts() }

// Needs reports whether a machine in the plan needs the image with this content hash.
func (a *Agent) Needs(hash string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, m := range a.machines {
		if slices.Contains(m.want.SharedFiles(), hash) || slices.ContainsFunc(m.want.Disks, func(d hyper.Disk) bool {
			return d.Base == hash
		}) {
			return true
		}
	}
	return false
}

// observe takes what the driver says of m.
func (m *machine) observe(s hyper.Status) {
	m.known, m.paused = s, m.paused || s.Paused
	if s.State == hyper.ShutDown || s.State == hyper.Crashed {
		m.dead = s.Boot
	}
}

// status returns what to report of m.
func (m *machine) status() plan.Status {
	s := plan.Status{ID: m.want.ID, State: m.known.State, Boot: m.known.Boot, Since: m.want.Since, Ended: m.ended,
		Stays: m.stays, Eviction: m.eviction, Memory: m.memory, Paused: m.whyPaused()}
	s.ClockRefused = m.wrongClock > 0 && m.wrongClock == m.known.Boot
	if m.check.boot == m.known.Boot {
		s.Check = m.check.result
	}
	if len(m.want.Disks) > 0 {
		s.Lease = m.want.Disks[0].Epoch
	}
	if meta := m.want.Metadata; meta != nil && meta.Spot != nil {
		s.Notice = meta.Spot.Deadline
	}
	if s.State == hyper.Still { // which its owner does not see
		if s.State = hyper.Running; m.want.From != "" {
			s.State = hyper.Absent
		}
		if m.passed {
			s.Lease++
		}
	}
	return s
}

// enqueue puts m in the queue unless it is there. a.mu is held.
func (a *Agent) enqueue(id string, m *machine) {
	switch {
	case m.busy:
		m.again = true
	case !m.queued:
		m.queued, m.since = true, a.clock.Now()
		a.queue = append(a.queue, id)
		a.some.Signal()
	}
}

// requeue puts m in the queue after d, or never for 0. That takes the place of what
// was to do so before: else each plan, and each look at the host, would begin tries
// of its own of a machine that can't be as it should. a.mu is held.
func (a *Agent) requeue(id string, m *machine, d time.Duration) {
	if m.retry != nil {
		m.retry.Stop()
	}
	if d == 0 {
		return
	}
	m.retry = a.clock.AfterFunc(d, func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		if a.machines[id] == m && !a.stopped {
			a.enqueue(id, m)
		}
	})
}
