package control

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"eucad/api/rds/channel"
	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/cloud"
	"eucad/store/module/rds"
)

const (
	// Changes wake a controller. The timers are for its deadlines, and for work that has failed.
	busyEvery  = time.Second
	retryEvery = 15 * time.Second
	idleEvery  = time.Hour

	// A guest whose status keeps changing gets passBurst passes, and then one each passEvery.
	passBurst, passEvery = 100, 200 * time.Millisecond
)

// A controller looks after one database.
type controller struct {
	*Manager
	id, account string
	wake        chan struct{}
	busy        atomic.Bool // it waits for a guest, a volume or a snapshot
	workers     sync.WaitGroup
	ended       map[string]archive // by chain; only step uses it

	mu       sync.Mutex
	sessions map[string]*session // by server
	archive  archive
}

func newController(m *Manager, d store.Due) *controller {
	return &controller{Manager: m, id: d.ID, account: d.Account, wake: make(chan struct{}, 1),
		sessions: map[string]*session{}, ended: map[string]archive{}}
}

func (c *controller) run(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	defer c.workers.Wait()
	defer cancel()
	name, paid := "the database "+c.id+" of account "+c.account, c.DB.Clock().Now()
	for sleep := idleEvery; c.wait(ctx, sleep, c.wake); {
		p, err := c.step(ctx)
		if ctx.Err() != nil {
			return
		}
		c.DB.Troubles().Note(name, err, "")
		if sleep = busyEvery; err == nil && p.gone && c.leave() {
			signal(c.sweep)
			return
		} else if err == nil {
			sleep = p.sleep
		}
		paid = c.DB.Clock().Now().Add(max(-c.elapsed(paid), -passBurst*passEvery) + passEvery)
		if debt := -c.elapsed(paid); debt > 0 {
			clock.Sleep(ctx, c.DB.Clock(), debt)
		}
	}
}

// leave takes c from its Manager, unless its row may have just returned.
func (c *controller) leave() bool {
	c.Manager.mu.Lock()
	defer c.Manager.mu.Unlock()
	if len(c.wake) == 0 {
		delete(c.controllers, c.id)
	}
	return len(c.wake) == 0
}

// step runs a pass, and then does what it has decided.
func (c *controller) step(ctx context.Context) (p *pass, err error) {
	defer func() {
		if r := recover(); r != nil { // one damaged row must not stop all databases
			err = fmt.Errorf("panic: %v", r)
		}
	}()
	// Neither failure may keep a running database from failing over.
	noSupervisor, noArchive := c.Guests.InstallSupervisor(ctx), c.loadArchive(ctx)
	c.busy.Store(true)
	c.mu.Lock()
	seen, archive := map[string]report{}, c.archive
	for id, s := range c.sessions {
		seen[id] = s.report
	}
	c.mu.Unlock()
	err = c.DB.Write(ctx, func(tx store.Tx) error {
		p = &pass{controller: c, ctx: ctx, tx: tx, now: tx.Now(), seen: seen, log: archive, noSupervisor: noSupervisor}
		return p.run()
	})
	if err != nil {
		return nil, err
	}
	if p.sweeps {
		signal(c.sweep)
	}
	c.busy.Store(p.sleep <= retryEvery)
	c.updateSessions(ctx, p)
	if p.d.Log.Chain != archive.chain && noArchive == nil {
		signal(c.wake)
	}
	return p, noArchive
}

// updateSessions connects to the guests that run, and hands each its orders.
func (c *controller) updateSessions(ctx context.Context, p *pass) {
	c.mu.Lock()
	defer c.mu.Unlock()
	running := map[string]boot{}
	for id, m := range p.machines {
		if i := &m.Instance; i.State == cloud.Running && p.d.Server(id) != nil && !p.d.Server(id).Retired {
			running[id] = boot{i.ID, i.Node, i.Boot}
		}
	}
	for id, s := range c.sessions {
		if running[id] != s.boot {
			s.end()
			delete(c.sessions, id)
		}
	}
	for id, b := range running {
		s := c.sessions[id]
		if s == nil {
			s = &session{controller: c, boot: b, ordered: make(chan struct{}, 1)}
			s.since = c.DB.Clock().Now()
			var life context.Context
			life, s.end = context.WithCancel(ctx)
			c.sessions[id] = s
			c.workers.Go(func() { s.run(life) })
		}
		// A guest that has reconnected since the pass began may have another volume than the pass has seen.
		if o, ok := p.orders[id]; ok && s.status != nil && s.connection == p.seen[id].connection && p.seen[id].status != nil {
			s.orders = &o
			signal(s.ordered)
		}
	}
}

// orders are what a session does.
type orders struct {
	desired channel.Desired
	names   []string // for its certificate
	chain   string   // that it archives

	source rds.Source // whose log it sends
	base   rds.Snapshot
}
