// Package guard keeps HTTP servers in service that strangers reach: it bounds how
// many connections there are, and how long what comes and goes on them may take.
package guard

import (
	"container/list"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"eucad/store/base/platform"
)

const (
	// knownFor is how long an address is no stranger's after a friend came from it.
	knownFor = time.Hour

	// maxKnown is how many such addresses are remembered.
	maxKnown = 4096

	// After restAfter requests in a row that nobody vouched for, a connection rests
	// for restStep before the next one, and longer each time, up to restMost.
	restAfter = 8
	restStep  = 100 * time.Millisecond
	restMost  = 20 * restStep
)

// A Guard bounds connections. Each is a stranger's until Trust vouches for it.
// Strangers share few places: when all are taken, whoever has one for the longest
// time makes room, so that nobody can keep others out by staying. A friend loses
// its place only to files: to the next friend, when it was silent for the longest
// time of all. Fields are set before it is used.
type Guard struct {
	All       int // connections at once
	Strangers int // of them, that nobody has vouched for
	Each      int // of those, that are from one source

	// Linger is how long a stranger's place counts for its source after it has
	// gone, so that Each bounds how fast it may come again, too. For the same reason
	// who gets none is refused only then: told at once it would come again at once,
	// and new clients would stand in the queue behind it.
	Linger time.Duration

	mu        sync.Mutex
	refused   int       // connections that are yet to be told
	strangers list.List // of *conn, in order of their coming
	friends   list.List // of *conn, in order of when they were last vouched for
	places    map[string]int
	known     map[string]time.Time // sources of friends: until when
}

// New returns a Guard for a server that anybody may reach.
func New() *Guard {
	all := Share()
	return &Guard{All: all, Strangers: min(1024, all/2), Each: min(128, all/8), Linger: time.Second}
}

// Share returns how many connections one server may have: an eighth of the files
// that this process may. There are five that others reach, in a process with all
// roles, and the store, images and administrators need theirs.
func Share() int {
	files := syscall.Rlimit{Cur: 1024} // what Linux gives a process that nobody thought of
	syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files)
	return int(min(files.Cur, 1<<20) / 8)
}

// Source names who is behind an address: of IPv6 a host has all of its /64.
func Source(a netip.Addr) string {
	a = a.Unmap().WithZone("")
	if a.Is6() {
		p, _ := a.Prefix(64)
		a = p.Addr()
	}
	return a.String()
}

// Listen returns l without the connections that have no place. source names whose
// a connection is by its address.
func (g *Guard) Listen(l net.Listener, source func(netip.Addr) string) net.Listener {
	return &listener{Listener: l, g: g, source: source}
}

type listener struct {
	net.Listener
	g      *Guard
	source func(netip.Addr) string
	left   []net.Conn // that shed has found, and that may have a place
}

// Accept is for one goroutine at a time.
func (l *listener) Accept() (net.Conn, error) {
	for {
		in, err := l.next()
		if err != nil {
			return nil, err
		}
		if c, ok := l.g.enter(in, l.source); ok {
			return c, nil
		}
		l.shed() // who is refused is seldom alone
	}
}

func (l *listener) next() (net.Conn, error) {
	if len(l.left) == 0 {
		return l.Listener.Accept()
	}
	c := l.left[0]
	l.left = l.left[1:]
	return c, nil
}

// mostShed is how many connections are looked at before one with a place is served.
const mostShed = 4096

// shed refuses those that wait in the kernel's queue and get no place, up to the first
// that may. By net's Accept each would take several times as long, and new clients stand
// behind them.
func (l *listener) shed() {
	s, ok := l.Listener.(syscall.Conn)
	if !ok {
		return
	}
	raw, err := s.SyscallConn()
	if err != nil {
		return
	}
	// What fails here fails in Accept, too, which tells of it.
	_ = raw.Control(func(queue uintptr) {
		for range mostShed {
			fd, from, err := platform.Accept(int(queue))
			if err != nil {
				return
			}
			if l.g.full(l.source(addrOf(from))) {
				_ = unix.SetsockoptLinger(fd, unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1})
				l.g.refuse(func() { unix.Close(fd) })
				continue
			}
			f := os.NewFile(uintptr(fd), "")
			c, err := net.FileConn(f)
			f.Close()
			if err == nil {
				l.left = append(l.left, c)
			}
			return
		}
	})
}

func addrOf(s unix.Sockaddr) netip.Addr {
	switch s := s.(type) {
	case *unix.SockaddrInet4:
		return netip.AddrFrom4(s.Addr)
	case *unix.SockaddrInet6:
		return netip.AddrFrom16(s.Addr)
	}
	return netip.Addr{}
}

// enter returns the connection with a place, or closes it.
func (g *Guard) enter(in net.Conn, source func(netip.Addr) string) (net.Conn, bool) {
	from, _ := netip.ParseAddrPort(in.RemoteAddr().String())
	c := &conn{Conn: in, g: g, source: source(from.Addr()), raw: rawTCP(in)}
	if g.admit(c) {
		return c, true
	}
	if t, ok := in.(*net.TCPConn); ok {
		t.SetLinger(0) // a reset: nothing stays behind
	}
	g.refuse(func() { in.Close() })
	return nil, false
}

// refuse ends a connection without a place, after a while if not too many wait for that.
func (g *Guard) refuse(end func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.Linger == 0 || g.refused >= g.Strangers {
		end()
		return
	}
	g.refused++
	time.AfterFunc(g.Linger, func() {
		end()
		g.mu.Lock()
		defer g.mu.Unlock()
		g.refused--
	})
}

// A conn is a connection that has a place.
type conn struct {
	net.Conn
	g      *Guard
	source string
	raw    syscall.RawConn // nil unless it is TCP

	place  *list.Element // in one of the lists of g; nil: it has none any more
	friend bool          // which

	vouched bool      // somebody did, for the request that is served
	refused int       // requests in a row for which nobody did
	rest    time.Time // the next request waits so long

	writing sync.Mutex
	early   []byte // see WriteEarly
}

// SyscallConn is for socket options.
func (c *conn) SyscallConn() (syscall.RawConn, error) {
	if s, ok := c.Conn.(syscall.Conn); ok {
		return s.SyscallConn()
	}
	return nil, errors.ErrUnsupported
}

// CloseWrite has http.Server end a connection so that its last answer arrives.
func (c *conn) CloseWrite() error {
	if t, ok := c.Conn.(*net.TCPConn); ok {
		return t.CloseWrite()
	}
	return nil
}

// full reports whether a source gets no more places.
func (g *Guard) full(source string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.isFull(source)
}

// isFull is full for who holds g.mu.
func (g *Guard) isFull(source string) bool {
	return g.places[source] >= g.Each && time.Now().After(g.known[source])
}

// admit gives c a place, if there is one for it.
func (g *Guard) admit(c *conn) bool {
	g.mu.Lock()
	if g.places == nil {
		g.places, g.known = map[string]int{}, map[string]time.Time{}
	}
	if g.isFull(c.source) {
		g.mu.Unlock()
		return false
	}
	var out *list.Element
	switch {
	case g.strangers.Len() >= g.Strangers:
		out = g.strangers.Front()
	case g.strangers.Len()+g.friends.Len() < g.All:
	case g.strangers.Len() > 0:
		out = g.strangers.Front()
	default:
		out = g.friends.Front()
	}
	var gone *conn
	if out != nil {
		gone = out.Value.(*conn)
		g.leave(gone)
	}
	g.places[c.source]++
	c.place = g.strangers.PushBack(c)
	g.mu.Unlock()
	if gone != nil {
		gone.Conn.Close() // its server notices
	}
	return true
}

// leave takes the place of c. g.mu is held.
func (g *Guard) leave(c *conn) {
	switch {
	case c.place == nil:
		return
	case c.friend:
		g.friends.Remove(c.place)
	default:
		g.strangers.Remove(c.place)
		if g.Linger == 0 {
			g.free(c.source)
		} else {
			time.AfterFunc(g.Linger, func() {
				g.mu.Lock()
				defer g.mu.Unlock()
				g.free(c.source)
			})
		}
	}
	c.place = nil
}

// free gives a place back to its source. g.mu is held.
func (g *Guard) free(source string) {
	if g.places[source]--; g.places[source] == 0 {
		delete(g.places, source)
	}
}

// Close gives the place back.
func (c *conn) Close() error {
	c.g.mu.Lock()
	c.g.leave(c)
	c.g.mu.Unlock()
	return c.Conn.Close()
}

type connKey struct{}

// Context is for http.Server.ConnContext: by what it returns, Trust knows the connection.
func Context(ctx context.Context, c net.Conn) context.Context {
	if t, ok := c.(*tls.Conn); ok {
		c = t.NetConn()
	}
	return context.WithValue(ctx, connKey{}, c)
}

// Welcome says that a stranger's request was a right one: whoever sends such ones need
// not rest in between.
func Welcome(ctx context.Context) {
	if v, ok := ctx.Value(connKey{}).(*Verdict); ok {
		v.welcome.Store(true)
	}
	if c, ok := ctx.Value(connKey{}).(*conn); ok {
		c.g.mu.Lock()
		defer c.g.mu.Unlock()
		c.vouched = true
	}
}

// Trust vouches for whoever made the request with the context ctx: it has signed,
// or shown a certificate.
func Trust(ctx context.Context) {
	if v, ok := ctx.Value(connKey{}).(*Verdict); ok {
		v.trusted.Store(true)
	}
	c, ok := ctx.Value(connKey{}).(*conn)
	if !ok {
		return
	}
	g := c.g
	g.mu.Lock()
	defer g.mu.Unlock()
	c.vouched = true
	switch {
	case c.place == nil:
		return
	case c.friend:
		g.friends.MoveToBack(c.place)
		return
	}
	g.strangers.Remove(c.place)
	g.free(c.source)
	c.place, c.friend = g.friends.PushBack(c), true
	if len(g.known) >= maxKnown {
		for source := range g.known { // any: its next friend brings it back
			delete(g.known, source)
			break
		}
	}
	g.known[c.source] = time.Now().Add(knownFor)
}
