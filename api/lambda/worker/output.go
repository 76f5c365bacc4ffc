package worker

import (
	"bytes"
	"fmt"
	"os"
	"sync"
	"syscall"
	"time"
)

const (
	// sendAfter lets a short call send its log together with its result.
	sendAfter = 200 * time.Millisecond

	// innerNewline is what the loaders' loggers write for a newline within one event.
	innerNewline = 0x1e

	pipeSize = 64 << 10
	maxPipe  = 1 << 20 // to which an unprivileged process can enlarge a pipe
)

// An output turns what a process writes into log frames.
type output struct {
	pipe *os.File
	raw  syscall.RawConn
	due  chan struct{} // frames have waited for sendAfter

	mu      sync.Mutex
	timer   *time.Timer
	buffer  [pipeSize]byte
	line    []byte // not complete yet
	frames  []byte
	used    int // of maxLog, in this call
	dropped int
}

func newOutput(pipe *os.File) *output {
	o := &output{pipe: pipe, due: make(chan struct{}, 1)}
	o.raw, _ = pipe.SyscallConn() // fails only for nil
	o.timer = time.AfterFunc(sendAfter, func() {
		select {
		case o.due <- struct{}{}:
		default:
		}
	})
	o.timer.Stop()
	go func() {
		for open := true; open; {
			err := o.raw.Read(func(fd uintptr) bool {
				n, err := o.read(fd)
				open = n != 0
				return err != syscall.EAGAIN
			})
			open = open && err == nil
		}
	}()
	return o
}

// read does not block. It holds the lock from the system call on, so that drain misses nothing that has been read.
func (o *output) read(fd uintptr) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	n, err := syscall.Read(int(fd), o.buffer[:])
	for data := o.buffer[:max(n, 0)]; len(data) > 0; {
		if o.dropped > 0 {
			o.dropped += len(data)
			break
		}
		part := data[:min(len(data), maxEvent-len(o.line))]
		end := bytes.IndexByte(part, '\n')
		if end >= 0 {
			part = part[:end+1]
		}
		o.line, data = append(o.line, part...), data[len(part):]
		if end >= 0 || len(o.line) == maxEvent {
			o.endLine()
		}
	}
	return n, err
}

func (o *output) endLine() {
	o.used += len(o.line) + eventCost
	if o.used > maxLog {
		o.dropped += len(o.line)
	} else if len(o.line) > 0 {
		o.add(bytes.ReplaceAll(o.line, []byte{innerNewline}, []byte{'\n'}))
	}
	o.line = o.line[:0]
}

func (o *output) add(text []byte) {
	if len(o.frames) == 0 {
		o.timer.Reset(sendAfter)
	}
	o.frames = append(startFrame(o.frames, logFrame, len(text)), text...)
}

// drain reads what the pipe holds now. It ends even if the process goes on writing.
func (o *output) drain() {
	o.raw.Control(func(fd uintptr) {
		for range maxPipe / pipeSize {
			if n, _ := o.read(fd); n < pipeSize {
				return
			}
		}
	})
}

// take returns the frames that have not been sent.
func (o *output) take() []byte {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.timer.Stop()
	frames := o.frames
	o.frames = nil
	return frames
}

// finish returns the rest of a call's frames, and renews the limit for the next call.
func (o *output) finish() []byte {
	o.drain()
	o.mu.Lock()
	defer o.mu.Unlock()
	o.endLine()
	if o.dropped > 0 {
		o.add(fmt.Appendf(nil, "[WARN] Dropped %d bytes of output: a call may log %d MiB.\n", o.dropped, maxLog>>20))
	}
	o.timer.Stop()
	frames := o.frames
	o.frames, o.used, o.dropped = nil, 0, 0
	return frames
}

func (o *output) close() {
	o.drain()
	o.pipe.Close()
}
