package sim

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"eucad/hyper"
	"eucad/hyper/sim"
	"eucad/net/dns/hosted"
	"eucad/net/fabric"
	netsim "eucad/net/sim"
	"eucad/roles/cluster"
	"eucad/roles/frontend"
	"eucad/roles/node"
	"eucad/roles/node/lend"
	"eucad/roles/plan"
	"eucad/store/base/clock"
	"eucad/store/cloud"
)

// HostOptions say what a host is.
type HostOptions struct {
	Node  cloud.Node  // its row; see Node
	Clock clock.Clock // nil: that of the cloud

	// Guard, when not nil, returns the driver that the agent has in place of d.
	Guard func(d *sim.Driver) hyper.Driver

	// Network is the host's; nil: its machines have none. See SetNetwork.
	Network fabric.Network
	Hosted  *hosted.Catalog // from which a real Network answers DNS; may be nil

	// Head makes the host one of its zone's heads, in place of the one that belongs to no host. It needs a Network,
	// as do all hosts of the zone, which must not be added before it.
	Head bool

	Keep    string // file that the agent keeps its plan in; "" keeps none
	Workers int    // of the agent; 0: its default

	// Lend, when not nil, makes the host a workstation. Its Clock is the host's.
	Lend *lend.Options

	// Report, when not nil, is what the agent reports by, in place of the link.
	// The host takes no plan by itself then: whoever plays the wire has the front
	// end's Sender send it, and gives it to Agent.
	Report func(ctx context.Context, a *node.Agent, all []plan.Status) error
}

// Node returns the row of a node that has this much, for HostOptions.
func Node(name, zone string, has cloud.Capacity, over cloud.Overcommit, devices ...cloud.NodeDevice) cloud.Node {
	n := cloud.Node{Name: name, Zone: zone, Arch: "x86_64", Kind: "sim", Features: cloud.AllFeatures()}
	n.Devices = devices
	n.SetHost(has, over)
	return n
}

// A Host is one machine of the cloud: its agent, which may be killed and booted,
// and its guests, which outlive that.
type Host struct {
	Name, Zone string
	Driver     *sim.Driver // its machines; its knobs make them fail
	Balancers  *netsim.Balancers

	c      *Cloud
	opt    HostOptions
	driver hyper.Driver // with its guard
	wired  bool         // has a network
	known  atomic.Bool  // to the front end

	cut    atomic.Bool // nothing passes between it and the front end
	alone  atomic.Bool // nor between it and its head
	hung   atomic.Bool // it does not see that its lease runs out
	frozen atomic.Bool // see Freeze

	leases atomic.Pointer[cluster.Leases] // of a head that is up
	path   atomic.Pointer[HeadPath]       // see SetHeadPath

	mu    sync.Mutex
	agent *node.Agent  // nil: it is down
	kill  func() error // ends the agent

	server *poolServer // nil without a shared pool
	disks  sync.Map    // the hyper.Disk that its guests were last given, by volume

	lender atomic.Pointer[lend.Lender] // of the agent's last life; nil: it is no workstation
}

// AddHosts adds hosts and boots them. If the front end is down it learns of
// them when it starts.
func (c *Cloud) AddHosts(ctx context.Context, hosts ...HostOptions) ([]*Host, error) {
	var added []*Host
	for _, o := range hosts {
		if o.Clock == nil {
			o.Clock = c.opt.Clock
		}
		n := o.Node
		has := hyper.Host{CPUs: n.CPUs, MemoryMiB: n.MemoryMiB, DiskBytes: n.DiskGiB << 30}
		if n.CPU.Reported != nil {
			has.CPU, has.CPUModel = *n.CPU.Reported, n.CPU.Setting
		}
		d, err := sim.New(sim.Options{Name: n.Name, Volumes: c.Volumes, Clock: o.Clock, Host: has})
		if err != nil {
			return nil, err
		}
		h := &Host{Name: n.Name, Zone: n.Zone, Driver: d, c: c, opt: o, driver: d, wired: o.Network != nil}
		if o.Guard != nil {
			h.driver = o.Guard(d)
		}
		h.Balancers = netsim.NewBalancers()
		h.Balancers.Clock, h.Balancers.Check = o.Clock, c.checkTarget
		h.joinPool()
		if err := h.openLender(ctx); err != nil { // its first row must say that it is a workstation
			return nil, err
		}
		added = append(added, h)
	}
	c.mu.Lock()
	c.hosts = append(slices.Clip(c.hosts), added...)
	f := c.front
	c.mu.Unlock()
	if f != nil {
		if err := c.register(ctx, f.FrontEnd, added); err != nil {
			return nil, err
		}
	}
	for _, h := range added {
		h.Boot()
	}
	return added, nil
}

// Hosts returns all hosts, in the order in which they were added.
func (c *Cloud) Hosts() []*Host {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.hosts
}

// Host returns the host of that name, or nil.
func (c *Cloud) Host(name string) *Host {
	for _, h := range c.Hosts() {
		if h.Name == name {
			return h
		}
	}
	return nil
}

// register has the front end know the nodes of hosts. Those that can be lost are
// new to it once: later lives of the front end find their rows in the store.
func (c *Cloud) register(ctx context.Context, f *frontend.FrontEnd, hosts []*Host) error {
	var rows []cloud.Node
	for _, h := range hosts {
		if !c.opt.Lossy || !h.known.Swap(true) {
			rows = append(rows, h.row())
		}
	}
	if c.opt.Lossy {
		for _, n := range rows {
			f.Rescuer.Renew(n.Name) // as a real hello does, before the host is recorded as a head or a volume server
		}
	}
	if err := c.registerHeads(ctx, f, hosts); err != nil {
		return err
	}
	if err := c.registerServers(ctx, f, hosts); err != nil {
		return err
	}
	switch {
	case len(rows) == 0:
		return nil
	case c.opt.Lossy:
		return f.Hosts.AddRemoteNode(ctx, rows...)
	}
	return f.Hosts.AddNode(ctx, rows...)
}

// Register has the front end know the node of h as a new one, after its row was deleted.
func (h *Host) Register(ctx context.Context) error {
	h.known.Store(false)
	return h.c.register(ctx, h.c.FrontEnd(), []*Host{h})
}

// Boot starts the agent, which begins with the plan that it kept, and connects it.
// A host that is up stays as it is.
func (h *Host) Boot() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.agent != nil {
		return
	}
	var a *node.Agent
	err := h.openLender(context.Background())
	lender := h.lender.Load()
	a = node.New(node.Options{
		Name: h.Name, Driver: h.driver, Network: h.opt.Network, Dir: "/sim", Keep: h.opt.Keep, Workers: h.opt.Workers,
		Leased: true, Clock: h.opt.Clock, Lender: lender,
		Image: func(_ context.Context, hash string) (string, error) { return "/sim/" + hash, nil },
		Report: func(ctx context.Context, all []plan.Status) error {
			if h.opt.Report != nil {
				return h.opt.Report(ctx, a, all)
			}
			return h.report(ctx, all)
		},
		Flows: h.flows, Roles: h.roles, Moves: moves{h}, Balancers: h.Balancers, ReportBalancers: h.reportBalancers,
		Names: h.openNames(), TPMs: h.Driver, SyncTPM: h.syncTPM, OpenMemory: h.openMemory,
	})
	h.agent = a
	if h.opt.Head {
		l := cluster.NewLeases(h.opt.Clock, nil)
		l.Term = a.Term
		h.leases.Store(l)
	}
	headsAreHosts := len(h.c.headHosts(h.Zone)) > 0
	h.kill = h.c.play(func(ctx context.Context, g *errgroup.Group) {
		g.Go(func() error { return err })
		g.Go(func() error { return a.Run(ctx) })
		g.Go(func() error { return h.live(ctx, a, headsAreHosts) })
		if headsAreHosts {
			g.Go(func() error { return a.HoldLease(ctx, h.grantors()) })
		}
		if l := h.leases.Load(); l != nil {
			g.Go(func() error { return l.WatchGateway(ctx, h.probe) })
		}
		if lender != nil {
			g.Go(func() error { return h.announce(ctx, lender) })
		}
	})
	if f := h.c.life(); f != nil {
		h.connect(f)
	}
}

// Kill ends the agent, if it is up. Its guests go on.
func (h *Host) Kill() error {
	h.mu.Lock()
	kill := h.kill
	h.mu.Unlock()
	if kill == nil {
		return nil
	}
	h.Disconnect()
	h.leases.Store(nil)
	err := kill()
	if h.server != nil {
		h.server.restart()
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.agent, h.kill = nil, nil
	return err
}

// Agent returns the agent, or nil while it is down.
func (h *Host) Agent() *node.Agent {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.agent
}

// SetNetwork replaces the network, as a crash of the host does, for the next life
// of the agent.
func (h *Host) SetNetwork(n fabric.Network) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.opt.Network = n
}
