package block

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"eucad/store/block/fence"
)

const (
	// imageClients is how many requests of an image Ceph has at once. Each has a connection, of which QEMU's NBD
	// server accepts 100.
	imageClients = 64

	imageSlow   = 15 * time.Second // after which a request is reported
	imageRetry  = 500 * time.Millisecond
	imageLinger = 5 * time.Second // an unused image stays open, because opening it takes several commands
	imagePiece  = 16 << 20        // that is read at once
)

// An image is the RBD image of a volume that this server has taken. eucad has no C in it, and so no librbd: QEMU's
// storage daemon has, one for each image that is open, and serves it to us over NBD.
//
// The daemon caches nothing. So a request that it did not answer is sent again to the next one, and all others wait.
type image struct {
	p     *ceph
	name  string
	claim fence.Claim
	slots chan struct{}         // one for each request under way
	lost  atomic.Pointer[error] // an ErrMoved, once it must not be opened again

	useMu  sync.Mutex
	users  int
	linger *time.Timer
	idle   []*link

	mu     sync.Mutex // of who starts and ends the daemon
	daemon *daemon
	record fence.Record // of the daemon
}

// A link is a connection to a daemon.
type link struct {
	*client
	daemon *daemon
}

// acquire opens the image, and keeps it open until release. Unlike a request, it fails if Ceph does not answer.
func (m *image) acquire() error {
	m.useMu.Lock()
	if m.users++; m.linger != nil {
		m.linger.Stop()
	}
	m.useMu.Unlock()
	_, err := m.running()
	if err != nil {
		m.release()
	}
	return err
}

func (m *image) release() {
	m.useMu.Lock()
	defer m.useMu.Unlock()
	if m.users--; m.users == 0 {
		m.linger = time.AfterFunc(imageLinger, m.end)
	}
}

// do has f make a request, however often it takes. It returns ErrMoved if another server has taken the image.
func (m *image) do(f func(*client) error) error {
	m.slots <- struct{}{}
	defer func() { <-m.slots }()
	troubles, what := m.p.s.opt.Troubles, "the Ceph pool "+m.p.Ceph
	told := make(chan struct{})
	late := time.AfterFunc(imageSlow, func() {
		defer close(told)
		troubles.Set(what, errors.New("it is not responding: guest I/O is paused"),
			"run ceph -s to find the cause; the pool may be full")
	})
	defer func() {
		if !late.Stop() {
			<-told
			troubles.Clear(what)
		}
	}()
	for reopened := false; ; {
		l, err := m.link()
		if err == nil {
			err = f(l.client)
			errno, answered := err.(syscall.Errno)
			if err == nil || answered && (errno == syscall.ENOSPC || reopened && errno != syscall.ESHUTDOWN) {
				m.useMu.Lock()
				m.idle = append(m.idle, l)
				m.useMu.Unlock()
				return err
			}
			l.conn.Close()
			if answered { // the client may be blocklisted, which only opening the image again shows
				l.daemon.kill()
				reopened = true
			}
		}
		if errors.Is(err, ErrMoved) {
			return err
		}
		select {
		case <-m.p.s.ctx.Done():
			return err
		case <-time.After(imageRetry):
		}
	}
}

func (m *image) read(ctx context.Context, b []byte, off int64) error {
	if ctx.Err() != nil {
		return errSlow
	}
	for len(b) > 0 {
		n := min(len(b), imagePiece)
		if err := m.do(func(c *client) error { return c.read(b[:n], off) }); err != nil {
			return err
		}
		b, off = b[n:], off+int64(n)
	}
	return nil
}

func (m *image) write(ctx context.Context, b []byte, off int64) error {
	if ctx.Err() != nil {
		return errSlow
	}
	return m.do(func(c *client) error { return c.write(b, off) })
}

func (m *image) sync() error { return m.do((*client).flush) }

func (m *image) zero(off, n int64, hole bool) error {
	return m.do(func(c *client) error { return c.zero(off, int(n), hole) })
}

func (m *image) size() (n int64, err error) {
	err = m.do(func(c *client) error {
		n = c.size
		return c.flush() // it may be of a daemon that has ended
	})
	return n, err
}

// link returns a connection that has no request.
func (m *image) link() (*link, error) {
	m.useMu.Lock()
	for len(m.idle) > 0 {
		l := m.idle[len(m.idle)-1]
		m.idle = m.idle[:len(m.idle)-1]
		if !l.daemon.ended() && !l.spoiled {
			m.useMu.Unlock()
			return l, nil
		}
		l.conn.Close()
	}
	m.useMu.Unlock()
	d, err := m.running()
	if err != nil {
		return nil, err
	}
	c, err := d.connect()
	return &link{c, d}, err
}

// running returns the daemon, and starts one if necessary.
func (m *image) running() (*daemon, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if lost := m.lost.Load(); lost != nil {
		return nil, *lost
	}
	if m.daemon != nil && !m.daemon.ended() {
		return m.daemon, nil
	}
	m.daemon = nil
	if err := m.p.index.retire(); err != nil {
		return nil, err
	}
	o := &opening{p: m.p, name: m.name}
	record, err := fence.Open(o, m.claim)
	if _, superseded := errors.AsType[fence.Superseded](err); superseded {
		err = fmt.Errorf("%s: %w: %w", m.name, ErrMoved, err)
		m.lost.Store(&err)
		m.p.superseded(m.name)
		return nil, err
	}
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", m.p.path(m.name), err)
	}
	m.daemon, m.record = o.daemon, record
	return m.daemon, nil
}

// end closes the image. A request that is under way has it opened again.
func (m *image) end() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.daemon != nil && m.daemon.end() {
		m.p.recordClosed(m.name, m.record)
	}
	m.daemon = nil
	m.useMu.Lock()
	defer m.useMu.Unlock()
	for _, l := range m.idle {
		l.conn.Close()
	}
	m.idle = nil
}

// abandon closes the image for good.
func (m *image) abandon() {
	m.lost.CompareAndSwap(nil, new(notServed(m.name)))
	m.end()
}
