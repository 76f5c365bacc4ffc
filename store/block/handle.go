package block

import (
	"context"
	"errors"
	"net"
	"time"
)

// handleTimeout bounds each request of a Handle. A server whose disk is full would have it wait for ever.
const handleTimeout = 30 * time.Second

// A Handle reads and writes a volume over NBD, one request at a time. A request that takes too long fails with
// os.ErrDeadlineExceeded.
type Handle struct {
	conn   net.Conn
	client *client
	served chan error
	cancel context.CancelFunc
}

// OpenHandle opens the volume id, which serve serves as Server.Serve does. The Handle works until ctx ends.
func OpenHandle(ctx context.Context, id string, serve func(context.Context, net.Conn) error) (*Handle, error) {
	ours, theirs := net.Pipe()
	h := &Handle{conn: ours, served: make(chan error, 1)}
	ctx, h.cancel = context.WithCancel(ctx)
	go func() {
		defer theirs.Close()
		h.served <- serve(ctx, theirs)
	}()
	err := h.do(func() (err error) {
		h.client, err = connect(ours, id)
		return err
	})
	if err != nil {
		return nil, errors.Join(h.Close(), err)
	}
	return h, nil
}

func (h *Handle) do(request func() error) error {
	if err := h.conn.SetDeadline(time.Now().Add(handleTimeout)); err != nil {
		return err
	}
	return request()
}

// ReadAt reads whole sectors.
func (h *Handle) ReadAt(b []byte, off int64) (int, error) {
	if err := h.do(func() error { return h.client.read(b, off) }); err != nil {
		return 0, err
	}
	return len(b), nil
}

// WriteAt writes whole sectors.
func (h *Handle) WriteAt(b []byte, off int64) (int, error) {
	if err := h.do(func() error { return h.client.write(b, off) }); err != nil {
		return 0, err
	}
	return len(b), nil
}

// Sync makes all writes durable.
func (h *Handle) Sync() error { return h.do(h.client.flush) }

// Close ends the connection, and returns the server's error.
func (h *Handle) Close() error {
	h.cancel()
	h.conn.Close()
	return <-h.served
}
