package node

import (
	"context"
	"fmt"
	"io"

	"eucad/hyper/attach"
)

// Attach connects to the serial port or the screen of instance id; see hyper.Driver.
func (a *Agent) Attach(ctx context.Context, id, port string) (io.ReadWriteCloser, error) {
	if a.opt.Driver == nil {
		return nil, attach.ErrNotRunning
	}
	if a.isPaused(id) {
		return nil, fmt.Errorf("%w: %w", attach.ErrNotRunning, errPaused)
	}
	return a.opt.Driver.Attach(ctx, id, port)
}
