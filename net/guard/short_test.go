package guard

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"time"
)

// connect returns both ends of a TCP connection.
func connect(t *testing.T) (server net.Conn, client *net.TCPConn) {
	t.Helper()
	l, err := net.ListenTCP("tcp4", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if client, err = net.DialTCP("tcp4", nil, l.Addr().(*net.TCPAddr)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	if server, err = New().Listen(l, Source).Accept(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })
	return server, client
}

func TestShortWritesWaitForAFullSocket(t *testing.T) {
	t.Parallel()
	server, client := connect(t)
	server.(*conn).Conn.(*net.TCPConn).SetWriteBuffer(1)
	var sent []byte
	var err error
	for n := byte(0); err == nil; n++ {
		piece := bytes.Repeat([]byte{n}, maxShort-1)
		server.SetWriteDeadline(time.Now().Add(20 * time.Millisecond))
		var written int
		written, err = server.Write(piece)
		sent = append(sent, piece[:written]...)
	}
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("writing to a full socket: %v", err)
	}
	server.Close()
	if got, err := io.ReadAll(client); err != nil || !bytes.Equal(got, sent) {
		t.Errorf("received %d bytes that differ from the %d that were written, error %v", len(got), len(sent), err)
	}
}

func TestShortReadsFailAsThoseOfNet(t *testing.T) {
	t.Parallel()
	for want, cause := range map[error]func(server net.Conn, client *net.TCPConn){
		io.EOF:                 func(_ net.Conn, client *net.TCPConn) { client.Close() },
		syscall.ECONNRESET:     func(_ net.Conn, client *net.TCPConn) { client.SetLinger(0); client.Close() },
		net.ErrClosed:          func(server net.Conn, _ *net.TCPConn) { server.Close() },
		os.ErrDeadlineExceeded: func(server net.Conn, _ *net.TCPConn) { server.SetReadDeadline(time.Now()) },
	} {
		server, client := connect(t)
		go cause(server, client)
		n, err := server.Read(make([]byte, 1))
		op, _ := err.(*net.OpError)
		if n != 0 || !errors.Is(err, want) ||
			err != io.EOF && (op == nil || op.Op != "read" || op.Timeout() != (want == os.ErrDeadlineExceeded)) {
			t.Errorf("read %d bytes with the error %#v, want %v", n, err, want)
		}
	}
}
