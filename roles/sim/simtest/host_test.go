package simtest

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing/synctest"
	"time"

	"eucad/hyper"
	hypersim "eucad/hyper/sim"
	netsim "eucad/net/sim"
	"eucad/roles/node"
	"eucad/roles/plan"
	"eucad/roles/sim"
	"eucad/store/base/clock"
	"eucad/store/cloud"
)

// A host is one of the cloud's, with its sessions.
type host struct {
	*sim.Host
	w     *world
	row   cloud.Node
	guard *guard
	net   *netsim.Network
	clock wallClock
	keep  string // file of the kept plan, in a directory of its own

	head    bool                        // of its zone
	fault   func(op, port string) error // of its network; nil: none
	full    bool                        // it can't keep its plan
	removed bool                        // from the cloud
	booted  time.Time                   // when its agent began

	session *session   // nil: it takes no plan
	left    []*session // that the front end has not noticed the end of
	taken   uint64     // newest revision that this life of the agent took
	stale   []line     // what older sessions have not delivered

	mu    sync.Mutex
	calls []*report // under way to the front end
}

// A line is a message as it is on the wire.
type line struct {
	rev  uint64
	data []byte
}

// A session is a host's stream of its plan; compare roles/frontend.
type session struct {
	mu    sync.Mutex
	queue []line
}

// Deliver queues b; see deliver.Node. Maps of b are the Sender's: the wire copies.
func (s *session) Deliver(b plan.Batch) error {
	data, err := json.Marshal(plan.Message{Epoch: 1, Batch: b})
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.queue = append(s.queue, line{b.Rev, data})
	return nil
}

// swap has the two next lines change places.
func (s *session) swap() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.queue) > 1 {
		s.queue[0], s.queue[1] = s.queue[1], s.queue[0]
	}
}

func (s *session) next() (l line, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.queue) == 0 {
		return l, false
	}
	l, s.queue = s.queue[0], s.queue[1:]
	return l, true
}

// A report is one call of an agent's.
type report struct {
	from *node.Agent
	data []byte
	done chan error
}

// send is what the agent reports by. It waits until the wire has decided.
func (h *host) send(ctx context.Context, from *node.Agent, all []plan.Status) error {
	data, err := json.Marshal(all)
	if err != nil {
		return err
	}
	r := &report{from: from, data: data, done: make(chan error, 1)}
	h.mu.Lock()
	h.calls = append(h.calls, r)
	h.mu.Unlock()
	select {
	case err := <-r.done:
		return err
	case <-ctx.Done():
		return ctx.Err() // the call itself may still arrive
	}
}

func (h *host) nextCall() *report {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.calls) == 0 {
		return nil
	}
	r := h.calls[0]
	h.calls = h.calls[1:]
	return r
}

// boot starts the agent, which begins with the plan it kept.
func (h *host) boot() {
	if h.removed {
		return
	}
	if h.full { // what is kept can be read all the same
		h.w.diskFails(h)
		defer func() {
			synctest.Wait()
			h.w.diskFails(h)
		}()
	}
	h.booted, h.taken = time.Now(), 0
	h.Boot()
}

func (h *host) kill() {
	if err := h.Kill(); err != nil {
		h.w.t.Errorf("agent of %s: %v", h.Name, err)
	}
}

// hangUp ends the session, if there is one. What it still held may turn up later.
func (h *host) hangUp() {
	if h.session == nil {
		return
	}
	h.w.front.sender().Leave(h.Name, h.session)
	h.leave()
}

// leave takes what is left of the session.
func (h *host) leave() {
	for l, ok := h.session.next(); ok; l, ok = h.session.next() {
		h.stale = append(h.stale, l)
	}
	h.session = nil
}

// dial opens a session, if the host is up and not cut off.
func (h *host) dial() {
	if h.session != nil || h.Agent() == nil || h.IsCut() {
		return
	}
	h.session = &session{}
	h.w.front.sender().Join(h.Name, h.session, true)
}

// dialAgain opens another session while the front end still has one, and takes
// that for alive.
func (h *host) dialAgain() {
	if h.session == nil {
		return
	}
	h.w.logf("%s has a second session", h.Name)
	h.left = append(h.left, h.session)
	h.leave()
	h.dial()
}

// notice has the front end see the end of sessions that were left long ago.
func (h *host) notice() {
	for _, s := range h.left {
		h.w.front.sender().Leave(h.Name, s)
	}
	h.left = nil
}

// take hands a line to the agent, as roles.remote does: what it refuses ends
// the session.
func (h *host) take(l line) {
	var m plan.Message
	if err := json.Unmarshal(l.data, &m); err != nil {
		h.w.t.Fatal(err)
	}
	if err := h.Agent().Take(m); err != nil {
		h.w.logf("%s refuses %d: %v", h.Name, l.rev, err)
		h.hangUp()
		return
	}
	h.taken = max(h.taken, l.rev)
}

// late hands the agent what an older session held. It must refuse what is
// older than what it has; the rest does no harm.
func (h *host) late(l line) {
	var m plan.Message
	if err := json.Unmarshal(l.data, &m); err != nil {
		h.w.t.Fatal(err)
	}
	if l.rev < h.taken {
		if err := h.Agent().Take(m); !errors.Is(err, node.ErrOlder) {
			h.w.failf("%s has revision %d and took %d of an older session: %v", h.Name, h.taken, l.rev, err)
		}
	}
}

// A guard is a host's hypervisor. It sees what must never be done.
type guard struct {
	*hypersim.Driver
	h       *host
	mu      sync.Mutex
	removed map[string]uint64 // the boot that each machine was removed with
	wrong   []string
}

// Apply is that of the driver; see hyper.Driver.
func (g *guard) Apply(ctx context.Context, m hyper.Machine) error {
	g.mu.Lock()
	boot, removed := g.removed[m.ID]
	if removed && m.Power == hyper.On && (m.Boot <= boot || !g.h.w.network) {
		g.wrong = append(g.wrong, m.ID+" is started again after its end")
	}
	g.mu.Unlock()
	err := g.Driver.Apply(ctx, m)
	g.noteRun(m.ID)
	if err == nil && m.Power == hyper.On {
		g.alone(ctx, m.ID)
	}
	return err
}

// Resume is that of the driver; see hyper.Driver.
func (g *guard) Resume(ctx context.Context, id string) error {
	err := g.Driver.Resume(ctx, id)
	if err == nil {
		g.alone(ctx, id)
	}
	return err
}

// Receive is that of the driver; see hyper.Driver.
func (g *guard) Receive(ctx context.Context, m hyper.Machine, r io.Reader) error {
	g.mu.Lock()
	delete(g.removed, m.ID) // it was, and comes again
	g.mu.Unlock()
	return g.Driver.Receive(ctx, m, r)
}

// alone looks, whenever a guest has been started or resumed, whether it runs elsewhere.
func (g *guard) alone(ctx context.Context, id string) {
	runs := func(d *hypersim.Driver) bool {
		all, err := d.List(ctx)
		return err == nil && slices.ContainsFunc(all, func(s hyper.Status) bool {
			return s.ID == id && s.State == hyper.Running && !s.Paused
		})
	}
	for _, o := range g.h.w.hosts {
		if o != g.h && runs(o.guard.Driver) && runs(g.Driver) {
			g.mu.Lock()
			g.wrong = append(g.wrong, id+" was started, and runs on "+o.Name+" too")
			g.mu.Unlock()
		}
	}
}

// Remove is that of the driver; see hyper.Driver.
func (g *guard) Remove(ctx context.Context, id string) error {
	all, err := g.Driver.List(ctx)
	if err != nil {
		return err
	}
	g.mu.Lock()
	was := g.removed[id]
	for _, s := range all {
		if s.ID == id {
			was = max(was, s.Boot)
		}
	}
	g.removed[id] = was
	g.mu.Unlock()
	return g.Driver.Remove(ctx, id)
}

func newHost(w *world, row cloud.Node, dir string) *host {
	h := &host{w: w, row: row, net: netsim.New(), keep: filepath.Join(dir, row.Name, "plan.json"), booted: time.Now()}
	if err := os.Mkdir(filepath.Dir(h.keep), 0o755); err != nil {
		w.t.Fatal(err)
	}
	workers := 1 // which one is first would be the scheduler's choice
	if w.hasty {
		workers = 4
	}
	hosts, err := w.cloud.AddHosts(context.Background(), sim.HostOptions{Node: row, Network: h.net, Keep: h.keep,
		Workers: workers, Report: h.send, Clock: clock.WithWall(nil, h.clock.now),
		Guard: func(d *hypersim.Driver) hyper.Driver {
			h.guard = &guard{Driver: d, h: h, removed: map[string]uint64{}}
			return h.guard
		}})
	if err != nil {
		w.t.Fatal(err)
	}
	h.Host = hosts[0]
	return h
}
