package attach

import (
	"bytes"
	"io"
	"sync"
)

// maxBuffered is how much serial output waits for a slow reader: 20 seconds at 115,200 baud.
const maxBuffered = 256 << 10

// A Buffer is a pipe whose writer never waits. When the reader falls behind, the oldest bytes are dropped.
type Buffer struct {
	mu     sync.Mutex
	ready  sync.Cond // data is not empty, or closed is set
	data   bytes.Buffer
	closed bool
}

// NewBuffer returns an empty Buffer.
func NewBuffer() *Buffer {
	b := &Buffer{}
	b.ready.L = &b.mu
	return b
}

// Write appends p. It fails only after Close.
func (b *Buffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed {
		return 0, io.ErrClosedPipe
	}
	b.data.Write(p)
	b.data.Next(max(0, b.data.Len()-maxBuffered))
	b.ready.Broadcast()
	return len(p), nil
}

// Read waits for bytes. After Close it returns what is left, and then io.EOF.
func (b *Buffer) Read(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for b.data.Len() == 0 && !b.closed {
		b.ready.Wait()
	}
	return b.data.Read(p)
}

// Close ends the writing.
func (b *Buffer) Close() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.closed = true
	b.ready.Broadcast()
	return nil
}
