package attach

import (
	"context"
	"io"
	"slices"
	"sync"
	"sync/atomic"
)

// maxViewers bounds the streams of one screen: the hypervisor encodes the picture once for each.
const maxViewers = 8

// A Table holds a driver's open streams. The zero value is empty.
type Table struct {
	mu      sync.Mutex
	streams map[string][]*stream // by machine, oldest first
}

// Add returns a stream over c, a new connection to a port of machine id. It replaces the machine's other serial
// stream, or the oldest viewer of a screen that has too many. Closing the stream or ending ctx closes c.
func (t *Table) Add(ctx context.Context, id, port string, c io.ReadWriteCloser) io.ReadWriteCloser {
	s := &stream{table: t, id: id, port: port, conn: c, from: c}
	limit := maxViewers
	var output *Buffer
	if port == Serial {
		output = NewBuffer()
		limit, s.from = 1, output
	}
	if port == Control {
		limit, s.from = 1, &paced{Reader: c}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	same := slices.DeleteFunc(slices.Clone(t.streams[id]), func(o *stream) bool { return o.port != port })
	if len(same) >= limit {
		t.end(same[0], ErrReplaced)
	}
	if t.streams == nil {
		t.streams = map[string][]*stream{}
	}
	t.streams[id] = append(t.streams[id], s)
	s.unwatch = context.AfterFunc(ctx, func() { s.Close() })
	if output != nil {
		go func() { // a guest waits for a serial port that nobody drains
			io.Copy(output, c)
			output.Close()
		}()
	}
	return s
}

// End ends all streams of machine id with io.EOF.
func (t *Table) End(id string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for len(t.streams[id]) > 0 {
		t.end(t.streams[id][0], io.EOF)
	}
}

// Close ends all streams with io.EOF.
func (t *Table) Close() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for id := range t.streams {
		for len(t.streams[id]) > 0 {
			t.end(t.streams[id][0], io.EOF)
		}
	}
}

// end ends s, unless it has ended. t.mu is held.
func (t *Table) end(s *stream, cause error) {
	if !s.cause.CompareAndSwap(nil, &cause) {
		return
	}
	s.unwatch()
	s.conn.Close()
	t.streams[s.id] = slices.DeleteFunc(t.streams[s.id], func(o *stream) bool { return o == s })
	if len(t.streams[s.id]) == 0 {
		delete(t.streams, s.id)
	}
}

// A stream is one attachment.
type stream struct {
	table    *Table
	id, port string
	conn     io.ReadWriteCloser
	from     io.Reader // conn, or the buffer that it is drained into
	unwatch  func() bool
	cause    atomic.Pointer[error] // why it was ended; nil while it is open
}

func (s *stream) Read(p []byte) (int, error) {
	n, err := s.from.Read(p)
	if err == nil {
		return n, nil
	}
	if cause := s.cause.Load(); cause != nil {
		return n, *cause
	}
	return n, io.EOF // the hypervisor has exited, whichever error that causes
}

func (s *stream) Write(p []byte) (int, error) {
	n, err := s.conn.Write(p)
	if cause := s.cause.Load(); err != nil && cause != nil && *cause == ErrReplaced {
		err = ErrReplaced
	}
	return n, err
}

func (s *stream) Close() error {
	s.table.mu.Lock()
	defer s.table.mu.Unlock()
	s.table.end(s, io.EOF)
	return nil
}
