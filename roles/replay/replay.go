// Package replay runs a trace of VM requests through the real store, launch and policy code in virtual time.
//
// One goroutine drives everything from a queue of events. Tenants (tenant.go) launch and terminate instances in a
// scratch store. Modelled nodes (guest.go) see each change of an instance, and send roles/frontend/control the report
// that a real node would. The front end's periodic passes run only when they can have work (passes.go).
// A batch system's log can open and close nodes (batch.go). Nodes report the CPU load of the trace (load.go).
//
// An Experiment repeats such runs over policies and seeds, and a Summary gives their means with confidence intervals.
package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"time"

	"eucad/api/ec2/action"
	"eucad/api/ec2/instance"
	"eucad/roles/frontend/control"
	"eucad/roles/frontend/rescue"
	"eucad/roles/plan"
	"eucad/roles/replay/borrow"
	"eucad/roles/replay/trace"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
	"eucad/store/module/ec2"
)

// Options describe the cloud of a replay. Times are virtual, and count from the first request.
type Options struct {
	Policy place.Policy
	Seed   uint64

	Nodes                           []trace.Node // added to those of Backup
	CPUOvercommit, MemoryOvercommit float64      // of Nodes; 0 means 1

	Backup   *Backup // nil: an empty cloud
	Failures []Failure

	Batch borrow.Options // if it has a Log, a batch system owns those of Nodes that the log names

	BootTime, ShutdownTime, MigrationTime time.Duration
	Jitter                                float64 // varies each of these by up to this share
	SpotNotice                            time.Duration

	SpotShare    float64       // of the trace's on-demand VMs are requested as Spot instead
	SpotMaxPrice float64       // as a share of the on-demand price; 0 for none
	RetryFor     time.Duration // a rejected request is repeated for so long
	Duration     time.Duration // of the run; 0: until the last VM with a known lifetime has ended
	WarmUp       time.Duration // the first part of the run, which is not measured

	CPULoad bool // report the VMs' demand for CPU time

	LifetimeHints bool    // tag each VM with its lifetime
	HintError     float64 // σ of the lognormal factor by which these hints are wrong

	Provenance Provenance // for the Result; Run adds the backup

	Log      func(Event)                               // optional
	Progress func(requests int, elapsed time.Duration) // optional; called after each event
}

// An Event is something that happened to one VM.
type Event struct {
	At     time.Duration
	VM     string // its ID in the trace or the backup
	Kind   string // "placed", "rejected", "running", "preempted", "migrated" or "terminated"
	Detail string // the node, or the error code of a rejection
}

const (
	// maxBootTime stays below the time after which a live cloud gives up a launch, which replay does not model.
	maxBootTime = 5 * time.Minute

	// maxTime limits all virtual times, so that their sums fit into a time.Duration.
	maxTime = 100 * 365 * 24 * time.Hour

	// A run's live heap is a few MiB, so Go would collect garbage many times a second. After ballastAfter requests, a
	// run holds memory that it never touches. Unlike a higher GOGC, that ends with the run and does not grow with it.
	ballastSize  = 32 << 20
	ballastAfter = 1000
)

// Check returns an error for options that are out of range.
func (o *Options) Check() error {
	for _, d := range []struct {
		name       string
		value, max time.Duration
	}{
		{"boot time", o.BootTime, maxBootTime}, {"shutdown time", o.ShutdownTime, plan.ShutdownTime},
		{"migration time", o.MigrationTime, time.Hour}, {"Spot notice", o.SpotNotice, 24 * time.Hour},
		{"time to retry for", o.RetryFor, maxTime}, {"duration", o.Duration, maxTime}, {"warm-up", o.WarmUp, maxTime},
	} {
		if d.value < 0 || d.value > d.max {
			return fmt.Errorf("the %s must be from 0 to %s, not %s", d.name, d.max, d.value)
		}
	}
	for _, f := range []struct {
		name       string
		value, max float64
	}{
		{"jitter", o.Jitter, 1}, {"Spot share", o.SpotShare, 1}, {"hint error", o.HintError, 10},
		{"CPU overcommit ratio", o.CPUOvercommit, 1000}, {"memory overcommit ratio", o.MemoryOvercommit, 1000},
	} {
		if !(f.value >= 0 && f.value <= f.max) { // also NaN
			return fmt.Errorf("the %s must be from 0 to %g, not %g", f.name, f.max, f.value)
		}
	}
	if o.Duration > 0 && o.WarmUp >= o.Duration {
		return errors.New("the warm-up must be shorter than the duration, which includes it")
	}
	if p := o.SpotMaxPrice; p != 0 && !(p >= place.MinSpotFraction && p <= place.MaxSpotFraction) {
		return fmt.Errorf("the maximum Spot price must be from %g to %g of the on-demand price, not %g",
			place.MinSpotFraction, place.MaxSpotFraction, p)
	}
	for _, f := range o.Failures {
		if f.At < 0 || f.At > cmp.Or(o.Duration, maxTime) {
			return fmt.Errorf("the failure of node %s at %s is outside the run", f.Node, f.At)
		}
	}
	return o.checkBatch()
}

// A run is one replay.
type run struct {
	opt    Options
	clock  *virtualClock
	queue  queue
	jitter *rand.Rand // separate sources, so that a policy's decisions do not change which VMs are Spot
	market *rand.Rand
	hints  *rand.Rand

	anyGPU string // see anyModel

	db        *store.DB
	env       *action.Env
	instances *instance.Server
	control   *control.Control
	rescuer   *rescue.Rescuer
	changes   []store.Change // that the nodes have yet to see
	written   writtenInstance
	ballast   []byte // see ballastSize

	arch     string // of the trace's VMs
	image    string
	zones    []string
	accounts map[string]*account // by ID
	idle     int                 // accounts without a VM
	maxIdle  int

	types, maxIdleTypes int

	nodes   []*node // sorted by name
	byName  map[string]*node
	vms     map[string]*vm // by instance ID
	waiting int            // VMs that wait for preempted ones
	movable int            // VMs on failed nodes that can fail over
	passes  passes
	batch   batch

	arrivals int   // including those of the warm-up
	meter    meter // its time starts after the warm-up
	result   Result
}

// Run replays source. Without one, the run lasts until an hour after the last failure unless o has a Duration.
// Run leaves no files behind.
func Run(ctx context.Context, source trace.Source, o Options) (Result, error) {
	if err := o.Check(); err != nil {
		return Result{}, err
	}
	if source == nil && o.Duration == 0 {
		for _, f := range o.Failures {
			o.Duration = max(o.Duration, f.At)
		}
		o.Duration += time.Hour
	}
	r := newRun(o)
	if err := r.openStore(ctx); err != nil {
		return Result{}, err
	}
	result, err := r.play(ctx, source)
	return result, errors.Join(err, r.db.Close())
}

func newRun(o Options) *run {
	return &run{
		opt: o, clock: newVirtualClock(), maxIdle: maxIdleAccounts, maxIdleTypes: maxIdleTypes,
		jitter: rand.New(rand.NewPCG(o.Seed, 1)), market: rand.New(rand.NewPCG(o.Seed, 2)),
		hints:    rand.New(rand.NewPCG(o.Seed, 3)),
		accounts: map[string]*account{}, byName: map[string]*node{}, vms: map[string]*vm{}, meter: newMeter(),
		result: Result{Policy: o.Policy.Name(), Seed: o.Seed, Rejections: map[string]int{},
			WarmUpSeconds: o.WarmUp.Seconds(), Provenance: o.Provenance},
	}
}

func (r *run) play(ctx context.Context, source trace.Source) (Result, error) {
	if err := r.setUp(ctx); err != nil {
		return Result{}, err
	}
	if source != nil {
		if err := r.readRequest(ctx, source, nil); err != nil {
			return Result{}, err
		}
	}
	if err := r.loop(ctx); err != nil {
		return Result{}, err
	}
	return r.finish(ctx)
}

// readRequest schedules the next VM of the trace. origin is the arrival of the first, or nil before that.
func (r *run) readRequest(ctx context.Context, source trace.Source, origin *time.Duration) error {
	next, err := source.Next()
	if errors.Is(err, io.EOF) {
		return nil
	}
	if err != nil {
		return err
	}
	if origin == nil {
		origin = &next.Arrival
	}
	at := next.Arrival - *origin
	if at < r.now() || at > maxTime {
		return fmt.Errorf("VM %s arrives out of order, or more than 100 years after the first", next.ID)
	}
	r.queue.add(&event{at: at, kind: arrival, do: func() error {
		if err := r.request(ctx, next); err != nil {
			return err
		}
		return r.readRequest(ctx, source, origin)
	}})
	return nil
}

// loop handles events until the run is over.
func (r *run) loop(ctx context.Context) error {
	for {
		if err := errors.Join(ctx.Err(), r.settle(ctx)); err != nil {
			return err
		}
		end := r.opt.Duration
		if end == 0 && r.queue.foreground > 0 {
			end = 2 * maxTime // the last arrival, and its lifetime
		}
		if log := r.opt.Batch.Log; log != nil {
			end = min(end, log.Duration())
		}
		e := r.queue.next(max(end, r.now()))
		if e == nil {
			r.advance(max(r.opt.Duration, r.now()))
			return r.queue.abandon()
		}
		r.advance(e.at)
		if err := e.do(); err != nil {
			return err
		}
		if r.opt.Progress != nil {
			r.opt.Progress(r.arrivals, r.now())
		}
	}
}

// settle shows the nodes all changes of the store, including those that their own reports cause.
func (r *run) settle(ctx context.Context) error {
	for n := 0; n < len(r.changes); n++ {
		var err error
		switch c := r.changes[n]; {
		case c.Is == store.Deleted:
		case c.Kind == ec2.KindInstance:
			err = r.instanceChanged(ctx, c)
		case c.Kind == ec2.KindVolume && c.Is == string(cloud.VolumeDeleting):
			err = r.deleteVolume(ctx, c)
		case c.Kind == ec2.KindStray:
			err = r.removeStray(ctx, c.ID)
		}
		if err != nil {
			return err
		}
	}
	r.changes = r.changes[:0]
	return nil
}

func (r *run) now() time.Duration { return r.clock.elapsed }

// measures reports whether what happens at a time counts in the result.
func (r *run) measures(at time.Duration) bool { return at >= r.opt.WarmUp }

func (r *run) advance(to time.Duration) {
	r.meter.advance(to - r.opt.WarmUp)
	r.clock.elapsed = to
}

func (r *run) log(v *vm, kind, detail string) {
	if r.opt.Log != nil {
		r.opt.Log(Event{At: r.now(), VM: v.name, Kind: kind, Detail: detail})
	}
}

func (r *run) finish(ctx context.Context) (Result, error) {
	// The controllers skip a row that they cannot handle. A result without it would be wrong.
	if all := r.db.Troubles().All(); len(all) > 0 {
		return Result{}, fmt.Errorf("%s: %s", all[0].What, all[0].Why)
	}
	if w := r.opt.WarmUp; w > 0 && (r.now() <= w || r.arrivals > 0 && r.result.Requests == 0) {
		return Result{}, fmt.Errorf("nothing is left to measure after a warm-up of %s; shorten it, or use a longer trace", w)
	}
	if script, ok := r.opt.Policy.(*place.Script); ok {
		r.result.PolicyFailures = script.Failures()
	}
	r.meter.summarise(&r.result)
	if r.opt.CPULoad {
		r.result.CPULoad = r.meter.load.result(r.meter.vcpuSeconds / 3600)
	}
	if r.batch.model != nil {
		r.result.Batch = new(r.batch.model.Finish(r.now()))
	}
	err := errors.Join(r.listStranded(ctx), r.countMissingSlots(ctx))
	return r.result, err
}
