package keeper

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"syscall"

	"golang.org/x/sys/unix"

	"eucad/net/link"
)

const (
	// These stand in for inodes. The host's sockets have three, so that each owner sweeps only its own.
	hostNamespace = 0
	unixNamespace = 1
	apiNamespace  = 2

	// udpQueue holds about 2,500 DNS queries. The kernel's default holds 250.
	udpQueue = 1 << 20

	// A client that closes its side this many milliseconds after its request has given up. One that only shuts down its
	// sending side, as nc does, does that at once.
	giveUpMS = 200
)

// Sockets opens the sockets of one network namespace. Closing one only ends its use: it queues requests until it is
// opened again, by this process or the next, or until Sweep.
type Sockets struct {
	store *Store
	do    func(func() error) error // runs a function in the namespace
	inode uint64                   // not reused while the namespace has a socket
}

// In returns the sockets of an open namespace.
func (s *Store) In(ns *link.NS) Sockets {
	var stat unix.Stat_t
	if unix.Fstat(ns.FD(), &stat) != nil { // it is closed, which opening a socket will report
		return Sockets{do: ns.Do}
	}
	return Sockets{s, ns.Do, stat.Ino}
}

// Host returns the sockets of this process's own namespace, which needs no privileges.
func (s *Store) Host() Sockets { return Sockets{s, direct, hostNamespace} }

func direct(f func() error) error { return f() }

// Sweep closes the sockets that are not in use. It also works after the namespace was closed.
func (n Sockets) Sweep() {
	if n.store != nil {
		n.store.mu.Lock()
		defer n.store.mu.Unlock()
		n.store.sweep(n.inode)
	}
}

// ListenTCP returns a listener that skips connections whose clients gave up in its queue.
func (n Sockets) ListenTCP(at netip.AddrPort) (net.Listener, error) {
	l, err := open(n, "tcp "+at.String(), net.FileListener, func() (net.Listener, error) {
		return net.ListenTCP("tcp", net.TCPAddrFromAddrPort(at))
	})
	if err != nil {
		return nil, err
	}
	return listener{l.(*net.TCPListener)}, nil
}

// ListenUDP returns a *net.UDPConn.
func (n Sockets) ListenUDP(at netip.AddrPort) (net.PacketConn, error) {
	return open(n, "udp "+at.String(), net.FilePacketConn, func() (net.PacketConn, error) {
		c, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(at))
		if err != nil {
			return nil, err
		}
		// A container may refuse this, and has a shorter queue.
		_ = control(c, func(fd int) error { return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, udpQueue) })
		return c, nil
	})
}

// File returns another kind of socket, which create opens in the namespace unless it is kept. A release that changes
// the socket's options must change its name.
func (n Sockets) File(name string, create func() (*os.File, error)) (*os.File, error) {
	return open(n, name, func(f *os.File) (*os.File, error) { return duplicate(f) }, create)
}

// open returns a duplicate of a kept socket, or creates and keeps one. T must implement syscall.Conn.
func open[T io.Closer](n Sockets, name string, reuse func(*os.File) (T, error), create func() (T, error)) (T, error) {
	var c, none T
	inside := func() (err error) { c, err = create(); return err }
	s := n.store
	if s == nil {
		err := n.do(inside)
		return c, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.sockets[n.inode][name] != nil {
		return reuseKept(s, key{n.inode, name}, reuse)
	}
	err := n.do(inside)
	if errors.Is(err, unix.EADDRINUSE) { // perhaps by a kept socket, if either address is a wildcard
		s.sweep(n.inode)
		err = n.do(inside)
	}
	if err != nil {
		return none, err
	}
	user := any(c).(syscall.Conn)
	f, err := duplicate(user)
	if err != nil {
		return none, errors.Join(err, c.Close())
	}
	s.add(key{n.inode, name}, f).user = user
	return c, nil
}

// reuseKept returns a duplicate of a kept socket, or the zero T if there is none. s.mu is held.
func reuseKept[T any](s *Store, k key, reuse func(*os.File) (T, error)) (c T, err error) {
	if kept := s.sockets[k.namespace][k.name]; kept != nil {
		if c, err = reuse(kept.file); err == nil {
			kept.user = any(c).(syscall.Conn)
		}
	}
	return c, err
}

// control calls f with the descriptor of c. Unlike os.File.Fd, it never makes the socket blocking.
func control(c syscall.Conn, f func(fd int) error) error {
	raw, err := c.SyscallConn()
	if err != nil {
		return err
	}
	if closed := raw.Control(func(fd uintptr) { err = f(int(fd)) }); closed != nil {
		return closed
	}
	return err
}

func duplicate(c syscall.Conn) (f *os.File, err error) {
	err = control(c, func(fd int) error {
		fd, err := unix.FcntlInt(uintptr(fd), unix.F_DUPFD_CLOEXEC, 0)
		if err == nil {
			f = os.NewFile(uintptr(fd), "socket")
		}
		return err
	})
	return f, err
}

// A listener drops abandoned connections, which would use up their guest's share just before its latest attempt.
type listener struct{ *net.TCPListener }

func (l listener) Accept() (net.Conn, error) {
	for {
		c, err := l.AcceptTCP()
		if err != nil {
			return nil, err
		}
		if !abandoned(c) {
			return c, nil
		}
		c.Close()
	}
}

func abandoned(c *net.TCPConn) bool {
	var info *unix.TCPInfo
	err := control(c, func(fd int) (err error) {
		info, err = unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
		return err
	})
	// The last acknowledgement came with the FIN.
	return err == nil && (info.State == unix.BPF_TCP_CLOSE ||
		info.State == unix.BPF_TCP_CLOSE_WAIT && info.Last_data_recv > info.Last_ack_recv+giveUpMS)
}
