package sim

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"eucad/hyper/sim"
	"eucad/roles/cluster"
	"eucad/roles/config"
	"eucad/roles/frontend"
	"eucad/roles/frontend/listen"
	"eucad/roles/frontend/localdisk"
	"eucad/roles/frontend/rescue"
	"eucad/roles/node"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/cloud"
	"eucad/store/schema"
	"eucad/store/sql/postgres"
)

// Options say what a Cloud is made of.
type Options struct {
	// Config is what a person can set: the directory of the store, the site, ….
	// Begin with config.Default.
	Config config.Config

	// Database, when not nil, is how Start reaches Config.Database: through a link that fails, for example.
	Database *postgres.Database

	Zones []string // that there are, in order

	// Clock is what the cloud goes by; nil: clock.System. A host may have another.
	Clock clock.Clock

	// Listen has the front end serve the API and administrators, as eucad does.
	// Without it requests come by API alone.
	Listen bool

	// Listeners and Development are passed to the front end; see frontend.Options.
	Listeners   *listen.Listeners
	Development frontend.Development

	// Lossy says that nodes are lost to a front end that does not hear them, as
	// those of other hosts are. Without it they are there as long as the process is.
	Lossy bool

	// SharedPool gives every host a volume server, as a pool in Ceph does.
	SharedPool bool

	// Fencer, when not nil, returns what stands between the front end and the
	// heads: a way on which questions and answers get lost.
	Fencer func(*Cloud) rescue.Fencer
}

// A Cloud is a front end, heads and hosts. Its methods may be called at once,
// but those that start and stop the front end.
type Cloud struct {
	// Volumes is the volume server of all zones. It outlives their heads.
	Volumes *sim.Volumes

	opt    Options
	pool   *sharedPool // nil without Options.SharedPool
	clock  clock.Clock
	fencer rescue.Fencer // by which the front end asks heads
	fails  chan error    // of what ended by itself; the first one stays

	unhealthy sync.Map // see SetHealthy
	poolUse   sync.Map // by zone
	loads     loads

	mu    sync.Mutex
	front *frontEnd                  // nil: it is down
	heads map[string]*cluster.Leases // by zone; none while its head is down
	hosts []*Host                    // in the order in which they came
	held  chan struct{}              // while not nil, hosts are sent nothing; Release closes it
	keys  map[string]Key             // by account
}

// A frontEnd is one life of the front end.
type frontEnd struct {
	*frontend.FrontEnd
	term  *postgres.Term // nil with SQLite
	calls sync.WaitGroup // of hosts, under way
	stop  func() error   // ends what runs, and returns what has failed
}

// New returns a Cloud without hosts, whose heads are up and whose front end is down.
func New(o Options) *Cloud {
	c := &Cloud{opt: o, clock: clock.Or(o.Clock), Volumes: sim.NewVolumes(o.Clock),
		fails: make(chan error, 1), heads: map[string]*cluster.Leases{}, keys: map[string]Key{}}
	if o.SharedPool {
		c.pool = newSharedPool()
	}
	c.fencer = c
	if o.Fencer != nil {
		c.fencer = o.Fencer(c)
	}
	for _, z := range o.Zones {
		c.StartHead(z)
	}
	return c
}

// frontEndOptions returns what each life of the front end is made of.
func (c *Cloud) frontEndOptions() frontend.Options {
	return frontend.Options{
		Name: frontEndName, Version: config.Version, Zones: c.opt.Zones, Clock: c.opt.Clock, Silent: !c.opt.Listen,
		Guests: guests{c}, Head: c.blankHead, IsBase: func(string) bool { return false },
		Import: c.importImage, ImagePath: c.imagePath, OpenImage: c.openImage, Export: c.exportImage,
		VolumeServer: c.dialServers(), Listeners: c.opt.Listeners, Development: c.opt.Development, Simulated: true,
		LocalDisks: func(string) localdisk.Node { return localdisk.Simulated{} },
	}
}

// Start begins a life of the front end, and connects the hosts that reach it. With Config.Database it takes over
// from any other front end at once, and sends no heartbeats: tests may let days pass.
func (c *Cloud) Start(ctx context.Context) (err error) {
	o := c.frontEndOptions()
	if o.Term, err = c.takeOver(ctx); err != nil {
		return err
	}
	defer func() {
		if err != nil {
			resign(o.Term)
		}
	}()
	f, err := frontend.Open(ctx, c.opt.Config, o)
	if err != nil {
		return err
	}
	hosts := c.Hosts()
	if err := errors.Join(f.Disks.RecordNeverStored(ctx), c.register(ctx, f, hosts)); err != nil {
		return errors.Join(err, f.Close())
	}
	life := &frontEnd{FrontEnd: f, term: o.Term}
	life.stop = c.play(func(ctx context.Context, g *errgroup.Group) {
		g.Go(func() error { return f.Run(ctx) })
		if c.opt.Lossy {
			g.Go(func() error { return f.Rescuer.Watch(ctx) })
		}
	})
	c.connect(life, hosts)
	return nil
}

// connect makes life the front end that hosts call.
func (c *Cloud) connect(life *frontEnd, hosts []*Host) {
	c.mu.Lock()
	c.front = life
	c.mu.Unlock()
	for _, h := range hosts {
		h.connect(life)
	}
}

// disconnect returns the front end that hosts have called until now, or nil.
func (c *Cloud) disconnect() *frontEnd {
	c.mu.Lock()
	defer c.mu.Unlock()
	f := c.front
	c.front = nil
	return f
}

// Stop ends the life of the front end, if it is up. Hosts go on.
func (c *Cloud) Stop() error {
	f := c.disconnect()
	if f == nil {
		return nil
	}
	defer resign(f.term)
	err := f.stop()
	f.calls.Wait()
	return errors.Join(err, f.Close())
}

// Close ends the front end and all agents, and closes the hosts' machines.
func (c *Cloud) Close() error {
	var errs []error
	for _, h := range c.Hosts() {
		errs = append(errs, h.Kill(), h.Driver.Close())
	}
	return errors.Join(append(errs, c.Stop())...)
}

// Wait returns when ctx ends, or when something has failed that should go on.
func (c *Cloud) Wait(ctx context.Context) error {
	select {
	case err := <-c.fails:
		return err
	case <-ctx.Done():
		return nil
	}
}

// play runs what start starts. The returned stop ends it, and returns what has
// failed; Wait is told of that at once.
func (c *Cloud) play(start func(context.Context, *errgroup.Group)) (stop func() error) {
	ctx, cancel := context.WithCancel(context.Background())
	g, ctx := errgroup.WithContext(ctx)
	start(ctx, g)
	done := make(chan error, 1)
	go func() {
		err := g.Wait()
		if err != nil {
			select {
			case c.fails <- err:
			default:
			}
		}
		done <- err
	}()
	return sync.OnceValue(func() error {
		cancel()
		return <-done
	})
}

// FrontEnd returns the front end, or nil while it is down.
func (c *Cloud) FrontEnd() *frontend.FrontEnd {
	if f := c.life(); f != nil {
		return f.FrontEnd
	}
	return nil
}

func (c *Cloud) life() *frontEnd {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.front
}

// enter returns the front end for a call of a host's, which ends with leave; nil
// while it is down.
func (c *Cloud) enter() (f *frontEnd, leave func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.front == nil {
		return nil, nil
	}
	c.front.calls.Add(1)
	return c.front, c.front.calls.Done
}

// API answers requests, in this process.
func (c *Cloud) API() http.Handler { return c.FrontEnd().API() }

// Write changes the store of the front end, which is up.
func (c *Cloud) Write(ctx context.Context, fn func(context.Context, store.Tx) error) error {
	return c.FrontEnd().DB().Write(ctx, func(tx store.Tx) error { return fn(ctx, tx) })
}

// Read reads the store, also while the front end is down.
func (c *Cloud) Read(ctx context.Context, fn func(context.Context, store.Rx) error) (err error) {
	read := func(rx store.Rx) error { return fn(ctx, rx) }
	if f := c.FrontEnd(); f != nil {
		return f.DB().Read(ctx, read)
	}
	term, err := c.takeOver(ctx)
	if err != nil {
		return err
	}
	defer resign(term)
	db, err := schema.Open(c.StoreFile(), store.WithClock(c.opt.Clock), store.WithPostgres(term))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	return db.Read(ctx, read)
}

// StoreFile returns the path of the store.
func (c *Cloud) StoreFile() string { return filepath.Join(c.opt.Config.Dir, frontend.StoreFile) }

// guests puts questions to the agents of a Cloud.
type guests struct{ c *Cloud }

func (g guests) Console(ctx context.Context, i cloud.Instance) ([]byte, time.Time, error) {
	a, err := g.agent(i)
	if err != nil {
		return nil, time.Time{}, err
	}
	return a.Console(ctx, i.ID)
}

func (g guests) Screenshot(ctx context.Context, i cloud.Instance, wake bool) ([]byte, error) {
	a, err := g.agent(i)
	if err != nil {
		return nil, err
	}
	return a.Screenshot(ctx, i.ID, wake)
}

func (g guests) Attach(ctx context.Context, i cloud.Instance, port string) (io.ReadWriteCloser, error) {
	a, err := g.agent(i)
	if err != nil {
		return nil, err
	}
	return a.Attach(ctx, i.ID, port)
}

func (g guests) Freeze(ctx context.Context, node string, req plan.Freeze) (plan.FreezeResult, error) {
	a, err := g.agent(cloud.Instance{Node: node})
	if err != nil {
		return plan.FreezeResult{}, err
	}
	return a.Freeze(ctx, req), nil
}

func (g guests) InstanceStore(node string, req plan.InstanceStoreRequest) (plan.InstanceStore, error) {
	a, err := g.agent(cloud.Instance{Node: node})
	if err != nil {
		return plan.InstanceStore{}, err
	}
	return a.InstanceStore(req)
}

func (g guests) agent(i cloud.Instance) (*node.Agent, error) {
	h := g.c.Host(i.Node)
	if h == nil {
		return nil, fmt.Errorf("instance %s is on no node", i.ID)
	}
	a := h.Agent()
	if a == nil || h.cut.Load() {
		return nil, errNoWay
	}
	return a, nil
}
