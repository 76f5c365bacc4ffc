package block

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/bits"
	"net"
	"sync"
	"syscall"
	"time"
)

// What the NBD protocol says (https://github.com/NetworkBlockDevice/nbd/blob/master/doc/proto.md).
// Names are its own, but for the case.
const (
	nbdMagic      = 0x4e42444d41474943 // "NBDMAGIC"
	optionMagic   = 0x49484156454f5054 // "IHAVEOPT"
	optionReply   = 0x0003e889045565a9
	requestMagic  = 0x25609513
	replyMagic    = 0x67446698
	requestLength = 28
	replyLength   = 16

	flagFixedNewstyle = 1 << 0
	flagNoZeroes      = 1 << 1

	optExportName = 1
	optAbort      = 2
	optList       = 3
	optInfo       = 6
	optGo         = 7

	repAck        = 1
	repServer     = 2
	repInfo       = 3
	repErrUnsup   = 1<<31 + 1
	repErrInvalid = 1<<31 + 3
	repErrUnknown = 1<<31 + 6

	infoExport    = 0
	infoBlockSize = 3

	// Of the volume: what it takes, and that a flush of one connection covers the
	// writes of all others.
	flagsOfVolume = 1<<0 | 1<<2 | 1<<3 | 1<<5 | 1<<6 | 1<<8

	cmdRead        = 0
	cmdWrite       = 1
	cmdDisconnect  = 2
	cmdFlush       = 3
	cmdTrim        = 4
	cmdWriteZeroes = 6

	cmdFlagFUA    = 1 << 0
	cmdFlagNoHole = 1 << 1
)

const (
	optionMost  = 4 << 10         // bytes of an option's data
	optionsMost = 64              // options of one client
	greetTime   = 5 * time.Second // for a client to say what it wants
	requestMost = 32 << 20        // bytes of a read or write: QEMU's bound
	adviceMost  = 2 << 20         // the same, as QEMU is told: a guest can have it send workersMost at once
	batchMost   = 256 << 10       // bytes of answers that wait for each other
	workersMost = 32              // requests of a connection that wait for the disk at once
)

// A device is what a connection serves. Its methods may be called at once. With a ctx
// that is over they do only what takes no time, and return errSlow otherwise.
type device interface {
	// read fills b.
	read(ctx context.Context, b []byte, off int64) error

	// write returns once the bytes are the device's, and sync once they are durable.
	// While the disk is full, they and zero wait.
	write(ctx context.Context, b []byte, off int64) error
	sync(ctx context.Context) error

	// zero has n bytes read as zeros, and may give their space back. With trim they may
	// also stay as they are.
	zero(ctx context.Context, off, n int64, trim, hole bool) error
}

// errSlow says that a request would have to wait for the disk.
var errSlow = errors.New("the request would block")

// atOnce is a context that is over.
var atOnce = func() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}()

// greet agrees with a client on the volume name, which has so many bytes.
// A client that only looks, or gives up, gets io.EOF.
func greet(c net.Conn, name string, size int64) error {
	if err := c.SetDeadline(time.Now().Add(greetTime)); err != nil {
		return err
	}
	hello := binary.BigEndian.AppendUint64(nil, nbdMagic)
	hello = binary.BigEndian.AppendUint64(hello, optionMagic)
	hello = binary.BigEndian.AppendUint16(hello, flagFixedNewstyle|flagNoZeroes)
	if _, err := c.Write(hello); err != nil {
		return err
	}
	var flags [4]byte
	if _, err := io.ReadFull(c, flags[:]); err != nil {
		return err
	}
	export := binary.BigEndian.AppendUint64(nil, uint64(size))
	export = binary.BigEndian.AppendUint16(export, flagsOfVolume)
	for range optionsMost {
		var head [16]byte
		if _, err := io.ReadFull(c, head[:]); err != nil {
			return err
		}
		option, n := binary.BigEndian.Uint32(head[8:]), binary.BigEndian.Uint32(head[12:])
		if binary.BigEndian.Uint64(head[:]) != optionMagic {
			return errors.New("the client does not use the NBD protocol")
		}
		if n > optionMost {
			return errors.New("a client's NBD option is too long")
		}
		data := make([]byte, n)
		if _, err := io.ReadFull(c, data); err != nil {
			return err
		}
		answer := func(kind uint32, data ...byte) error {
			b := binary.BigEndian.AppendUint64(nil, optionReply)
			b = binary.BigEndian.AppendUint32(b, option)
			b = binary.BigEndian.AppendUint32(b, kind)
			b = binary.BigEndian.AppendUint32(b, uint32(len(data)))
			_, err := c.Write(append(b, data...))
			return err
		}
		var err error
		switch option {
		case optExportName:
			if !wants(data, name) {
				return fmt.Errorf("a client of %s requested a different volume", name)
			}
			if binary.BigEndian.Uint32(flags[:])&flagNoZeroes == 0 {
				export = append(export, make([]byte, 124)...)
			}
			if _, err = c.Write(export); err == nil {
				err = c.SetDeadline(time.Time{})
			}
			return err
		case optAbort:
			return errors.Join(answer(repAck), io.EOF)
		case optList:
			err = answer(repServer, append(binary.BigEndian.AppendUint32(nil, uint32(len(name))), name...)...)
			if err == nil {
				err = answer(repAck)
			}
		case optInfo, optGo:
			if len(data) < 6 || uint32(len(data)-6) < binary.BigEndian.Uint32(data) {
				err = answer(repErrInvalid)
				break
			}
			if !wants(data[4:4+binary.BigEndian.Uint32(data)], name) {
				err = answer(repErrUnknown)
				break
			}
			sizes := []byte{0, infoBlockSize}
			for _, n := range []uint32{grain, 4 << 10, adviceMost} {
				sizes = binary.BigEndian.AppendUint32(sizes, n)
			}
			err = errors.Join(answer(repInfo, append([]byte{0, infoExport}, export...)...), answer(repInfo, sizes...),
				answer(repAck))
			if err == nil && option == optGo {
				return c.SetDeadline(time.Time{})
			}
		default:
			err = answer(repErrUnsup)
		}
		if err != nil {
			return err
		}
	}
	return errors.New("a client sent too many NBD options")
}

// wants reports whether a client asks for the volume, which it need not name.
func wants(asked []byte, name string) bool { return len(asked) == 0 || string(asked) == name }

// A session is a connection that has agreed on a volume.
//
// One goroutine reads requests. It answers those by itself that take no time, several
// with one write, and has others wait for the disk.
type session struct {
	ctx  context.Context // until the connection ends
	dev  device
	size int64
	conn net.Conn
	in   *bufio.Reader
	out  []byte    // answers that have yet to be written; of the reader
	slow *watchdog // likewise

	mu sync.Mutex // of writes to conn

	// Workers last as long as the session, because growing a new goroutine's stack costs as much as a small request.
	work    chan *request
	workers int
	waiting sync.WaitGroup
}

// A request is what a client wants.
type request struct {
	kind, flags uint16
	cookie      uint64
	off         int64
	n           int
	data        []byte // to write
}

// serve serves requests until the connection or ctx ends. No request is under way
// when it returns.
func serve(ctx context.Context, c net.Conn, dev device, size int64) error {
	ctx, cancel := context.WithCancel(ctx)
	defer context.AfterFunc(ctx, func() { c.Close() })()
	s := &session{ctx: ctx, dev: dev, size: size, conn: c, in: bufio.NewReaderSize(c, 64<<10),
		work: make(chan *request), slow: watchdogOf(dev)}
	defer func() { free(s.out) }()
	defer s.waiting.Wait()
	defer close(s.work)
	defer cancel()
	for {
		if s.in.Buffered() < requestLength && len(s.out) > 0 {
			if err := s.flush(); err != nil {
				return err
			}
		}
		r, err := s.next()
		if err != nil {
			return err
		}
		if r.kind == cmdDisconnect {
			return s.flush()
		}
		if err := s.begin(r); err != nil {
			return err
		}
	}
}

// next reads a request.
func (s *session) next() (*request, error) {
	head, err := s.in.Peek(requestLength)
	if err != nil {
		return nil, err
	}
	if binary.BigEndian.Uint32(head) != requestMagic {
		return nil, errors.New("a client sent an invalid NBD request")
	}
	n := binary.BigEndian.Uint32(head[24:])
	r := &request{flags: binary.BigEndian.Uint16(head[4:]), kind: binary.BigEndian.Uint16(head[6:]),
		cookie: binary.BigEndian.Uint64(head[8:]), off: int64(binary.BigEndian.Uint64(head[16:])), n: int(n)}
	if _, err := s.in.Discard(requestLength); err != nil {
		return nil, err
	}
	if r.kind != cmdWrite {
		return r, nil
	}
	if n > requestMost {
		return nil, fmt.Errorf("a client's write of %d bytes exceeds the request size limit", n)
	}
	r.data = bufferOf(r.n)
	_, err = io.ReadFull(s.in, r.data)
	return r, err
}

// begin does a request, or has it done.
func (s *session) begin(r *request) error {
	if errno := s.check(r); errno != 0 {
		return s.answer(r, errno)
	}
	switch r.kind {
	case cmdRead:
		if s.canSplice(r) {
			break
		}
		if len(s.out)+replyLength+r.n > batchMost {
			if err := s.flush(); err != nil {
				return err
			}
		}
		at := len(s.out)
		s.out = extend(appendReply(s.out, r.cookie, 0), r.n)
		if s.dev.read(atOnce, s.out[len(s.out)-r.n:], r.off) == nil {
			return nil
		}
		s.out = s.out[:at]
	case cmdWrite:
		if r.flags&cmdFlagFUA != 0 {
			break
		}
		s.slow.start() // a file server that hangs blocks even a write to the page cache
		err := s.dev.write(atOnce, r.data, r.off)
		s.slow.stop()
		if !errors.Is(err, errSlow) && !errors.Is(err, ErrWritesLost) {
			free(r.data)
			return s.answer(r, errnoOf(err))
		}
	}
	s.dispatch(r)
	return nil
}

// dispatch gives a request to an idle worker, or to a new one, or waits.
func (s *session) dispatch(r *request) {
	select {
	case s.work <- r:
		return
	default:
	}
	if s.workers < workersMost {
		s.workers++
		s.waiting.Go(func() {
			slow := watchdogOf(s.dev)
			for r := range s.work {
				s.finish(r, slow)
			}
		})
	}
	s.work <- r
}

// check returns the error of a request that can't be.
func (s *session) check(r *request) syscall.Errno {
	switch {
	case r.kind > cmdWriteZeroes || r.kind == 5:
		return syscall.EINVAL
	case r.kind == cmdFlush:
		return 0
	case r.off%grain != 0 || r.n%grain != 0:
		return syscall.EINVAL
	case r.kind == cmdRead && r.n > requestMost:
		return syscall.EOVERFLOW
	case r.off < 0 || r.off > s.size || int64(r.n) > s.size-r.off:
		if r.kind == cmdRead || r.kind == cmdTrim {
			return syscall.EINVAL
		}
		return syscall.ENOSPC
	}
	return 0
}

// finish does a request that takes its time, and answers it.
func (s *session) finish(r *request, slow *watchdog) {
	if r.kind == cmdRead && s.canSplice(r) && s.spliceRead(r, slow) {
		return
	}
	var err error
	answer := appendReply(nil, r.cookie, 0)
	slow.start()
	switch r.kind {
	case cmdRead:
		b := bufferOf(len(answer) + r.n)
		defer free(b)
		copy(b, answer)
		if err = s.dev.read(s.ctx, b[len(answer):], r.off); err == nil {
			answer = b
		}
	case cmdWrite:
		err = s.dev.write(s.ctx, r.data, r.off)
		free(r.data)
	case cmdFlush:
		err = s.dev.sync(s.ctx)
	case cmdTrim, cmdWriteZeroes:
		err = s.dev.zero(s.ctx, r.off, int64(r.n), r.kind == cmdTrim, r.flags&cmdFlagNoHole == 0)
	}
	if err == nil && r.flags&cmdFlagFUA != 0 && r.kind != cmdRead && r.kind != cmdFlush {
		err = s.dev.sync(s.ctx)
	}
	slow.stop() // before the answer, which waits for a client that is paused or throttled
	if err != nil && s.ctx.Err() != nil {
		return // the connection ends: the client comes again, and asks again
	}
	if errors.Is(err, ErrWritesLost) || errors.Is(err, ErrMoved) {
		s.conn.Close() // a guest would take an error for that of this request alone, and go on
		return
	}
	if err != nil {
		answer = appendReply(nil, r.cookie, errnoOf(err))
	}
	if s.write(answer) != nil {
		s.conn.Close() // which the reader sees
	}
}

// answer notes that a request is done.
func (s *session) answer(r *request, errno syscall.Errno) error {
	s.out = appendReply(s.out, r.cookie, errno)
	if len(s.out) < batchMost {
		return nil
	}
	return s.flush()
}

func (s *session) flush() error {
	if len(s.out) == 0 {
		return nil
	}
	err := s.write(s.out)
	s.out = s.out[:0]
	return err
}

func (s *session) write(b []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, err := s.conn.Write(b)
	return err
}

func appendReply(b []byte, cookie uint64, errno syscall.Errno) []byte {
	b = binary.BigEndian.AppendUint32(b, replyMagic)
	b = binary.BigEndian.AppendUint32(b, uint32(errno))
	return binary.BigEndian.AppendUint64(b, cookie)
}

// extend makes b longer by n bytes, whatever they are.
func extend(b []byte, n int) []byte {
	if cap(b)-len(b) < n {
		more := bufferOf(len(b) + n)[:len(b)]
		copy(more, b)
		free(b)
		b = more
	}
	return b[:len(b)+n]
}

// errnoOf returns what the protocol has of an error.
func errnoOf(err error) syscall.Errno {
	switch {
	case err == nil:
		return 0
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return syscall.ENOSPC
	}
	return syscall.EIO
}

// buffers are those of requests, by the power of two that they have room for.
var buffers [27]sync.Pool

func bufferOf(n int) []byte {
	k := bits.Len(uint(max(n, 4<<10) - 1))
	if b, ok := buffers[k].Get().(*[]byte); ok {
		return (*b)[:n]
	}
	return make([]byte, n, 1<<k)
}

func free(b []byte) {
	if n := cap(b); n >= 4<<10 && n&(n-1) == 0 {
		buffers[bits.Len(uint(n-1))].Put(&b)
	}
}
