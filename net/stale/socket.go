package stale

import (
	"crypto/tls"
	"io"
	"net"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"eucad/store/base/platform"
)

const (
	// halfClosedTime is how long the request of a client that has shut down its sending side may wait. Nothing shows
	// when such a client leaves.
	halfClosedTime = 5 * time.Second

	probeTime = 2 * time.Second
	pollEvery = 10 * time.Millisecond

	tlsApplicationData = 23 // the first byte of a record: RFC 8446, section 5.1
)

// An earlyWriter can send the first byte of its next write in advance, as the connections of net/guard can.
type earlyWriter interface{ WriteEarly(b byte) error }

// A socket is what lies below all the layers of a connection.
type socket struct {
	raw   syscall.RawConn
	tcp   bool
	early earlyWriter // may be nil
	first byte        // of any response

	poll   func(fd uintptr) // adds to events; it is made once, so that a check allocates nothing
	events atomic.Int32
}

// socketOf returns nil if c has no socket.
func socketOf(c net.Conn) *socket {
	s := &socket{first: 'H'}
	s.poll = func(fd uintptr) { s.events.Or(int32(platform.PeerHangup(int(fd)))) }
	for {
		switch layer := c.(type) {
		case *tls.Conn:
			c, s.first = layer.NetConn(), tlsApplicationData
		case interface{ NetConn() net.Conn }:
			c = layer.NetConn()
		case syscall.Conn:
			var err error
			if s.raw, err = layer.SyscallConn(); err != nil {
				return nil
			}
			_, s.tcp = c.LocalAddr().(*net.TCPAddr)
			s.early, _ = c.(earlyWriter)
			return s
		default:
			return nil
		}
	}
}

type state int

const (
	open       state = iota
	halfClosed       // by the client; with TCP, a complete close looks the same
	closed
)

// state also sees a close behind data that has not been read.
func (s *socket) state() state {
	err := s.raw.Control(s.poll)
	switch events := platform.Hangup(s.events.Load()); {
	case err != nil || events&platform.Closed != 0:
		return closed
	case events != 0:
		return halfClosed
	}
	return open
}

// silence returns the time since the kernel last received data, which includes the time in the listen queue.
func (s *socket) silence() (d time.Duration) {
	s.raw.Control(func(fd uintptr) { d, _ = platform.SinceLastData(int(fd)) })
	return d
}

// probe reports whether the client of a half-closed socket still reads. It sends the first byte of the response, which
// a closed socket answers with a reset (RFC 1122, section 4.2.2.13).
func (s *socket) probe() bool {
	if s.early == nil || s.early.WriteEarly(s.first) != nil {
		return false
	}
	for end := uptime() + probeTime; ; time.Sleep(pollEvery) {
		late, acknowledged := uptime() > end, false
		s.raw.Control(func(fd uintptr) {
			n, err := platform.Unacknowledged(int(fd))
			acknowledged = err == nil && n == 0
		})
		if gone := s.state() == closed; gone || acknowledged || late {
			return acknowledged && !gone
		}
	}
}

// Abort closes a connection whose request has been given up. After a plain Close, the kernel would still deliver the
// request when a broken network recovers.
func Abort(c net.Conn) {
	if s := socketOf(c); s != nil {
		s.raw.Control(func(fd uintptr) {
			unix.SetsockoptLinger(int(fd), unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1})
		})
	}
	c.Close()
}

// Relayed returns c for a relay that does not parse requests. It drops what it reads once the client has closed c.
func Relayed(c net.Conn) net.Conn {
	if s := socketOf(c); s != nil {
		return relayedConn{c, s}
	}
	return c
}

type relayedConn struct {
	net.Conn
	socket *socket
}

func (c relayedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 && c.socket.state() != open {
		return 0, io.EOF
	}
	return n, err
}
