package block

import (
	"context"
	"errors"

	"eucad/net/splice"
)

// A large read passes from the page cache, or from Ceph's helper, to the guest's socket without being copied here.
// Whenever that is impossible or fails, the request takes the ordinary path, which also reports errors.

// minSplice is the size of a read from which its copies cost more than a pipe and a worker.
const minSplice = 128 << 10

// A splicer is a device or disk that can append n bytes from off on to a message.
type splicer interface {
	splice(ctx context.Context, m *splice.Message, off int64, n int) error
}

func (s *session) canSplice(r *request) bool {
	return r.n >= minSplice && r.n <= adviceMost && splice.Socket(s.conn) != nil
}

// spliceRead reports whether it has answered a read.
func (s *session) spliceRead(r *request, slow *watchdog) bool {
	var m splice.Message
	defer m.Release()
	dev, ok := s.dev.(splicer)
	if !ok || m.AddBytes(appendReply(nil, r.cookie, 0)) != nil {
		return false
	}
	slow.start()
	err := dev.splice(s.ctx, &m, r.off, r.n)
	slow.stop()
	if err != nil {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if m.Send(splice.Socket(s.conn)) != nil {
		s.conn.Close() // which the reader sees
	}
	return true
}

func (v *volume) splice(ctx context.Context, m *splice.Message, off int64, n int) error {
	if v.vault != nil || v.failed.Load() {
		return errors.ErrUnsupported
	}
	if d := v.dirty.Load(); d != nil {
		d.guest.add(1)
		defer d.guest.add(-1)
	}
	for end := off + int64(n); off < end; {
		own, n := true, end-off
		if v.base.Load() != nil {
			own, n = v.run(off, n)
		}
		if !own {
			if err := v.bring(ctx, off, n); err != nil {
				return err
			}
		}
		if err := v.spliceRun(ctx, m, own, off, int(n)); err != nil {
			return err
		}
		off += n
	}
	return nil
}

func (v *volume) spliceRun(ctx context.Context, m *splice.Message, own bool, off int64, n int) error {
	v.reading.RLock()
	defer v.reading.RUnlock()
	if !own {
		return v.base.Load().splice(ctx, m, off, n)
	}
	if data, ok := v.data.(splicer); ok {
		return data.splice(ctx, m, off, n)
	}
	return errors.ErrUnsupported
}

func (b *base) splice(ctx context.Context, m *splice.Message, off int64, n int) error {
	if off+int64(n) > b.size { // the volume is larger than its snapshot
		return errors.ErrUnsupported
	}
	if err := eachBlock(off, int64(n), func(block, _, _ int64) error { return b.bring(ctx, block) }); err != nil {
		return err
	}
	return m.AddFile(b.data, off, n)
}

func (f localFile) splice(_ context.Context, m *splice.Message, off int64, n int) error {
	return m.AddFile(f.File, off, n)
}

func (d section) splice(_ context.Context, m *splice.Message, off int64, n int) (failed error) {
	err := d.m.do(func(c *client) error {
		if err := c.do(cmdRead, 0, d.at+off, n, nil); err != nil {
			return err
		}
		if failed = m.AddSocket(splice.Socket(c.conn), n); failed != nil { // m cannot take the request again
			c.spoiled = true
		}
		return nil
	})
	return errors.Join(err, failed)
}
