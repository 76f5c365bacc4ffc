package peer

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"time"

	"eucad/store/base/clock"
)

const (
	coalesceTime = 250 * time.Millisecond // the longest that a Coalescer delays a call
	maxCoalesced = 4096                   // callers in one request
)

// A Coalescer relays the heartbeats of nodes: frequent calls without input or output. Those that follow each other
// closely reach the front end in one request, because receiving a request is all that they cost.
//
// A call that the front end does not accept in this way is relayed alone. Its node thus gets the front end's own error,
// and a front end without HandleCoalesced still works.
type Coalescer struct {
	Relay *Relay
	Path  string // of the front end's HandleCoalesced

	mu   sync.Mutex
	next time.Time  // the earliest time of the next request
	open *callGroup // the calls that wait for it
}

// A callGroup is the calls that share a request.
type callGroup struct {
	callers  []coalescedCaller
	done     chan struct{}
	accepted []coalescedCaller // valid once done is closed
}

// A coalescedCaller is a node in the zone of the head that sends it.
type coalescedCaller struct {
	Name       string
	Generation uint64 `json:",omitempty"`
}

func (c *Coalescer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if to, _, err := c.Relay.route(r); err != nil || !c.share(r.Context(), to) {
		c.Relay.ServeHTTP(w, r)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	io.WriteString(w, "{}")
}

// share reports whether the front end has accepted the caller in a shared request. The first of a group sends it.
func (c *Coalescer) share(ctx context.Context, to *Client) bool {
	me := coalescedCaller{Caller(ctx).Name, generationOf(visitorOf(ctx).cert)}
	c.mu.Lock()
	g, wait := c.open, time.Until(c.next)
	first := g == nil
	if first && wait <= 0 {
		c.next = time.Now().Add(coalesceTime)
		c.mu.Unlock()
		return false
	}
	if first {
		g = &callGroup{done: make(chan struct{})}
		c.open = g
	}
	g.callers = append(g.callers, me)
	c.mu.Unlock()
	if first {
		c.send(ctx, to, g, wait)
	}
	select {
	case <-g.done:
		return slices.Contains(g.accepted, me)
	case <-ctx.Done():
		return false
	}
}

func (c *Coalescer) send(ctx context.Context, to *Client, g *callGroup, wait time.Duration) {
	defer close(g.done)
	due := clock.Sleep(ctx, clock.System, wait)
	c.mu.Lock()
	c.open, c.next = nil, time.Now().Add(coalesceTime)
	c.mu.Unlock()
	if !due {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, callTime) // the request's own deadline is its certificate's expiry
	defer cancel()
	if err := to.Call(ctx, http.MethodPost, c.Path, g.callers, &g.accepted); err != nil {
		slog.Debug("a shared request failed; relaying its heartbeats one by one", "err", err)
		g.accepted = nil
	}
}

// HandleCoalesced answers a head's Coalescer. It calls f for each node that could have made the call through that head.
func (c *Credentials) HandleCoalesced(f func(node Identity)) http.Handler {
	return Only(Handle(func(ctx context.Context, callers []coalescedCaller) (accepted []coalescedCaller, _ error) {
		if len(callers) > maxCoalesced {
			return nil, Errorf(http.StatusBadRequest, BadRequest, "a request may have at most %d callers", maxCoalesced)
		}
		for _, by := range callers {
			id := Identity{Role: Node, Name: by.Name, Zone: Caller(ctx).Zone}
			if id.Check() == nil && c.deny.check(bearer{id: id, generation: by.Generation}) == nil {
				f(id)
				accepted = append(accepted, by)
			}
		}
		return accepted, nil
	}), Cluster)
}
