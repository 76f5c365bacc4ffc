package peer

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"eucad/roles/loop"
	"eucad/store/base/clock"
)

const (
	probeTime  = 2 * time.Second // a host that is frozen or has no power never answers
	probeEvery = time.Second     // between probes of one route, and between searches

	// headStart is that of the current route, so that one failed call does not change it. A busy head delays probes.
	headStart = coalesceTime + 250*time.Millisecond
)

// FailoverOptions are what a Failover works with.
type FailoverOptions struct {
	First *Client // the route to use until it fails

	// Routes returns all clients that may reach the server, directly or through a relay. A fallback is used only
	// while no preferred route works.
	Routes func() (preferred, fallback []*Client)

	// Probe is a path that the server itself answers, to a POST of an empty object.
	Probe string
}

// A Failover reaches a server that may move, or whose relay may fail. When a call does not get through, it probes all
// routes at once until one answers. It never repeats a call.
type Failover struct {
	opt    FailoverOptions
	search loop.Signal

	mu      sync.Mutex
	current *Client
	left    chan struct{} // closed when current is replaced
	found   chan struct{} // closed when a search ends
}

// NewFailover returns a Failover that keeps its first route until Run.
func NewFailover(o FailoverOptions) *Failover {
	return &Failover{opt: o, search: make(loop.Signal, 1), current: o.First, left: make(chan struct{}),
		found: make(chan struct{})}
}

// Client returns a Client that uses the current route for each call. It has no connections of its own.
func (f *Failover) Client() *Client { return &Client{failover: f} }

// Search has the routes probed, as a failed call does. It is for calls that take too long.
func (f *Failover) Search() { f.search.Wake() }

// Run searches whenever that is needed, until ctx ends.
func (f *Failover) Run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-f.search:
		}
		if c := f.find(ctx); c != nil {
			f.use(c)
		}
		clock.Sleep(ctx, clock.System, probeEvery)
	}
}

// find returns a route that works, or nil when ctx ends.
func (f *Failover) find(ctx context.Context) *Client {
	var probes sync.WaitGroup
	defer probes.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	f.mu.Lock()
	current := f.current
	f.mu.Unlock()
	works := make(chan *Client)
	try := func(c *Client, before, after time.Duration) {
		probes.Go(func() {
			if c.sameRoute(current) {
				before = 0
			}
			if clock.Sleep(ctx, clock.System, before) && f.await(ctx, c) && clock.Sleep(ctx, clock.System, after) {
				select {
				case works <- c:
				case <-ctx.Done():
				}
			}
		})
	}
	preferred, fallback := f.opt.Routes()
	for _, c := range preferred {
		try(c, headStart, 0)
	}
	for _, c := range fallback {
		try(c, headStart, probeTime)
	}
	select {
	case c := <-works:
		return c
	case <-ctx.Done():
		return nil
	}
}

// await probes a route until it works, and returns false if ctx ends first.
func (f *Failover) await(ctx context.Context, c *Client) bool {
	for {
		call, cancel := context.WithTimeout(ctx, probeTime)
		err := c.Call(call, http.MethodPost, f.opt.Probe, struct{}{}, nil)
		cancel()
		// A host whose certificate has expired needs the route to renew it.
		if code := ErrorCode(err); err == nil || code == CertificateRequired || code == CertificateExpired {
			return true
		}
		if !loop.Pause(ctx, clock.System, probeEvery) {
			return false
		}
	}
}

func (f *Failover) use(c *Client) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !c.sameRoute(f.current) {
		slog.Info("switched to another route to the front end", "address", c.Address())
		close(f.left)
		f.current, f.left = c, make(chan struct{})
	}
	close(f.found)
	f.found = make(chan struct{})
}

func (c *Client) sameRoute(o *Client) bool { return c.at == o.at && c.prefix == o.prefix }

// A chosen route is one that a Failover has handed out for a call. The zero value is that of a plain Client.
type chosen struct {
	by          *Failover
	left, found <-chan struct{} // as they were then
}

// route returns the Client to use for one call: c itself, unless it belongs to a Failover.
func (c *Client) route() *Client {
	f := c.failover
	if f == nil {
		return c
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	r := f.current.Under(c.prefix)
	r.chosen = chosen{f, f.left, f.found}
	return r
}

// failed starts a search, unless the caller has merely given up.
func (c chosen) failed(err error) {
	if c.by != nil && !errors.Is(err, context.Canceled) && !errors.Is(err, errRouteLeft) {
		c.by.Search()
	}
}

var errRouteLeft = errors.New("the front end is reached by another route now")

// until returns a context that also ends when ch is closed. A nil ch never is.
func until(ctx context.Context, ch <-chan struct{}) (context.Context, context.CancelFunc) {
	if ch == nil {
		return ctx, func() {}
	}
	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		select {
		case <-ch:
			cancel(errRouteLeft)
		case <-ctx.Done():
		}
	}()
	return ctx, func() { cancel(nil) }
}
