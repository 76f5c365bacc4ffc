package peer

import (
	"bufio"
	"crypto/tls"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
)

// crypto/tls makes a system call for each record, which costs more than encrypting it. An upgraded connection
// that carries large requests, such as those of a disk, moves many records with one call.
const (
	recordSize = 16 << 10
	batchSize  = 256 << 10
)

var batchBuffers = sync.Pool{New: func() any { return new(make([]byte, 0, batchSize+batchSize/8)) }}

// A batchConn is the connection below TLS. It changes nothing until a batchStream above asks.
type batchConn struct {
	net.Conn

	in           *bufio.Reader // nil until a large record has arrived
	bufferedOnly bool          // Read must not wait

	mu     sync.Mutex // TLS also writes while it reads
	out    *[]byte    // collects writes; nil: they pass through
	failed error      // of a batch; TLS took its records for sent, so nothing may follow them
}

func (c *batchConn) Read(b []byte) (int, error) {
	switch {
	case c.in == nil:
		return c.Conn.Read(b)
	case c.bufferedOnly && c.in.Buffered() == 0:
		return 0, os.ErrDeadlineExceeded // after a timeout, TLS keeps the part of a record that it has read
	}
	return c.in.Read(b)
}

func (c *batchConn) Write(b []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.failed != nil:
		return 0, c.failed
	case c.out == nil:
		return c.Conn.Write(b)
	}
	*c.out = append(*c.out, b...)
	return len(b), nil
}

// batch sends all that write writes with one call.
func (c *batchConn) batch(write func() error) error {
	out := batchBuffers.Get().(*[]byte)
	defer batchBuffers.Put(out)
	c.mu.Lock()
	*out, c.out = (*out)[:0], out
	c.mu.Unlock()
	err := write()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.out = nil; err != nil {
		return err
	}
	_, c.failed = c.Conn.Write(*out)
	return c.failed
}

// A batchStream is an upgraded connection, above TLS.
type batchStream struct {
	net.Conn           // the TLS connection
	in       io.Reader // Conn, after what HTTP has read ahead
	below    *batchConn

	writeMu sync.Mutex
	writing atomic.Bool
}

// batched returns c, which is read through in, as a batchStream. Other connections than those of a Server
// or Client stay as they are.
func batched(c net.Conn, in io.Reader) net.Conn {
	if t, ok := c.(*tls.Conn); ok {
		switch below := t.NetConn().(type) {
		case *visitor:
			return &batchStream{Conn: c, in: in, below: below.batchConn}
		case *batchConn:
			return &batchStream{Conn: c, in: in, below: below}
		}
	}
	return c
}

// Read waits for one record, and adds those that have arrived with it.
func (s *batchStream) Read(b []byte) (int, error) {
	n, err := s.in.Read(b)
	if err != nil || n < recordSize/2 {
		return n, err
	}
	if s.below.in == nil {
		s.below.in = bufio.NewReaderSize(s.below.Conn, batchSize)
	}
	s.below.bufferedOnly = true
	for err == nil && n < len(b) && s.below.in.Buffered() > 0 { // any error but the timeout comes again
		var more int
		more, err = s.in.Read(b[n:])
		n += more
	}
	s.below.bufferedOnly = false
	return n, nil
}

func (s *batchStream) Write(b []byte) (n int, err error) {
	s.writeMu.Lock()
	defer s.writeMu.Unlock()
	if len(b) <= recordSize {
		return s.Conn.Write(b)
	}
	s.writing.Store(true)
	defer s.writing.Store(false)
	for n < len(b) {
		part := b[n:min(n+batchSize, len(b))]
		if err := s.below.batch(func() error { _, err := s.Conn.Write(part); return err }); err != nil {
			return n, err
		}
		n += len(part)
	}
	return n, nil
}

// Close interrupts a blocked batch, behind which TLS's goodbye would wait.
func (s *batchStream) Close() error {
	if s.writing.Load() {
		return s.below.Close()
	}
	return s.Conn.Close()
}
