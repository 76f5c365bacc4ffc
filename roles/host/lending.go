package host

import (
	"context"
	"time"

	"eucad/roles/loop"
	"eucad/store/base/clock"
)

// pause is loop.Pause that ends early when the workstation's state changes, which the front end must learn at once.
func (h *host) pause(ctx context.Context, d time.Duration) (changed, ok bool) {
	wait, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		loop.Pause(wait, clock.System, d)
		cancel()
	}()
	select {
	case <-h.lender.Changed():
		changed = true
	case <-wait.Done():
	}
	return changed, ctx.Err() == nil
}
