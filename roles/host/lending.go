package host

import (
	"context"
	"time"

	"eucad/store/base/tick"
)

// pause waits for the next tick of d, or a change of the workstation's state, which the front end must learn at once.
func (h *host) pause(ctx context.Context, d time.Duration) (changed, ok bool) {
	select {
	case <-h.lender.Changed():
		changed = true
	case <-time.After(tick.Until(d)):
	case <-ctx.Done():
	}
	return changed, ctx.Err() == nil
}
