package worker

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"eucad/net/balancer"
	"eucad/net/link"
	"eucad/store/base/clock"
)

// relayAddress is where a worker asks for calls of Lambda functions, with one connection for each. An abstract socket
// needs no file and belongs to its network namespace, so only the node's own workers reach it.
const relayAddress = "@eucad-functions"

// The limits of one node.
const (
	maxCalls      = 1000
	maxCallBytes  = 16 << 20
	maxCallJSON   = 64 << 10         // it has the client's trace header
	transferTime  = 10 * time.Second // for a call or its result to cross the socket
	maxInvocation = 17 * time.Minute // the longest timeout of a function, and the wait for its guest
)

// invoke is the balancer.Invoker of a worker.
func invoke(ctx context.Context, c balancer.Call) (r balancer.Result) {
	unreachable := balancer.Result{Failure: balancer.ServiceUnreachable}
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: relayAddress})
	if err != nil {
		return unreachable
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if send(conn, balancer.Call{Target: c.Target, Trace: c.Trace}, attachments{lines: c.Event}) != nil {
		return unreachable
	}
	a, err := receive(conn, &r, header{JSON: maxCallJSON, Lines: balancer.MaxFunctionBody})
	if err != nil {
		return unreachable
	}
	r.Payload = a.lines
	return r
}

// A relay passes on the calls of one node's workers.
type relay struct {
	node   string
	invoke balancer.Invoker
	bytes  *semaphore.Weighted

	cancel  context.CancelFunc
	running sync.WaitGroup
}

func hasFunctions(n *balancer.Node) bool {
	return slices.ContainsFunc(n.Groups, func(g balancer.TargetGroup) bool { return g.IsLambda() })
}

func startRelay(ctx context.Context, ns *link.NS, node string, invoke balancer.Invoker) (*relay, error) {
	var listener *net.UnixListener
	err := ns.Do(func() (err error) {
		listener, err = net.ListenUnix("unix", &net.UnixAddr{Name: relayAddress})
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("listen for calls of functions: %w", err)
	}
	r := &relay{node: node, invoke: invoke, bytes: semaphore.NewWeighted(maxCallBytes)}
	ctx, r.cancel = context.WithCancel(ctx)
	r.running.Go(func() { <-ctx.Done(); listener.Close() })
	r.running.Go(func() { r.accept(ctx, listener) })
	return r, nil
}

// stop abandons the calls in progress. r may be nil.
func (r *relay) stop() {
	if r != nil {
		r.cancel()
		r.running.Wait()
	}
}

func (r *relay) accept(ctx context.Context, listener *net.UnixListener) {
	calls := semaphore.NewWeighted(maxCalls)
	for calls.Acquire(ctx, 1) == nil {
		conn, err := listener.AcceptUnix()
		if err != nil { // closed, or out of descriptors
			calls.Release(1)
			clock.Sleep(ctx, clock.System, acceptPause)
			continue
		}
		r.running.Go(func() {
			defer calls.Release(1)
			r.serve(ctx, conn)
		})
	}
}

// serve only closes the connection after an error, which the worker counts.
func (r *relay) serve(ctx context.Context, conn *net.UnixConn) {
	ctx, cancel := context.WithTimeout(ctx, maxInvocation)
	defer cancel()
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()

	conn.SetDeadline(time.Now().Add(transferTime))
	h, err := receiveHeader(conn, header{JSON: maxCallJSON, Lines: balancer.MaxEvent})
	if err != nil {
		return
	}
	size := int64(h.JSON + h.Lines)
	wait, stop := context.WithTimeout(ctx, transferTime)
	defer stop()
	if r.bytes.Acquire(wait, size) != nil {
		return
	}
	defer r.bytes.Release(size)
	var call balancer.Call
	conn.SetDeadline(time.Now().Add(transferTime))
	a, err := h.receive(conn, &call)
	if err != nil {
		return
	}
	conn.SetDeadline(time.Time{})
	r.running.Go(func() { // a worker sends nothing more, so this returns when it gives up
		conn.Read(make([]byte, 1))
		cancel()
	})
	call.Node, call.Event = r.node, a.lines
	result := r.invoke(ctx, call)
	conn.SetWriteDeadline(time.Now().Add(transferTime))
	_ = send(conn, balancer.Result{Failure: result.Failure}, attachments{lines: result.Payload})
}
