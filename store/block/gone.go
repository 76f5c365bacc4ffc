package block

import (
	"context"
	"errors"
	"io"
	"net"
)

// ServeGone stands in for a volume that was taken from a guest, until the connection or ctx ends:
// each request fails. QEMU would wait for ever for a server that refuses it, and so would the guest.
func ServeGone(ctx context.Context, c net.Conn, id string) error {
	const size = 1 << 50 // more than any: QEMU aborts when it finds that a disk has shrunk
	defer c.Close()
	err := greet(c, id, size)
	if err == nil {
		err = serve(ctx, c, gone{}, size)
	}
	if ctx.Err() != nil || errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// gone is a device that is not there.
type gone struct{}

func (gone) read(context.Context, []byte, int64) error            { return ErrNoVolume }
func (gone) write(context.Context, []byte, int64) error           { return ErrNoVolume }
func (gone) sync(context.Context) error                           { return ErrNoVolume }
func (gone) zero(context.Context, int64, int64, bool, bool) error { return ErrNoVolume }
