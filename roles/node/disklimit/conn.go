package disklimit

import (
	"context"
	"encoding/binary"
	"net"
	"time"

	"eucad/store/base/clock"
)

// An NBD client sends its flags, then options, then requests. Both kinds of header end with a length. The volume server
// validates them, and negotiates no extended headers.
const (
	flagsSize   = 4
	optionMagic = "IHAVEOPT"
	optionSize  = 16
	requestSize = 28
	commandAt   = 6

	cmdRead        = 0
	cmdWrite       = 1
	cmdWriteZeroes = 6
)

// Conn returns a new connection from an NBD client, with its requests under the limit. A connection reserves one
// request at a time, so busy volumes take turns. The end of ctx interrupts a wait.
func (l *Limit) Conn(ctx context.Context, c net.Conn) net.Conn {
	ctx, cancel := context.WithCancel(ctx)
	return &conn{Conn: c, ctx: ctx, cancel: cancel, limit: l, skip: flagsSize}
}

type conn struct {
	net.Conn
	ctx    context.Context
	cancel context.CancelFunc
	limit  *Limit

	skip   int64 // bytes before the next header
	header [requestSize]byte
	filled int // of header

	until  time.Time
	held   []byte // what was read, and must wait until then
	buffer []byte // of held
}

// Unfiltered implements splice.ReadFilter.
func (c *conn) Unfiltered() net.Conn { return c.Conn }

func (c *conn) Close() error {
	c.cancel()
	return c.Conn.Close()
}

func (c *conn) Read(b []byte) (n int, err error) {
	if len(c.held) == 0 {
		read, err := c.Conn.Read(b)
		if n = c.admit(b[:read]); n == read {
			return n, err
		}
		c.buffer = append(c.buffer[:0], b[n:read]...)
		c.held = c.buffer
	}
	for n == 0 && len(b) > 0 {
		if wait := time.Until(c.until); wait > 0 && !clock.Sleep(c.ctx, clock.System, wait) {
			return 0, net.ErrClosed
		}
		n = copy(b, c.held[:c.admit(c.held[:min(len(b), len(c.held))])])
		c.held = c.held[n:]
	}
	return n, nil
}

// admit charges the requests in b, and returns how many bytes may pass now. It stops before the last byte of a header
// that must wait.
func (c *conn) admit(b []byte) (n int) {
	for n < len(b) {
		if c.skip > 0 {
			step := min(c.skip, int64(len(b)-n))
			n, c.skip = n+int(step), c.skip-step
			continue
		}
		size := optionSize
		if c.filled >= optionSize {
			size = requestSize
		}
		step := copy(c.header[c.filled:size], b[n:])
		n, c.filled = n+step, c.filled+step
		switch {
		case c.filled == optionSize && string(c.header[:len(optionMagic)]) == optionMagic:
			c.skip = int64(c.endHeader())
		case c.filled == requestSize && !c.charge():
			c.skip++
			return n - 1
		}
	}
	return n
}

// endHeader returns the length in a complete header, and prepares for the next one.
func (c *conn) endHeader() uint32 {
	length := binary.BigEndian.Uint32(c.header[c.filled-4:])
	c.filled = 0
	return length
}

// charge reports whether the request in c.header may pass now.
func (c *conn) charge() bool {
	bytes := c.endHeader()
	switch binary.BigEndian.Uint16(c.header[commandAt:]) {
	case cmdRead:
	case cmdWrite:
		c.skip = int64(bytes)
	case cmdWriteZeroes:
		bytes = 0
	default: // QEMU counts no flushes or trims either
		return true
	}
	now := time.Now()
	wait := c.limit.reserve(now, bytes)
	c.until = now.Add(wait)
	return wait == 0
}
