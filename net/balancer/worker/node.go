package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"eucad/net/balancer"
	"eucad/net/balancer/stats"
	"eucad/net/link"
	"eucad/store/base/backoff"
)

const (
	// The time between two starts of a node's worker doubles from minBackoff to maxBackoff, until one lives stableTime.
	minBackoff = 250 * time.Millisecond
	maxBackoff = 30 * time.Second
	stableTime = time.Minute
)

var (
	errBufferFull = errors.New("eucad did not collect them from the worker in time")
	errRestarting = errors.New("the worker failed, and will be restarted") // the tenant sees this
)

// A node supervises the workers of one balancer.Node: the current one, and any that drain.
type node struct {
	*Supervisor
	id     string
	log    *slog.Logger
	report func(balancer.Status)

	latest   atomic.Pointer[balancer.Node] // nil, and then final, once the node is deleted
	changed  wakeup
	done     atomic.Bool
	draining sync.WaitGroup
	retiring sync.Map // the idle Drains of each process that drains
	recorder stats.Recorder

	// The rest belongs to the goroutine of run.
	current   *process
	origin    origin // of a worker that would start now
	sockets   sockets
	relay     *relay // nil until the node has had a function
	health    balancer.Health
	started   time.Time
	backoff   time.Duration
	failure   error           // why the last worker ended or did not start
	forwarded balancer.Status // what the kernel has
	reported  balancer.Status

	kernelIdle []string // the last result of Options.Idle
	nextLook   time.Time
}

func newNode(s *Supervisor, id string, want *balancer.Node, report func(balancer.Status)) *node {
	n := &node{Supervisor: s, id: id, log: slog.With("interface", id), report: report, changed: make(wakeup, 1),
		sockets: sockets{}}
	n.latest.Store(want)
	return n
}

func (n *node) set(want *balancer.Node) {
	if old := n.latest.Load(); old != nil && (want == nil || want.Rev != 0 && want.Rev != old.Rev) {
		n.latest.Store(want)
		n.changed.send()
	}
}

// run returns when the node is deleted and its workers are gone, or when ctx ends.
func (n *node) run(ctx context.Context, found []*process) {
	defer n.opt.Logs.Cut(n.id)
	defer func() { n.relay.stop() }()
	defer n.draining.Wait()
	defer n.sockets.close()
	n.traffic.Store(n.id, &n.recorder)
	defer n.traffic.Delete(n.id)
	n.adopt(ctx, found)
	subject := "load balancer node " + n.id
	for want := n.latest.Load(); want != nil && ctx.Err() == nil; want = n.latest.Load() {
		status, err := n.reconcile(ctx, want)
		// Only a repeated error is a problem: a deleted node can lose its port before it learns of the deletion.
		if ctx.Err() == nil && (err == nil || n.reported.Err != "") {
			n.opt.Troubles.Note(subject, err, "eucad retries by itself; see this host's log")
		}
		if ctx.Err() == nil && n.latest.Load() == want && !reflect.DeepEqual(status, n.reported) {
			n.reported = status
			n.report(status)
		}
		select {
		case <-ctx.Done():
		case <-n.changed:
		case <-time.After(n.pollEvery):
		}
	}
	switch {
	case n.current == nil:
	case n.latest.Load() == nil:
		n.retire(ctx, n.current, 0)
	default:
		n.current.release()
	}
	if n.latest.Load() == nil {
		n.opt.Troubles.Clear(subject)
	}
}

// adopt takes over the workers of an earlier eucad. Two of them serve if it died during an upgrade, and either will do.
func (n *node) adopt(ctx context.Context, found []*process) {
	for _, p := range found {
		if n.current != nil {
			n.retire(ctx, p, n.drainTime)
			continue
		}
		r, err := n.call(ctx, p, request{ReturnSockets: true})
		switch {
		case err != nil:
			n.discard(ctx, p, err)
		case r.Draining:
			closeAll(r.fds)
			n.retire(ctx, p, n.drainTime)
		default:
			n.sockets.add(r.fds)
			n.current, n.origin, n.health = p, p.origin, r.Health
		}
	}
}

func (n *node) reconcile(ctx context.Context, want *balancer.Node) (balancer.Status, error) {
	err := n.serve(ctx, want)
	status := balancer.Status{ID: n.id, Rev: want.Rev, Health: n.health}
	settled := n.forwarded.Rev == want.Rev // a packet that met the kernel's earlier rules is tracked by now
	if ctx.Err() == nil && !reflect.DeepEqual(status, n.forwarded) {
		if failed := n.opt.Forward(ctx, *want, n.health); failed != nil {
			status.Rev, err = n.forwarded.Rev, cmp.Or(err, failed)
		} else {
			n.forwarded = status
		}
	}
	switch {
	case n.current == nil:
		status.Rev = 0
	case n.current.rev != want.Rev:
		status.Rev = n.current.rev
	case settled:
		status.Idle = n.idle(want)
	}
	if err != nil {
		status.Err = err.Error()
	}
	return status, err
}

// serve makes a worker of this binary serve want, and polls it.
func (n *node) serve(ctx context.Context, want *balancer.Node) error {
	ns, err := n.opt.Namespace(n.id)
	if err != nil {
		return fmt.Errorf("the node's network is not ready: %w", err)
	}
	defer ns.Close()
	now, err := originOf(n.binary, ns)
	if err != nil {
		return err
	}
	if now.namespace != n.origin.namespace {
		if n.current != nil {
			n.log.Warn("the network namespace of a load balancer worker was replaced", "pid", n.current.pid)
			n.retire(ctx, n.current, 0)
			n.current, n.failure = nil, errRestarting
		}
		n.sockets.close()
		n.relay.stop()
		n.relay, n.forwarded = nil, balancer.Status{}
	}
	n.origin = now

	var relayErr error
	if n.relay == nil && hasFunctions(want) {
		n.relay, relayErr = startRelay(ctx, ns, n.id, n.opt.Invoke)
	}

	ports := portsOf(want)
	listenErr := n.sockets.listen(ns, ports) // the other listeners need not wait
	if n.current == nil || n.current.origin != n.origin {
		n.start(ctx, ns, want)
	}
	if n.current != nil {
		if err = n.update(ctx, n.current, want); err != nil && !errors.Is(err, errRejected) {
			n.discard(ctx, n.current, err)
			n.start(ctx, ns, want)
			err = nil
		}
	}
	if n.current != nil && n.current.ports != nil {
		ports = n.current.ports
	}
	n.sockets.retain(ports)
	return cmp.Or(err, n.failure, listenErr, relayErr)
}

// start starts a worker, unless that must wait. The current one drains only after the new one serves.
func (n *node) start(ctx context.Context, ns *link.NS, want *balancer.Node) {
	switch age := time.Since(n.started); {
	case age < n.backoff || ctx.Err() != nil:
		return
	case age > stableTime:
		n.backoff = 0
	}
	n.started, n.backoff = time.Now(), backoff.Next(n.backoff, minBackoff, maxBackoff)
	p, err := startProcess(n.dir, n.id, n.binary, ns, n.origin)
	if err != nil {
		n.failure = fmt.Errorf("start the worker: %w", err)
		return
	}
	// A worker that rejects its configuration is better than none: it takes the next one without a backoff.
	if err := n.update(ctx, p, want); err != nil && (n.current != nil || !errors.Is(err, errRejected)) {
		n.discard(ctx, p, err)
		return
	}
	n.log.Info("load balancer worker started", "pid", p.pid)
	if n.current != nil {
		n.retire(ctx, n.current, n.drainTime)
	}
	n.current, n.failure = p, nil
}

var errRejected = errors.New("the worker rejected the configuration")

// update polls p, and sends it the configuration and the sockets if it lacks them.
func (n *node) update(ctx context.Context, p *process, want *balancer.Node) error {
	var req request
	ports, fds := n.sockets.among(portsOf(want))
	if p.rev != want.Rev || !slices.Equal(p.ports, ports) {
		req = request{Node: want, Health: n.health, attachments: attachments{fds: fds}}
	}
	r, err := n.call(ctx, p, req)
	if err != nil {
		return err
	}
	if r.Health != nil && r.Rev != 0 {
		n.health = r.Health
	}
	if r.Err != "" {
		return fmt.Errorf("%w: %s", errRejected, r.Err)
	}
	p.ports = ports
	return nil
}

// call sends a request, and spools the reply's log lines. Any goroutine that owns p may use it.
func (n *node) call(ctx context.Context, p *process, req request) (reply, error) {
	r, err := p.call(ctx, req, n.replyTime)
	if err != nil {
		return r, err
	}
	want := cmp.Or(req.Node, n.latest.Load(), &balancer.Node{})
	r.sanitize(want)
	if p.answered || p.exit != nil { // an adopted worker first reports all that it served while eucad was away
		n.addTraffic(want, r.Traffic)
	}
	p.rev, p.idle, p.answered = r.Rev, r.Idle, true
	n.opt.Logs.Append(n.id, want.AccessLogs, r.lines)
	n.opt.Logs.Dropped(n.id, int(r.Dropped), errBufferFull)
	return r, nil
}

// discard kills a worker that failed. If eucad is stopping, the failure may be its own, so the next one decides.
func (n *node) discard(ctx context.Context, p *process, cause error) {
	if p == n.current {
		n.current = nil
	}
	if ctx.Err() != nil {
		p.release()
		return
	}
	err := p.kill()
	n.log.Warn("load balancer worker failed", "pid", p.pid, "err", errors.Join(cause, err), "exit", p.exitText())
	n.failure = errRestarting
}

// retire drains p in the background, and then kills it. After the timeout or the node's deletion, p first resets its
// connections: it logs each request and TCP connection only at its end, so killing it would lose their lines.
func (n *node) retire(ctx context.Context, p *process, timeout time.Duration) {
	n.retiring.Store(p, p.idle)
	n.draining.Go(func() {
		defer n.retiring.Delete(p)
		for deadline := time.Now().Add(timeout); ctx.Err() == nil; {
			want := n.latest.Load()
			req := request{Drain: true, Abort: want == nil || !time.Now().Before(deadline)}
			if !req.Abort && want.Rev != p.rev {
				req.Node = want // so that it closes the connections of deregistered targets
			}
			r, err := n.call(ctx, p, req)
			if req.Abort && err == nil || r.Drained || err != nil && ctx.Err() == nil {
				n.log.Info("load balancer worker stopped", "pid", p.pid, "err", errors.Join(err, p.kill()))
				return
			}
			n.retiring.Store(p, p.idle)
			select {
			case <-ctx.Done():
			case <-time.After(n.pollEvery):
			}
		}
		p.release()
	})
}
