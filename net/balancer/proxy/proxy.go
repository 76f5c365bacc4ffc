// Package proxy serves the listeners of one load balancer node: HTTP requests, and TCP or TLS connections.
//
// Apply compiles a balancer.Node into an immutable config. Each request uses the config of the moment when it arrives,
// so a change never disturbs it. Only targets outlive a config, with their connections and counters, and only a target
// can be dialled.
//
// An exchange takes one request from a client to a target and back. HTTP/2 is net/http's on both sides. HTTP/1 has its
// own parser of message heads, because net/http repairs ambiguous framing without telling its caller. The proxy always
// writes its own framing, so a target cannot disagree with it about where a request ends. A small HTTP/1 request runs
// on its connection's goroutine, with one write in each direction. It takes its exchange from a pool, and sets no timer
// but the idle timeout.
//
// A watchdog ends an exchange or tunnel that stalls, or whose client or target has left. A budget refuses new work
// before memory runs out.
package proxy

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/netip"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"eucad/net/balancer"
	"eucad/net/balancer/stats"
)

const (
	acceptPause   = 50 * time.Millisecond // after an error, such as a lack of file descriptors
	sweepInterval = 5 * time.Second
)

// Options configure a Proxy.
type Options struct {
	// Log receives the lines of the access log, each with its newline. It is called concurrently, and must neither
	// block nor keep the line.
	Log func(line []byte)

	// Memory is the limit of the process in bytes, by default 256 MiB.
	Memory int64

	// Invoke calls the targets that are Lambda functions. It may be nil if there are none.
	Invoke balancer.Invoker
}

// A Proxy is safe for concurrent use.
type Proxy struct {
	log    func([]byte)
	invoke balancer.Invoker
	budget *budget
	tls    *tls.Config // has the keys of session tickets
	config atomic.Pointer[config]

	stats         stats.Recorder
	relayed       atomic.Uint64 // bytes of tunnels, which count as they pass
	countedMinute atomic.Int64  // see countOpen

	draining, stopped context.Context // the two stages of Shutdown
	drain, stop       context.CancelFunc
	running           sync.WaitGroup // calls of Serve, and connections
	sweeping          atomic.Bool

	mu     sync.Mutex // orders Apply, SetHealth, and the starts of Serve and Shutdown
	health balancer.Health
	former []*target // of earlier configs, while they have requests or connections
}

// New returns a proxy without listeners.
func New(o Options) *Proxy {
	p := &Proxy{
		log:    o.Log,
		invoke: o.Invoke,
		budget: newBudget(cmp.Or(o.Memory, 256<<20)),
		tls:    &tls.Config{GetConfigForClient: configForClient},
	}
	p.draining, p.drain = context.WithCancel(context.Background())
	p.stopped, p.stop = context.WithCancel(context.Background())
	p.config.Store(new(config))
	return p
}

// Apply replaces the configuration. After an error the previous one stays in force.
func (p *Proxy) Apply(node balancer.Node) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	old := p.config.Load()
	next, err := compile(node, old, p.budget)
	if err != nil {
		return err
	}
	next.setHealth(p.health)
	p.install(next)
	old.retire(next)
	return nil
}

// SetHealth replaces the results of health checks. The caller must not modify them afterwards.
func (p *Proxy) SetHealth(h balancer.Health) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.health = h
	p.config.Load().setHealth(h)
}

// Serve accepts TCP connections until l is closed, and serves each with the listener that has its port.
func (p *Proxy) Serve(l net.Listener) error {
	p.mu.Lock()
	if p.draining.Err() != nil {
		p.mu.Unlock()
		l.Close()
		return nil
	}
	p.running.Add(1)
	p.mu.Unlock()
	defer p.running.Done()
	defer context.AfterFunc(p.draining, func() { l.Close() })()

	for {
		accepted, err := l.Accept()
		if errors.Is(err, net.ErrClosed) {
			return nil
		}
		if err != nil {
			select {
			case <-time.After(acceptPause):
			case <-p.draining.Done():
			}
			continue
		}
		tcp, ok := accepted.(*net.TCPConn)
		if !ok {
			accepted.Close()
			return errors.New("the listener is not a TCP socket")
		}
		p.admit(newConn(tcp))
	}
}

// Shutdown closes the listeners and waits for all connections, which it resets when ctx ends. An HTTP connection ends
// after its next response or at its idle timeout, because closing it sooner could cross a request.
func (p *Proxy) Shutdown(ctx context.Context) error {
	p.mu.Lock()
	p.drain()
	p.mu.Unlock()
	inTime := context.AfterFunc(ctx, p.stop)
	p.running.Wait()
	p.config.Load().retire(new(config))
	if !inTime() {
		return ctx.Err()
	}
	return nil
}

// A session is a client's connection.
type session struct {
	*conn
	proxy         *Proxy
	accepted      *listener // as it was at the start
	share         *share
	id            uint64
	remote, local netip.AddrPort
	remoteIP      string
	start         time.Time
	handshake     handshake
}

func (p *Proxy) admit(c *conn) {
	s := &session{
		conn: c, proxy: p, id: rand.Uint64(), start: time.Now(),
		remote: addrPort(c.RemoteAddr()), local: addrPort(c.LocalAddr()),
	}
	s.remoteIP = s.remote.Addr().String()
	if s.accepted = p.config.Load().listeners[s.local.Port()]; s.accepted == nil {
		c.reset()
		return
	}
	defer p.startSweeping()
	cost := connectionCost(s.accepted.Protocol)
	if s.share = p.budget.join(s.remote.Addr(), cost); s.share == nil {
		p.stats.Count(stats.RejectedConnections, 1)
		c.reset()
		return
	}
	p.stats.Count(stats.Connections, 1)
	p.running.Go(func() {
		defer s.share.leave(cost)
		s.serve()
	})
}

func (s *session) serve() {
	defer func() {
		if err := recover(); err != nil {
			slog.Error("connection handler panicked", "err", err, "stack", string(debug.Stack()))
		}
	}()
	defer s.Close()
	defer context.AfterFunc(s.proxy.stopped, s.reset)()
	switch protocol := s.accepted.Protocol; {
	case protocol == balancer.TCP || protocol == balancer.TLS:
		s.serveTCP()
	case protocol == balancer.HTTPS && s.startTLS() != nil:
		s.proxy.stats.Count(stats.ClientTLSErrors, 1)
	case s.handshake.alpn == "h2":
		s.serveHTTP2()
	default:
		s.serveHTTP1()
	}
}

// listener returns the current settings of the session's listener, or nil if it no longer exists.
func (s *session) listener() *listener {
	if l := s.proxy.config.Load().listeners[s.local.Port()]; l != nil && l.Protocol == s.accepted.Protocol {
		return l
	}
	return nil
}

func (p *Proxy) startSweeping() {
	if p.sweeping.CompareAndSwap(false, true) {
		time.AfterFunc(sweepInterval, p.sweep)
	}
}

// sweep releases unused connections and memory. It repeats only while connections exist.
func (p *Proxy) sweep() {
	if p.draining.Err() != nil {
		return
	}
	c := p.config.Load()
	for _, g := range c.groups {
		for _, t := range g.targets {
			t.closeIdle(c.IdleTimeout)
		}
	}
	p.countOpen(time.Now())
	p.sweeping.Store(false)
	if p.budget.collect() {
		p.startSweeping()
	}
}

func addrPort(a net.Addr) netip.AddrPort {
	tcp, _ := a.(*net.TCPAddr)
	ap := tcp.AddrPort()
	return netip.AddrPortFrom(ap.Addr().Unmap().WithZone(""), ap.Port())
}
