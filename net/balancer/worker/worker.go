// Package worker runs load balancer nodes on a Linux host. Each node has a worker process, which is this binary with a
// hidden command (Main). The Supervisor in eucad starts, configures and replaces workers.
//
// A worker parses what any client sends, so it is untrusted. It runs in the node's network namespace, as a user of its
// own, in an empty root directory, and in a cgroup outside eucad's service. It has no files: its keys arrive over a
// control socket, and stay in memory.
//
// The supervisor polls each worker over that socket. The reply proves that the worker is alive, and carries its health
// results, counters and log lines. A worker never speaks first, so it cannot flood eucad, and does not notice when
// eucad is away. The socket's name, which only root can change, has all that the next eucad needs to adopt it.
//
// The supervisor opens the listening sockets and keeps a copy. Connections therefore wait in the kernel while a worker
// is replaced, and an upgrade gives the same sockets to the new worker before the old one drains.
//
// Only a node with a Lambda function among its targets has a second socket, on which its workers do speak first
// (function.go).
package worker

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"maps"
	"net"
	"os"
	"os/signal"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"eucad/net/balancer"
	"eucad/net/balancer/health"
	"eucad/net/balancer/proxy"
)

// command is a worker's first argument. The second is its node's ID, for ps.
const command = "balancer-worker"

const (
	orphanTime  = time.Minute           // for the first connection; eucad may die before it has recorded the worker
	healthPause = 50 * time.Millisecond // collects the results of many targets into one update
	acceptPause = 100 * time.Millisecond
	trimEvery   = 10 * time.Second
	abortTime   = 5 * time.Second // for reset connections to be logged; less than the supervisor waits for a reply
)

// Main does not return if this process was started as a worker. Call it before anything else allocates memory.
func Main() {
	if len(os.Args) == 3 && os.Args[1] == command {
		fmt.Fprintln(os.Stderr, "eucad:", run())
		os.Exit(1)
	}
}

// A worker is the state of a worker process. It serves one control connection at a time.
type worker struct {
	proxy   *proxy.Proxy
	checker *health.Checker
	logs    logBuffer

	healthMu sync.Mutex // keeps updates in order
	health   atomic.Pointer[balancer.Health]

	rev       uint64
	sockets   sockets
	listeners map[uint16]net.Listener // copies of sockets
	accepting sync.WaitGroup
	abort     context.CancelFunc // resets the connections; nil until the worker drains
	drained   chan struct{}      // closed when the last of them is logged
}

func run() error {
	listener, err := newListener(controlFD)
	control, ok := listener.(*net.UnixListener)
	if err != nil || !ok {
		return errors.New(command + " is an internal command, which only eucad can start")
	}
	closeAll([]int{controlFD, binaryFD})
	if err := confine(); err != nil {
		return err
	}
	// Standard error is for a crash alone, and has no reader once eucad has restarted.
	signal.Ignore(unix.SIGPIPE)
	log.SetOutput(io.Discard)

	w := &worker{checker: health.New(invoke), sockets: sockets{}, listeners: map[uint16]net.Listener{}}
	w.proxy = proxy.New(proxy.Options{Log: w.logs.add, Memory: maxMemory, Invoke: invoke})
	go func() {
		for range w.checker.Changed() {
			w.publishHealth()
			time.Sleep(healthPause)
		}
	}()
	go trimMemory()
	control.SetDeadline(time.Now().Add(orphanTime))
	for {
		switch conn, err := control.AcceptUnix(); {
		case errors.Is(err, os.ErrDeadlineExceeded):
			return err
		case err != nil: // out of descriptors
			time.Sleep(acceptPause)
		default:
			control.SetDeadline(time.Time{})
			w.serve(conn)
		}
	}
}

// newListener leaves fd open.
func newListener(fd int) (net.Listener, error) {
	fd, err := unix.Dup(fd)
	if err != nil {
		return nil, err
	}
	f := os.NewFile(uintptr(fd), "listener")
	defer f.Close()
	return net.FileListener(f)
}

func (w *worker) serve(conn *net.UnixConn) {
	defer conn.Close()
	var sent *balancer.Health
	for {
		var req request
		var err error
		if req.attachments, err = receive(conn, &req, header{JSON: maxRequest, FDs: maxSockets}); err != nil {
			return
		}
		r := w.handle(req)
		if h := w.health.Load(); h != sent {
			r.Health, sent = *h, h
		}
		r.lines, r.Dropped = w.logs.take()
		r.Traffic = w.proxy.Traffic()
		if send(conn, r, r.attachments) != nil {
			w.logs.dropped.Add(r.Dropped + uint32(bytes.Count(r.lines, []byte("\n"))))
			return
		}
	}
}

func (w *worker) handle(req request) (r reply) {
	if req.Drain {
		w.drain(req.Abort)
	}
	if req.Node != nil {
		if err := w.apply(req); err != nil {
			r.Err = err.Error()
		}
	}
	if req.ReturnSockets {
		r.fds = slices.Collect(maps.Values(w.sockets))
	}
	r.Rev, r.Idle, r.Draining = w.rev, w.proxy.Idle(), w.abort != nil
	select {
	case <-w.drained:
		r.Drained = true
	default:
	}
	return r
}

// drain stops accepting connections. With abort, it also resets the open ones and waits until they are logged.
func (w *worker) drain(abort bool) {
	if w.abort == nil {
		ctx, cancel := context.WithCancel(context.Background()) // the supervisor has the deadline
		w.abort, w.drained = cancel, make(chan struct{})
		w.retain(nil)
		go func() {
			w.accepting.Wait()
			w.proxy.Shutdown(ctx)
			close(w.drained)
		}()
	}
	if abort {
		w.abort()
		select {
		case <-w.drained:
		case <-time.After(abortTime):
		}
	}
}

// apply accepts on new sockets last, when the proxy knows their listeners and the targets' health.
func (w *worker) apply(req request) error {
	if err := w.proxy.Apply(*req.Node); err != nil {
		closeAll(req.fds)
		return err
	}
	w.checker.Apply(*req.Node, req.Health)
	w.publishHealth()
	w.sockets.add(req.fds)
	w.retain(portsOf(req.Node))
	for port, fd := range w.sockets {
		if w.listeners[port] == nil {
			l, err := newListener(fd)
			if err != nil {
				return err
			}
			w.listeners[port] = l
			w.accepting.Go(func() {
				if err := w.proxy.Serve(l); err != nil {
					panic(err) // a new worker is better than a port that nobody serves
				}
			})
		}
	}
	w.rev = req.Node.Rev
	return nil
}

// retain stops accepting on all other ports.
func (w *worker) retain(ports []uint16) {
	w.sockets.retain(ports)
	for port, l := range w.listeners {
		if !slices.Contains(ports, port) {
			l.Close()
			delete(w.listeners, port)
		}
	}
}

func (w *worker) publishHealth() {
	w.healthMu.Lock()
	defer w.healthMu.Unlock()
	h := w.checker.Health()
	w.proxy.SetHealth(h)
	w.health.Store(&h)
}

// trimMemory returns the garbage of health checks and polls, which the runtime would let grow to several MiB. A busy
// worker collects by itself, and is left alone.
func trimMemory() {
	var stats debug.GCStats
	for {
		last := stats.NumGC
		if debug.ReadGCStats(&stats); stats.NumGC <= last+1 {
			debug.FreeOSMemory()
		}
		time.Sleep(trimEvery)
	}
}

// A logBuffer holds access log lines until the supervisor's next request.
type logBuffer struct {
	mu      sync.Mutex
	lines   []byte
	dropped atomic.Uint32
}

func (b *logBuffer) add(line []byte) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.lines)+len(line) > maxLines {
		b.dropped.Add(1)
		return
	}
	b.lines = append(b.lines, line...)
}

func (b *logBuffer) take() (lines []byte, dropped uint32) {
	b.mu.Lock()
	defer b.mu.Unlock()
	lines, b.lines = b.lines, nil
	return lines, b.dropped.Swap(0)
}
