package object

import (
	"context"
	"io"
	"sync/atomic"
)

// receive is take for a client's object. What is on its way for one owner is held to that one's
// limit, too, or uploads that never end would fill the disk. It is counted apart from what is
// there, which it may replace.
func (s *Store) receive(ctx context.Context, owner string, n New) (content, error) {
	body := n.Body
	if n.Allow != nil {
		all, _ := s.arriving.LoadOrStore(owner, new(atomic.Int64))
		a := &arrival{body: body, allow: n.Allow, all: all.(*atomic.Int64)}
		defer func() { a.all.Add(-a.own.Load()) }()
		body = a
	}
	if n.Key == nil {
		return s.take(ctx, body, n.Size)
	}
	e := newEncrypter(body, n.Key, n.Size)
	c, err := s.take(ctx, e, n.Size)
	if err == nil {
		c.tags = e.finish()
	}
	return c, err
}

// An arrival is a body that is counted while it is read.
type arrival struct {
	body  io.Reader
	allow Allow
	own   atomic.Int64  // bytes
	all   *atomic.Int64 // of its owner's
}

func (a *arrival) Read(b []byte) (int, error) {
	n, err := a.body.Read(b)
	a.own.Add(int64(n))
	if err := a.allow(Use{Bytes: a.all.Add(int64(n))}); err != nil {
		return 0, err
	}
	return n, err
}
