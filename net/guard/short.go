package guard

import (
	"errors"
	"io"
	"net"
	"os"
	"syscall"

	"eucad/store/base/platform"
)

// maxShort is the size of net/http's buffers. Reads and writes of up to this size bypass Go's scheduler; see
// platform.ReadNow.
const maxShort = 4096

// rawTCP returns the socket of a TCP connection, or nil.
func rawTCP(c net.Conn) (raw syscall.RawConn) {
	if t, ok := c.(*net.TCPConn); ok {
		raw, _ = t.SyscallConn()
	}
	return raw
}

func (c *conn) Read(b []byte) (n int, err error) {
	if c.raw == nil || len(b) == 0 || len(b) > maxShort {
		return c.Conn.Read(b)
	}
	waitErr := c.raw.Read(func(fd uintptr) bool {
		for n, err = platform.ReadNow(int(fd), b); err == syscall.EINTR; {
			n, err = platform.ReadNow(int(fd), b)
		}
		return err != syscall.EAGAIN
	})
	switch {
	case waitErr != nil:
		return 0, c.opError("read", errors.Unwrap(waitErr))
	case err != nil:
		return 0, c.opError("read", os.NewSyscallError("read", err))
	case n == 0:
		return 0, io.EOF
	}
	return n, nil
}

// write leaves all that does not fit into the socket at once to net.Conn.
func (c *conn) write(b []byte) (n int, err error) {
	if c.raw == nil || len(b) == 0 || len(b) > maxShort {
		return c.Conn.Write(b)
	}
	waitErr := c.raw.Write(func(fd uintptr) bool {
		n, err = platform.WriteNow(int(fd), b)
		return true
	})
	switch n = max(n, 0); {
	case waitErr != nil:
		return 0, c.opError("write", errors.Unwrap(waitErr))
	case n == len(b):
		return n, nil
	case err != nil && err != syscall.EAGAIN && err != syscall.EINTR:
		return 0, c.opError("write", os.NewSyscallError("write", err))
	}
	more, err := c.Conn.Write(b[n:])
	return n + more, err
}

// opError returns the error that net.Conn would, by which net/http tells a client that has left from a bad request.
func (c *conn) opError(op string, err error) error {
	return &net.OpError{Op: op, Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: err}
}
