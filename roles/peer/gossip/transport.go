package gossip

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"eucad/net/guard"
	"eucad/roles/loop"
	"eucad/store/base/clock"
)

const (
	// maxStream is what one connection may bring: all that some 5,000 hosts say of themselves.
	maxStream = 1 << 20

	maxPacket = 64 << 10 // what UDP can carry
	queue     = 2 << 20  // bytes of packets that wait in the kernel: all of a zone may speak at once
)

// A transport carries gossip by UDP and TCP at one address, with bounds for
// strangers. memberlist's own takes any number of connections, 20 MB by each, and
// makes 64 KiB for each packet, before it looks whether they are a member's.
type transport struct {
	udp     *net.UDPConn
	tcp     net.Listener
	packets chan *memberlist.Packet
	streams chan net.Conn
	end     context.CancelFunc
	running sync.WaitGroup
}

var _ memberlist.Transport = (*transport)(nil)

// listen opens a transport at host:port. Port 0 is a free one.
func listen(at string) (*transport, error) {
	tcp, err := net.Listen("tcp", at)
	if err != nil {
		return nil, err
	}
	udp, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(tcp.Addr().(*net.TCPAddr).AddrPort()))
	if err != nil {
		return nil, errors.Join(err, tcp.Close())
	}
	udp.SetReadBuffer(queue) // the kernel gives what it may
	// Members' connections last for a moment, and a large zone has some a second.
	door := &guard.Guard{All: 128, Strangers: 128, Each: 16}
	t := &transport{udp: udp, tcp: door.Listen(tcp, guard.Source), packets: make(chan *memberlist.Packet),
		streams: make(chan net.Conn)}
	ctx, end := context.WithCancel(context.Background())
	t.end = end
	t.running.Go(func() { t.receive(ctx) })
	t.running.Go(func() { t.accept(ctx) })
	return t, nil
}

// receive hands on packets until the transport is shut down.
func (t *transport) receive(ctx context.Context) {
	buf := make([]byte, maxPacket)
	for {
		n, from, err := t.udp.ReadFromUDPAddrPort(buf)
		switch {
		case err == nil:
			t.packets <- &memberlist.Packet{Buf: append([]byte(nil), buf[:n]...), From: net.UDPAddrFromAddrPort(from),
				Timestamp: time.Now()}
		case !goOn(ctx, err):
			return
		}
	}
}

// accept hands on the connections that have a place, until the transport is shut down.
func (t *transport) accept(ctx context.Context) {
	for {
		c, err := t.tcp.Accept()
		switch {
		case err == nil:
			t.streams <- &stream{c, maxStream}
		case !goOn(ctx, err):
			return
		}
	}
}

// goOn waits after an error, such as that no more files may be open. It returns
// false when the transport is shut down.
func goOn(ctx context.Context, err error) bool {
	if ctx.Err() == nil {
		slog.Debug("cannot receive gossip", "err", err)
	}
	return loop.Pause(ctx, clock.System, time.Second)
}

// FinalAdvertiseAddr returns where others reach it.
func (t *transport) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	at := t.tcp.Addr().(*net.TCPAddr).AddrPort()
	return at.Addr().Unmap().AsSlice(), int(at.Port()), nil
}

// WriteTo sends a packet.
func (t *transport) WriteTo(b []byte, to string) (time.Time, error) {
	at, err := netip.ParseAddrPort(to)
	if err == nil {
		_, err = t.udp.WriteToUDPAddrPort(b, at)
	}
	return time.Now(), err
}

// DialTimeout opens a connection to another member.
func (t *transport) DialTimeout(to string, most time.Duration) (net.Conn, error) {
	return net.DialTimeout("tcp", to, most)
}

// PacketCh returns where memberlist has packets from.
func (t *transport) PacketCh() <-chan *memberlist.Packet { return t.packets }

// StreamCh returns where memberlist has connections from.
func (t *transport) StreamCh() <-chan net.Conn { return t.streams }

// Shutdown ends it. Until it returns memberlist takes what comes.
func (t *transport) Shutdown() error {
	t.end()
	err := errors.Join(t.tcp.Close(), t.udp.Close())
	t.running.Wait()
	return err
}

// A stream ends when it has brought too much.
type stream struct {
	net.Conn
	left int
}

func (s *stream) Read(b []byte) (int, error) {
	if s.left == 0 {
		return 0, errors.New("the gossip message is too large")
	}
	n, err := s.Conn.Read(b[:min(len(b), s.left)])
	s.left -= n
	return n, err
}
